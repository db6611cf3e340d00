#include "cli/queues/group_command.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "base/utf8.h"
#include "cli/queues/group_output.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {
namespace {

struct GroupListArguments {
  std::string queue = {};
  std::string name = {};
  std::string prefix = {};
  std::string sort = "name";
  uint32_t limit = 100;
  bool all_queues = false;
  bool waiting = false;
  bool overridden = false;
  bool stale = false;
};

// With --all-queues, the only argument is the group's name.
absl::Status CompleteGroupList(GroupListArguments* arguments) {
  if (arguments->all_queues && !arguments->name.empty()) {
    return absl::InvalidArgumentError("--all-queues takes at most a group's name, and no queue");
  }
  if (arguments->all_queues) arguments->name = std::exchange(arguments->queue, {});
  if (!arguments->all_queues && arguments->queue.empty()) {
    return absl::InvalidArgumentError("queue is required, or --all-queues");
  }
  if (arguments->sort != "name" && arguments->limit > 1000) {
    return absl::InvalidArgumentError("--sort shows at most 1000 groups; lower --limit");
  }
  if (!IsUtf8(arguments->queue) || !IsUtf8(arguments->name) || !IsUtf8(arguments->prefix)) {
    return absl::InvalidArgumentError("the names of the queue and the group must be UTF-8");
  }
  return absl::OkStatus();
}

// By name: up to one more than the limit, to show whether there are more. nullopt after a
// complaint.
std::optional<std::vector<v1::JobGroup>> FetchJobGroups(CliContext* context,
                                                        const GroupListArguments& arguments,
                                                        bool* is_incomplete) {
  const bool is_sorted = arguments.sort != "name";
  v1::ListGroupsRequest request;
  if (is_sorted) {
    request.set_order(arguments.sort == "age" ? v1::GROUP_ORDER_AGE : v1::GROUP_ORDER_BACKLOG);
  }
  const uint32_t wanted = arguments.limit + (is_sorted ? 0 : 1);
  request.set_queue(arguments.queue);
  request.set_name(arguments.name);
  request.set_prefix(arguments.prefix);
  request.set_only_waiting(arguments.waiting);
  request.set_only_overridden(arguments.overridden);
  request.set_stale(arguments.stale);
  std::vector<v1::JobGroup> groups;
  do {
    request.set_page_size(std::min(wanted - static_cast<uint32_t>(groups.size()), 1000U));
    const auto page = context->Call(&v1::Holdfast::Stub::ListGroups, request);
    if (!page.has_value()) return std::nullopt;
    groups.insert(groups.end(), page->groups().begin(), page->groups().end());
    *is_incomplete = page->incomplete();
    request.set_page_token(page->next_page_token());
  } while (groups.size() <= arguments.limit && !request.page_token().empty());
  return groups;
}

void RunGroupsCommand(CliContext* context, GroupListArguments arguments) {
  if (const absl::Status usage = CompleteGroupList(&arguments); !usage.ok()) {
    return context->Misuse(usage);
  }
  bool is_incomplete = false;
  auto groups = FetchJobGroups(context, arguments, &is_incomplete);
  if (!groups.has_value()) return;
  const bool has_more = groups->size() > arguments.limit;
  if (has_more) groups->resize(arguments.limit);
  if (context->json()) {
    nlohmann::json list = nlohmann::json::array();
    for (const v1::JobGroup& group : *groups) {
      list.push_back(JobGroupJson(group));
      if (arguments.all_queues) list.back()["queue"] = group.queue();
    }
    context->PrintJson(list);
  } else if (groups->empty()) {
    const bool is_narrowed = !arguments.name.empty() || !arguments.prefix.empty();
    std::printf("no %s%sgroups%s\n", is_narrowed ? "matching " : "",
                arguments.waiting ? "waiting " : "", arguments.overridden ? " with overrides" : "");
  } else {
    std::fputs(JobGroupsText(*context, arguments.queue, *groups, absl::Now()).c_str(), stdout);
  }
  std::fflush(stdout);
  if (is_incomplete) {
    std::fputs(
        "holdfast: there are too many groups to compare them all, so some may be missing or "
        "show too few jobs: "
        "name a queue, or use --prefix\n",
        stderr);
  } else if (has_more) {
    std::fputs("holdfast: there are more groups: use --limit, --prefix or --waiting\n", stderr);
  }
}

}  // namespace

void AddGroupsCommand(CLI::App* queue, CliContext* context) {
  CLI::App* const command =
      queue->add_subcommand("groups", "Lists a queue's groups, and says why any of them waits");
  const auto arguments = std::make_shared<GroupListArguments>();
  command->add_option("queue", arguments->queue, "Queue; leave it out with --all-queues");
  command->add_option("name", arguments->name, "Only this group");
  command->add_flag("--all-queues", arguments->all_queues,
                    "Look in every queue that you may inspect");
  command
      ->add_option(
          "--sort", arguments->sort,
          "backlog: the most jobs first, summed over the queues; age: the oldest ready job first")
      ->capture_default_str()
      ->check(CLI::IsMember({"name", "backlog", "age"}));
  command->add_option("--prefix", arguments->prefix, "Only groups whose names begin with this");
  command->add_flag("--waiting", arguments->waiting, "Only groups that can hand out no job now");
  command->add_flag("--overridden", arguments->overridden,
                    "Only groups that have their own limits, or are paused");
  command->add_option("--limit", arguments->limit, "Maximum number of groups")
      ->capture_default_str()
      ->check(CLI::Range(1U, 10'000'000U));
  AddStale(command, &arguments->stale);
  command->callback([context, arguments] { RunGroupsCommand(context, *arguments); });
}

}  // namespace holdfast

#include "cli/queues/group_command.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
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
  uint32_t limit = 100;
  bool waiting = false;
  bool overridden = false;
  bool stale = false;
};

// Up to one more than the limit, to show whether there are more. nullopt after a complaint.
std::optional<std::vector<v1::JobGroup>> FetchJobGroups(CliContext* context,
                                                        const GroupListArguments& arguments) {
  v1::ListGroupsRequest request;
  request.set_queue(arguments.queue);
  request.set_name(arguments.name);
  request.set_prefix(arguments.prefix);
  request.set_only_waiting(arguments.waiting);
  request.set_only_overridden(arguments.overridden);
  request.set_stale(arguments.stale);
  std::vector<v1::JobGroup> groups;
  do {
    request.set_page_size(
        std::min(arguments.limit + 1 - static_cast<uint32_t>(groups.size()), 1000U));
    const auto page = context->Call(&v1::Holdfast::Stub::ListGroups, request);
    if (!page.has_value()) return std::nullopt;
    for (const v1::JobGroup& group : page->groups()) {
      // An older node ignores only_overridden.
      if (group.has_overrides() || !arguments.overridden) groups.push_back(group);
    }
    request.set_page_token(page->next_page_token());
  } while (groups.size() <= arguments.limit && !request.page_token().empty());
  return groups;
}

void RunGroupsCommand(CliContext* context, const GroupListArguments& arguments) {
  if (!IsUtf8(arguments.queue) || !IsUtf8(arguments.name) || !IsUtf8(arguments.prefix)) {
    return context->Misuse(
        absl::InvalidArgumentError("the names of the queue and the group must be UTF-8"));
  }
  std::optional<std::vector<v1::JobGroup>> groups = FetchJobGroups(context, arguments);
  if (!groups.has_value()) return;
  const bool has_more = groups->size() > arguments.limit;
  if (has_more) groups->resize(arguments.limit);
  if (context->json()) {
    nlohmann::json list = nlohmann::json::array();
    for (const v1::JobGroup& group : *groups) list.push_back(JobGroupJson(group));
    context->PrintJson(list);
  } else if (groups->empty()) {
    const bool is_narrowed = !arguments.name.empty() || !arguments.prefix.empty();
    std::printf("no %s%sgroups%s\n", is_narrowed ? "matching " : "",
                arguments.waiting ? "waiting " : "", arguments.overridden ? " with overrides" : "");
  } else {
    std::fputs(JobGroupsText(arguments.queue, *groups, absl::Now()).c_str(), stdout);
  }
  if (!has_more) return;
  std::fflush(stdout);
  std::fputs("holdfast: there are more groups: use --limit, --prefix or --waiting\n", stderr);
}

}  // namespace

void AddGroupsCommand(CLI::App* queue, CliContext* context) {
  CLI::App* const command =
      queue->add_subcommand("groups", "Lists a queue's groups, and says why any of them waits");
  const auto arguments = std::make_shared<GroupListArguments>();
  command->add_option("queue", arguments->queue, "Queue")->required();
  command->add_option("name", arguments->name, "Only this group");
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

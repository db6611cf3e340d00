#include "cli/queues/group_command.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/printable.h"
#include "base/utf8.h"
#include "cli/flags/values.h"
#include "cli/queues/group_output.h"
#include "proto/grpc/reflection.pb.h"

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

absl::Status NodeLacks(const std::string& feature) {
  return absl::UnimplementedError(
      absl::StrCat("the node's version does not support ", feature, "; upgrade all nodes first"));
}

// 16 hexadecimal digits, after a "g" unless an earlier version made the id.
bool LooksLikeFailureGroupId(std::string_view text) {
  if (text.starts_with('g')) text.remove_prefix(1);
  return text.size() == 16 && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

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

absl::Status CheckNodeKnowsGroups(Client* client) { return CheckNodeKnows("groups", client); }

const char* NewerOptionOf(const v1::JobSpec& job) {
  // Generated from queue/model/job_fields.toml (newer options). Do not edit.
  // End of generated code.
  if (!job.group().empty()) return "groups";
  if (!job.typed_attributes().empty()) return "typed attributes";
  if (job.has_envelope()) return "--trace-header";
  if (job.has_keep_finished()) return "records of finished jobs";
  return job.has_max_delay() ? "--max-delay" : nullptr;
}

absl::Status CheckNodeKnows(const std::string& feature, Client* client) {
  // Generated from queue/model/job_fields.toml (node checks). Do not edit.
  // End of generated code.
  // A call of ListGroups would leave a refusal in the audit log if the caller may only enqueue.
  const absl::StatusOr<v1::NodeInfo> node = client->GetNodeInfo();
  if (!node.ok()) return node.status();
  return node->version().starts_with("0.1.") ? NodeLacks(feature) : absl::OkStatus();
}

absl::Status CheckNodeKnowsField(const char* field, const std::string& feature, Client* client) {
  // Reflection changes nothing and needs no permission. Its stream also works as a single call.
  grpc::reflection::v1::ServerReflectionRequest request;
  request.set_file_containing_symbol(field);
  const auto response = client->Call<grpc::reflection::v1::ServerReflectionResponse>(
      "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", request);
  if (!response.ok() && !absl::IsUnimplemented(response.status())) return response.status();
  return response.ok() && response->has_file_descriptor_response() ? absl::OkStatus()
                                                                   : NodeLacks(feature);
}

bool CheckGroupFilter(CliContext* context, const std::string& queue, const v1::JobFilter& filter) {
  if (!filter.error_group().empty() && !LooksLikeFailureGroupId(filter.error_group())) {
    std::fputs(absl::StrCat("holdfast: group=ID selects a failure group, and '",
                            Printable(filter.error_group()),
                            "' is not an id from holdfast failures. For the jobs of a group, use "
                            "--group ",
                            ShellWord(filter.error_group()), "\n")
                   .c_str(),
               stderr);
  }
  if (filter.suspended()) {
    const absl::Status known = CheckNodeKnowsField("holdfast.v1.JobFilter.suspended",
                                                   "--state suspended", &context->client());
    if (!known.ok()) {
      context->Fail(known);
      return false;
    }
  }
  if (filter.group().empty()) return true;
  v1::ListGroupsRequest request;
  request.set_queue(queue);
  request.set_name(filter.group());
  request.set_stale(true);
  const absl::Status status =
      context->client().Call(&v1::Holdfast::Stub::ListGroups, request).status();
  // Only a node that knows the call gives these answers. The command reports them if they matter.
  if (status.ok() || absl::IsNotFound(status) || absl::IsPermissionDenied(status) ||
      absl::IsInvalidArgument(status)) {
    return true;
  }
  context->Fail(absl::IsUnimplemented(status) ? NodeLacks("groups") : status);
  return false;
}

}  // namespace holdfast

#include "cli/flags/node_checks.h"

#include <cstdio>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "cli/flags/values.h"
#include "proto/grpc/reflection.pb.h"

namespace holdfast {
namespace {

absl::Status NodeLacks(const std::string& feature) {
  return absl::UnimplementedError(
      absl::StrCat("the node's version does not support ", feature, "; upgrade all nodes first"));
}

// 16 hexadecimal digits, after a "g", or an "x" for dead letters. Earlier versions had no letter.
bool LooksLikeFailureGroupId(std::string_view text) {
  if (text.starts_with('g') || text.starts_with('x')) text.remove_prefix(1);
  return text.size() == 16 && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

}  // namespace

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

#include "client/unknown_method.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "base/grpc_deadline.h"
#include "client/status.h"

namespace holdfast {

bool EveryReleaseTakes(const std::string& request_type) {
  constexpr std::array kMethods = {"Enqueue",
                                   "Reserve",
                                   "Delete",
                                   "Release",
                                   "Touch",
                                   "Bury",
                                   "Kick",
                                   "KickJobs",
                                   "Peek",
                                   "ListJobs",
                                   "DeleteJobs",
                                   "PurgeQueue",
                                   "PauseQueue",
                                   "ResumeQueue",
                                   "GetQueue",
                                   "UpdateQueue",
                                   "ListQueues",
                                   "DeleteQueue",
                                   "GetNodeInfo",
                                   "ListReplicas",
                                   "GetCluster",
                                   "AddMember",
                                   "RemoveMember",
                                   "ReplaceMember",
                                   "PromoteMember",
                                   "UpdateMemberAddress",
                                   "TransferLeadership"};
  return std::ranges::any_of(kMethods, [&](const char* method) {
    return request_type == absl::StrCat("holdfast.v1.", method, "Request");
  });
}

absl::Status ConfirmUnknownMethod(const Node& node, const absl::Status& first,
                                  MonotonicTime deadline,
                                  absl::FunctionRef<absl::Status()> repeat) {
  if (!MayBeUnknownMethod(first)) return first;
  grpc::ClientContext context;
  context.set_deadline(GrpcDeadline(deadline));
  v1::NodeInfo info;
  const absl::Status probe = FromGrpc(node.admin()->GetNodeInfo(&context, {}, &info));
  if (!probe.ok() && DetailsOf(probe).reason.empty()) return first;
  const absl::Status second = repeat();
  return second == first ? absl::UnimplementedError("") : second;
}

}  // namespace holdfast

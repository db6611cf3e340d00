#include "server/services/manage/inspection/node_queues.h"

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/grpc_deadline.h"
#include "base/monotonic_time.h"
#include "server/services/manage/inspection/queue_summaries.h"

namespace holdfast {
namespace {

struct SummaryCall {
  grpc::ClientContext context;
  manage::v1::SummarizeQueuesRequest request;
  manage::v1::SummarizeQueuesResponse response;
  grpc::Status status;
  absl::Notification ended;
};

}  // namespace

NodeQueues::NodeQueues(Parts parts)
    : Service("holdfast.manage.v1.NodeQueues", rpc::Audience::kNodes), parts_(std::move(parts)) {
  Serve("SummarizeQueues", &NodeQueues::SummarizeQueues);
}

void NodeQueues::Stop() {
  stopped_ = true;
  thread_.Stop();
}

void NodeQueues::SummarizeQueues(rpc::Call* call, const Request* request, Response* response) {
  thread_.Answer(call, [this, request, response]() -> std::optional<Failure> {
    if (request->cluster_id() != parts_.cluster_id) {
      return FailureOf(absl::FailedPreconditionError("The node belongs to another cluster."));
    }
    const bool begins_round = request->after().empty() && !request->has_history();
    const MonitorSnapshot snapshot =
        begins_round ? parts_.collector->Look(absl::Seconds(1)) : parts_.collector->Latest();
    *response = SummarizeOwnQueues(snapshot, *request, MonotonicTime::Now());
    return std::nullopt;
  });
}

ClusterQueues::Responses NodeQueues::Ask(const ClusterQueues::Requests& requests) {
  ClusterQueues::Responses responses;
  if (stopped_) return responses;
  const auto places = parts_.membership->Get()->Places();
  absl::MutexLock lock(&mutex_);
  std::erase_if(lines_, [&](const auto& line) { return !places.contains(line.first); });
  std::map<NodeId, SummaryCall> calls;
  for (const auto& [node, request] : requests) {
    if (node == parts_.self || !places.contains(node)) continue;
    const std::string& address = places.at(node).address;
    NodeLine& line = lines_.try_emplace(node, address, parts_.names).first->second;
    if (line.address() != address) line = NodeLine(address, parts_.names);
    const auto channel = line.Channel();
    if (!channel.ok()) continue;
    SummaryCall* const call = &calls[node];
    call->request = request;
    call->request.set_cluster_id(parts_.cluster_id);
    call->context.set_deadline(GrpcDeadline(absl::Seconds(2)));
    grpc::TemplatedGenericStub<Request, Response>(*channel).UnaryCall(
        &call->context, methods().front().path, grpc::StubOptions(), &call->request,
        &call->response, [call](const grpc::Status& status) {
          call->status = status;
          call->ended.Notify();
        });
  }
  if (const auto own = requests.find(parts_.self); own != requests.end()) {
    responses[parts_.self] =
        SummarizeOwnQueues(parts_.collector->Latest(), own->second, MonotonicTime::Now());
  }
  for (auto& [node, call] : calls) {
    call.ended.WaitForNotification();
    lines_.at(node).Ended(call.status);
    if (call.status.ok()) responses[node] = std::move(call.response);
  }
  return responses;
}

}  // namespace holdfast

#include "server/services/manage/inspection/shard_queues.h"

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <algorithm>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/grpc_deadline.h"
#include "base/monotonic_time.h"
#include "proto/holdfast/manage/v1/node_queues.pb.h"
#include "server/cluster/peers/node_channel.h"

namespace holdfast {

std::optional<std::vector<ShardQueue>> AskQueuesOfShard(const std::string& address,
                                                        const SecureDialer* dialer,
                                                        const std::string& cluster_id,
                                                        ShardId shard) {
  using Request = manage::v1::SummarizeQueuesRequest;
  using Response = manage::v1::SummarizeQueuesResponse;
  grpc::TemplatedGenericStub<Request, Response> stub(MakeNodeChannel(address, "", dialer));
  const MonotonicTime deadline = MonotonicTime::Now() + absl::Seconds(10);
  Request request;
  request.set_cluster_id(cluster_id);
  request.add_shards(shard.value());
  std::vector<ShardQueue> queues;
  for (;;) {
    grpc::ClientContext context;
    context.set_deadline(GrpcDeadline(deadline));
    Response page;
    bool is_ok = false;
    absl::Notification ended;
    stub.UnaryCall(&context, "/holdfast.manage.v1.NodeQueues/SummarizeQueues", grpc::StubOptions(),
                   &request, &page, [&](const grpc::Status& status) {
                     is_ok = status.ok();
                     ended.Notify();
                   });
    ended.WaitForNotification();
    if (!is_ok || page.shards().empty()) return std::nullopt;
    for (const manage::v1::QueueSummary& summary : page.queues()) {
      queues.push_back({.name = summary.name()});
      std::copy_n(summary.jobs().begin(), std::min(summary.jobs_size(), kJobStates),
                  queues.back().jobs.begin());
      request.set_after(summary.name());
    }
    if (!page.more()) return queues;
  }
}

}  // namespace holdfast

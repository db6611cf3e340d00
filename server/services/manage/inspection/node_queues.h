// Serves this node's sample of its queues to the other nodes, and asks them for theirs.
//
// Bounds: a node has 2 s to answer. It waits for 1 s for a fresh sample, and then sends its last.
// Thread-safety: thread-safe. Ownership: the parts outlive Stop and the last Ask.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_NODE_QUEUES_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_NODE_QUEUES_H_

#include <atomic>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "proto/holdfast/manage/v1/node_queues.pb.h"
#include "rpc/service.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/peers/node_channel.h"
#include "server/services/calls/call_thread.h"
#include "server/services/manage/inspection/cluster_queues.h"
#include "server/services/metrics/metrics_collector.h"

namespace holdfast {

class NodeQueues final : public rpc::Service {
 public:
  struct Parts {
    std::string cluster_id;
    NodeId self;
    MetricsCollector* collector = nullptr;
    const Membership* membership = nullptr;
    AddressBook* names = nullptr;
  };
  explicit NodeQueues(Parts parts);

  // Asks the nodes in parallel, and blocks. Leaves out those that do not answer.
  ClusterQueues::Responses Ask(const ClusterQueues::Requests& requests);
  // Refuses later calls, and makes Ask return nothing.
  void Stop();

 private:
  using Request = manage::v1::SummarizeQueuesRequest;
  using Response = manage::v1::SummarizeQueuesResponse;

  void SummarizeQueues(rpc::Call* call, const Request* request, Response* response);

  const Parts parts_;
  std::atomic<bool> stopped_{false};
  absl::Mutex mutex_;
  std::map<NodeId, NodeLine> lines_ ABSL_GUARDED_BY(mutex_);
  CallThread thread_{"summaries"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_NODE_QUEUES_H_

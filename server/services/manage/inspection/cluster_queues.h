// The queues of a whole placed cluster, merged from the samples of the shards' leaders. It asks
// only when it is asked, so an unwatched cluster sends nothing.
//
// If a leader does not answer, another replica does. If none does, the shard keeps the queues of
// the previous round, and a problem says so.
//
// Bounds: one round at a time, with one request in flight for each node. A round tries four nodes
// for a shard, and reads 1,000 pages from each. It is reused for 0.5 s plus 0.2 ms for each queue.
// Thread-safety: thread-safe; both methods block. Ownership: the parts outlive it.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_CLUSTER_QUEUES_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_CLUSTER_QUEUES_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/manage/v1/node_queues.pb.h"
#include "server/engine/routing/leader_table.h"
#include "server/services/metrics/monitor_snapshot.h"

namespace holdfast {

class ClusterQueues {
 public:
  using Requests = std::map<NodeId, manage::v1::SummarizeQueuesRequest>;
  using Responses = std::map<NodeId, manage::v1::SummarizeQueuesResponse>;
  struct Parts {
    NodeId self = {};
    const LeaderTable* leaders = nullptr;
    // Blocks, and leaves out the nodes that do not answer.
    std::function<Responses(const Requests&)> ask = nullptr;
  };
  explicit ClusterQueues(Parts parts) : parts_(std::move(parts)) {}

  // Replaces this node's queues with those of the cluster. The history then has only the ready jobs
  // of the last kSparklinePoints. REQUIRES: snapshot->is_placed().
  void Complete(MonotonicTime now, MonitorSnapshot* snapshot);
  // Has only the series of `queue`, from the nodes that answered the last round. "": the sum.
  std::shared_ptr<const QueueHistory> HistoryOf(const std::string& queue, MonotonicTime now);

 private:
  struct Round;

  // For the shards that have no source yet: the next node to try.
  Requests NextRequests(const std::vector<ShardRole>& roles, Round* round) const;
  void ReadPages(Requests requests, Round* round) const;
  void Finish(Round round) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Parts parts_;
  absl::Mutex mutex_;  // held during a round
  std::shared_ptr<const QueueTrends> trends_ ABSL_GUARDED_BY(mutex_) =
      std::make_shared<QueueTrends>();
  std::shared_ptr<const QueueHistory> sparklines_ ABSL_GUARDED_BY(mutex_);
  std::vector<NodeId> sources_ ABSL_GUARDED_BY(mutex_);  // by shard; 0: none answered
  std::optional<NodeProblem> gap_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_round_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const QueueHistory> sum_ ABSL_GUARDED_BY(mutex_) =
      std::make_shared<QueueHistory>();
  MonotonicTime next_sum_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_CLUSTER_QUEUES_H_

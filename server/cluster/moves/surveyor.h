// Gathers new reports from all members, for an operator's question.
//
// A survey ends when all have answered and this node has the latest tables that they name, or
// after a second.
//
// Bounds: one survey at a time. Callers that come during one share the next.
// Thread-safety: loop-bound. Ownership: Parts outlive it, and it outlives the tasks of the loop.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_SURVEYOR_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_SURVEYOR_H_

#include <cstdint>
#include <set>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/cluster/moves/node_replicas.h"
#include "server/cluster/moves/pinger.h"
#include "server/cluster/moves/table_exchange.h"
#include "server/cluster/placement/cluster_facts.h"

namespace holdfast {

class Surveyor {
 public:
  struct Parts {
    Executor* loop = nullptr;
    NodeId self = {};
    Pinger* pinger = nullptr;
    NodeReplicas* replicas = nullptr;
    const TableExchange* exchange = nullptr;
  };
  // Only the nodes that answered have replicas.
  using Done = absl::AnyInvocable<void(const ClusterFacts&) &&>;

  explicit Surveyor(const Parts& parts) : parts_(parts) {}

  void Ask(Done done);
  // Ends the survey if it has only waited for tables.
  void OnFetched();
  // Answers all callers with what is known.
  void Stop();

 private:
  void Begin();
  void Finish();

  const Parts parts_;
  std::vector<Done> waiting_;
  // Of the survey in progress.
  uint64_t number_ = 0;
  std::vector<Done> served_;
  size_t unanswered_ = 0;
  std::set<NodeId> answered_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_SURVEYOR_H_

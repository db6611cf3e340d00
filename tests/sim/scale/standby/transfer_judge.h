// Times each transfer from its delivery to its acknowledgement, while the voters are calm:
//
//   a standby delays a transfer by 5 s at most   from its first try under the present leaders
//   a dead standby delays the outbox once        for each leader of the target
//
// Thread-safety: thread-compatible. Ownership: it outlives the cluster's last step.

#ifndef HOLDFAST_TESTS_SIM_SCALE_STANDBY_TRANSFER_JUDGE_H_
#define HOLDFAST_TESTS_SIM_SCALE_STANDBY_TRANSFER_JUDGE_H_

#include <cstdint>
#include <optional>

#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/standby/commit_history.h"
#include "tests/sim/scale/standby/standby_faults.h"

namespace holdfast::sim::scale {

class TransferJudge {
 public:
  TransferJudge(Cluster* cluster, const CommitHistory* history, const StandbyFaults* faults);

  void OnAcknowledged(const ShardPair& pair);

 private:
  void Watch();
  // Judges the pair's last transfer, which has lasted until now.
  void Judge(const ShardPair& pair);
  // When the target's leader stops waiting for the dead standbys; 0 if there are none. nullopt:
  // another standby has not been well since the pair's last delivery, and may be waited for.
  std::optional<int64_t> SkipTimeOf(const ShardPair& pair) const;

  Cluster* const cluster_;
  World& world_;
  const CommitHistory* const history_;
  const StandbyFaults* const faults_;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_STANDBY_TRANSFER_JUDGE_H_

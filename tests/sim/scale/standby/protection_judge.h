// Compares what the shards' leaders report about each standby with its synced logs:
//
//   a protected standby has each delivery   whose acknowledgement it has
//   the lag is never understated
//   protection is never claimed falsely     The standby is less than 5 s behind, and has all that
//                                           was committed before any barrier that has ended
//
// It looks ten times a second, and whenever a standby syncs an acknowledgement. Only each shard's
// newest leader is asked. A standby is protected if all of them say so.
//
// Thread-safety: thread-compatible. Ownership: it outlives the cluster's last step.

#ifndef HOLDFAST_TESTS_SIM_SCALE_STANDBY_PROTECTION_JUDGE_H_
#define HOLDFAST_TESTS_SIM_SCALE_STANDBY_PROTECTION_JUDGE_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "replication/node/log_write.h"
#include "replication/node/standby_watch.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/standby/commit_history.h"

namespace holdfast::sim::scale {

class ProtectionJudge {
 public:
  ProtectionJudge(Cluster* cluster, const CommitHistory* history);

  // From now on, asks for barriers as an outbox does, also at deposed leaders.
  void ProbeBarriers();
  bool IsProtected(NodeId standby) const;

 private:
  // nullopt: the shard has no leader, or its leader does not know the standby.
  std::optional<StandbyProgress> ReportOf(NodeId standby, ShardId shard) const;
  void Watch();
  void OnSynced(NodeId node, const LogWrite& write);
  // Returns whether the standby is protected.
  bool Judge(NodeId standby);
  void JudgeReport(NodeId standby, ShardId shard, const StandbyProgress& report);
  void Probe(Process* at, ShardId shard);

  Cluster* const cluster_;
  World& world_;
  const CommitHistory* const history_;
  Prng random_;
  std::vector<LogIndex> passed_;  // by shard: committed before a probe that has ended
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_STANDBY_PROTECTION_JUDGE_H_

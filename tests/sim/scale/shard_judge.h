// Judges what the replicas of one shard do, as it happens. Besides RaftChecker's rules:
//
//   drop after the move         a replica is dropped only once a majority of the new voters has
//                               applied a configuration without it, and before it returns
//   vote keeps promises         no vote for a candidate behind what the voter once acknowledged
//   a move keeps the voters     a change leaves no fewer voters than there were, or than its row
//   has no intermediate voters      a change leaves as many voters as there were, or as its row has
//   newcomers know their row    a node is added only once it has stored the row
//   only lost nodes lose leases a leader declares no node lost that it could hear
//
// Thread-safety: thread-compatible. Ownership: the cluster owns it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_SHARD_JUDGE_H_
#define HOLDFAST_TESTS_SIM_SCALE_SHARD_JUDGE_H_

#include <cstdint>
#include <map>
#include <string>
#include <tuple>

#include "base/types.h"
#include "replication/node/log_write.h"
#include "replication/raft/types.h"
#include "server/engine/shard/shard.h"
#include "tests/sim/log_image.h"
#include "tests/sim/raft_checker.h"

namespace holdfast::sim::scale {

class Cluster;
class Replica;

class ShardJudge final : private RaftChecker::Disks {
 public:
  ShardJudge(Cluster* cluster, ShardId shard);

  void OnReceived(ReplicaId replica, const raft::Message& message);
  void OnSent(ReplicaId replica, const raft::Message& message);
  void OnProposed(Replica& leader, const raft::Entry& entry);
  void OnStored(ReplicaId replica, const LogWrite& write);
  void OnCommitted(Replica& replica, const raft::Entry& entry);
  void OnApplied(ReplicaId replica, const AppliedRow& applied);
  void OnLeaderStart(Replica& leader, Term term);
  void OnDrop(Replica& replica);

  // The newest that is committed.
  const raft::Configuration& configuration() const { return checker_.configuration(); }
  // The replica that leads the newest term; nullptr if it does not any more.
  Replica* Leader() const;
  // When the newest term began.
  int64_t led_since() const { return led_since_; }
  // What the replica has synced.
  const LogImage& LogOf(ReplicaId replica) { return records_[replica].log; }
  // When a leader last logged that the node was lost; -1: never.
  int64_t LostAt(NodeId node) const;

 private:
  struct Record {
    LogImage log;
    raft::HardState hard_state;
    LogIndex applied;  // the most, ever
    // The latest entry that it has acknowledged, unless a leader has replaced that since.
    raft::EntryId promised;
    bool has_dropped_promise = false;  // `promised` is of a dropped log, and ahead of this one
    raft::EntryId campaigned_with;     // its own last entry then
    // The last entries that candidates have named, by candidate and term.
    std::map<std::tuple<ReplicaId, Term, raft::MessageType>, raft::EntryId> candidates;
  };

  bool HasEntry(ReplicaId, raft::EntryId) const override { return true; }  // is never asked
  raft::HardState HardStateOf(ReplicaId replica) const override;
  void CheckChange(Replica& leader, const raft::ConfigChange& change);
  void CheckLoss(Replica& leader, const NodeLostCommand& lost);
  void Fail(const char* rule, const std::string& what);
  // Passes on what RaftChecker has found.
  void Report();

  Cluster* const cluster_;
  const ShardId shard_;
  RaftChecker checker_;
  std::map<ReplicaId, Record> records_;
  std::map<LogIndex, raft::Configuration> configurations_;
  Term term_;
  NodeId leader_;
  int64_t led_since_ = 0;
  std::map<NodeId, int64_t> lost_at_;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_SHARD_JUDGE_H_

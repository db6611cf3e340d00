// Checks that a shard does no work below kOldestServedLevel, in one process of one replica.
//
//   - Before the raise, its log has only the nodes' own housekeeping. The simulator has no
//     table of members and no catalog.
//   - Its leader starts no LeaderWork before it knows of the raise. The judge is such a work.
//
// The other judges check that the work is done after the raise.
//
// Thread-safety: thread-compatible. Ownership: the host and the checker outlive it.

#ifndef HOLDFAST_TESTS_SIM_OLD_LEVEL_JUDGE_H_
#define HOLDFAST_TESTS_SIM_OLD_LEVEL_JUDGE_H_

#include <string>
#include <utility>

#include "replication/raft/types.h"
#include "server/engine/shard/leader_work.h"
#include "tests/sim/raft_checker.h"

namespace holdfast::sim {

class OldLevelJudge final : public LeaderWork {
 public:
  OldLevelJudge(const LeaderWorkHost* host, RaftChecker* checker, std::string replica_name)
      : host_(host), checker_(checker), replica_name_(std::move(replica_name)) {}

  // The node has learned that the cluster's level has risen.
  void OnRaise() { knows_of_raise_ = true; }
  // REQUIRES: the entries come in their order, before the shard applies them.
  void OnCommitted(const raft::Entry& entry);

  // --- LeaderWork.
  void OnLeaderStart() override;
  void OnApplied() override {}
  void OnLeaderStop() override {}

 private:
  bool HasLoggedRaise() const;

  const LeaderWorkHost* const host_;
  RaftChecker* const checker_;
  const std::string replica_name_;
  bool knows_of_raise_ = false;
  bool has_seen_raise_ = false;  // in an entry that the machine may not have applied yet
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_OLD_LEVEL_JUDGE_H_

// The log of a shard that has no other replicas and keeps nothing (Backing::kNothing).
//
// Nobody has to agree to an entry, and nobody reads it again. So this log has no Raft core and no
// store: it numbers the entries, and commits them in a later task. It leads from its start on.
//
// Bounds: the caller bounds what it proposes before that task runs.
// Thread-safety: loop-bound, except for the constructor. Ownership: the parts outlive it, and the
// executor runs none of its tasks after it is destroyed.

#ifndef HOLDFAST_SERVER_ENGINE_ASSEMBLY_UNKEPT_LOG_H_
#define HOLDFAST_SERVER_ENGINE_ASSEMBLY_UNKEPT_LOG_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/types.h"
#include "replication/node/cluster_clock.h"
#include "replication/node/group_clock.h"
#include "replication/node/group_io.h"
#include "replication/node/state_machine.h"
#include "replication/raft/types.h"
#include "replication/replicated_log.h"

namespace holdfast {

class UnkeptLog final : public ReplicatedLog {
 public:
  struct Parts {
    Executor* executor = nullptr;
    ClusterClock* clock = nullptr;
    GroupIo* io = nullptr;  // only receives the view
    StateMachine* machine = nullptr;
  };

  UnkeptLog(ShardId shard, ReplicaId self, const Parts& parts);

  // REQUIRES: nothing has been applied.
  absl::Status Start(const AppliedState& applied) override;
  // Never fails. REQUIRES: it has started.
  absl::StatusOr<LogPosition> Propose(std::shared_ptr<const std::string> data) override;
  // Calls `done` before it returns.
  void ReadBarrier(absl::AnyInvocable<void(absl::StatusOr<LogIndex>) &&> done) override;
  void Applied(LogIndex /*index*/) override {}
  void Flushed(LogIndex /*index*/) override {}
  LogClock* clock() override { return &clock_; }

 private:
  static constexpr Term kOnlyTerm{1};

  void Commit();

  const Parts parts_;
  const std::vector<ReplicaId> voters_;  // only this replica
  GroupClock clock_;
  LogIndex last_;
  LogIndex committed_;
  std::vector<raft::Entry> proposed_;    // not empty: a task will commit them
  std::vector<raft::Entry> committing_;  // apart, because applying an entry may propose another
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ASSEMBLY_UNKEPT_LOG_H_

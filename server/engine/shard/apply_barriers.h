// Callbacks that wait until this replica has applied an entry, so that a read sees everything that
// was committed before it.
//
// Thread-safety: loop-bound with its shard. Ownership: all pointers outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_APPLY_BARRIERS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_APPLY_BARRIERS_H_

#include <map>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "replication/replicated_log.h"
#include "replication/standby_barrier.h"
#include "server/engine/shard/applier.h"
#include "server/engine/shard/shard_leadership.h"

namespace holdfast {

class ApplyBarriers {
 public:
  using ReadFn = absl::AnyInvocable<void(const absl::Status&) &&>;

  ApplyBarriers(const Executor* executor, const Applier* applier, const ShardLeadership* leadership)
      : executor_(executor), applier_(applier), leadership_(leadership) {}

  // Before anything else.
  void AttachLog(ReplicatedLog* log) { log_ = log; }
  // Without this call, the shard has no standbys.
  void AttachStandbys(StandbyBarrier* standbys) { standbys_ = standbys; }

  // Calls `read` when this replica has applied all that was committed before this call: what it
  // reads then is linearizable. Errors: of ReplicatedLog::ReadBarrier.
  void AfterBarrier(ReadFn read);
  // Calls `done` when the entry is applied, at once if it is, or when the node ends.
  void AfterApplied(LogIndex index, absl::AnyInvocable<void() &&> done);
  // As those of StandbyBarrier.
  bool has_standbys() const { return standbys_ != nullptr && standbys_->has_standbys(); }
  void AfterStandbys(StandbyBarrier::Patience patience, ReadFn done);

  // Entries were applied: calls what waited for them.
  void Release();
  // Calls everything that waits with `why`. REQUIRES: the leadership is stopped.
  void Stop(const absl::Status& why);

 private:
  const Executor* const executor_;
  const Applier* const applier_;
  const ShardLeadership* const leadership_;
  ReplicatedLog* log_ = nullptr;
  StandbyBarrier* standbys_ = nullptr;
  std::multimap<LogIndex, ReadFn> waiting_;  // by the entry that must be applied
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_APPLY_BARRIERS_H_

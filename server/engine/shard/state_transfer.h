// A shard's part in state transfers between replicas: pins its durable rows for another replica,
// and puts rows that it received in the place of its own.
//
// Thread-safety: loop-bound with its shard; Stage from any thread. Ownership: what Parts points to
// outlives it, and it outlives the tasks that it has posted.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_STATE_TRANSFER_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_STATE_TRANSFER_H_

#include <functional>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/types.h"
#include "replication/node/state_machine.h"
#include "replication/raft/types.h"
#include "server/engine/shard/snapshot/snapshot_pins.h"
#include "storage/state_store.h"

namespace holdfast {

class StateTransfer {
 public:
  // Empties the shard's rows in the store, and says whether it did.
  using DropTask = absl::AnyInvocable<bool() &&>;
  // As Flusher::RunDrop for this shard.
  using RunDrop = std::function<void(DropTask)>;
  struct Parts {
    ShardId shard;
    Executor* executor = nullptr;
    Executor* reader = nullptr;  // where blocking reads run
    StateStore* store = nullptr;
    SnapshotPins* pins = nullptr;
    // Runs a task that writes to the store, on a thread on which no flush runs meanwhile.
    std::function<void(Task)> between_flushes;
    std::function<void()> flush_soon;
    RunDrop run_drop = nullptr;  // may be empty: then drops run between flushes
  };
  using PinDone = absl::AnyInvocable<void(absl::StatusOr<std::shared_ptr<const PinnedState>>) &&>;

  explicit StateTransfer(Parts parts) : parts_(std::move(parts)) {}

  // The entry changed the group's members.
  void MembersChanged(LogIndex entry) { members_changed_ = entry; }

  // As StateMachine::Pin. `flushed`: the store has everything through this entry.
  void Pin(LogIndex flushed, PinDone done);
  // As StateMachine::Stage.
  absl::StatusOr<std::shared_ptr<StagedState>> Stage() const;
  // Replaces the shard's rows in the store by `staged`, then calls `done` on the loop. On a full
  // disk, it tries again every second, unless the store has failed.
  void Install(const raft::SnapshotDescriptor& snapshot, std::shared_ptr<StagedState> staged,
               absl::AnyInvocable<void(absl::Status) &&> done);
  // The same with no rows. RESOURCE_EXHAUSTED: the disk is full, and the old rows are still there.
  void Vacate(absl::AnyInvocable<void(absl::Status) &&> done);

 private:
  const Parts parts_;
  LogIndex members_changed_;  // committed last
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_STATE_TRANSFER_H_

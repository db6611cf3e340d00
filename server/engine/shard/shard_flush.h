// A shard's part in a flush: freezes what the state store lacks, and lets the log drop what the
// store has.
//
//   Freeze ──▶ (the flusher writes the frozen generation) ──▶ Flushed
//
// Flushed jobs then leave memory in slices, so that commands run in between.
//
// Thread-safety: loop-bound with its shard. Ownership: what Parts points to outlives it.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_SHARD_FLUSH_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_SHARD_FLUSH_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/machine.h"
#include "replication/replicated_log.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/shard/applier.h"
#include "server/engine/shard/overlay/dirty_overlay.h"
#include "server/engine/shard/overlay/generation.h"
#include "server/engine/shard/snapshot/snapshot_pins.h"

namespace holdfast {

class ShardFlush {
 public:
  struct Parts {
    Executor* executor = nullptr;
    Machine* machine = nullptr;
    DirtyOverlay* overlay = nullptr;
    Applier* applier = nullptr;
    SnapshotPins* pins = nullptr;
    std::atomic<uint64_t>* overlay_bytes = nullptr;  // of all shards of the node
    std::function<void()> on_dirty;                  // overlay_bytes has changed
    int64_t parts_wait_micros = 0;
    std::atomic<uint64_t>* node_hot_jobs = nullptr;  // may be nullptr if the limit is 0
    uint64_t node_hot_jobs_max = 0;
  };
  struct Frozen {
    std::shared_ptr<const Generation> generation;
    AppliedRow applied;
  };
  using FreezeDone = absl::AnyInvocable<void(Frozen) &&>;

  explicit ShardFlush(Parts parts) : parts_(std::move(parts)) {}

  // Before anything else.
  void AttachLog(ReplicatedLog* log) { log_ = log; }
  // The shard was restored from the store, which has everything through `applied`.
  void Restored(const AppliedRow& applied);

  // Freezes what the store lacks and calls `done`, at once or at the end of the entry that is being
  // applied. It also waits a while for the rest of a command that is logged in parts. No
  // generation: there is nothing to flush, or the shard is not running. REQUIRES: the generation
  // before was Flushed().
  void Freeze(FreezeDone done);
  // An entry was applied whole: does what Freeze had to put off.
  void ResumeFreeze();
  // The last frozen generation is in the store. Returns what should be freed on another thread.
  std::shared_ptr<const Generation> Flushed();
  // Only other shards were flushed. The log may still drop more, and old snapshots of the store
  // must not be kept.
  void OthersFlushed();

  // Adds what the overlay has grown by since the last call to overlay_bytes.
  void CountBytes();
  // The store has everything through this entry.
  LogIndex flushed() const { return flushed_; }

 private:
  void StoreChanged();
  // Lends a queue of the `changed` groups the memory that the node's shards do not use, or
  // takes it back.
  void ReviewLoan(const std::vector<GroupId>& changed);
  // Reports up to `rows` of the unreported jobs and keys to the machine. False if that was all.
  bool ReportSome(size_t rows);
  void ReportRestLater();

  const Parts parts_;
  ReplicatedLog* log_ = nullptr;
  bool restored_ = false;
  LogIndex flushed_;
  LogIndex frozen_;
  FreezeDone freeze_;                  // waits for the end of an entry or command
  int64_t parts_deadline_micros_ = 0;  // of freeze_
  bool has_stored_parts_ = false;
  uint64_t counted_bytes_ = 0;
  uint64_t counted_hot_jobs_ = 0;
  std::vector<JobId> unreported_jobs_;
  std::vector<DedupRef> unreported_keys_;
  std::vector<GroupId> unreported_groups_;
  bool report_planned_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_SHARD_FLUSH_H_

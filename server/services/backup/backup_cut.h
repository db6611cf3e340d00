// Pins a node's state store at a consistent cut of all shards, so that each job on its way between
// two shards is in exactly one place.
//
//             ┌───────────────── parcels exist ◀─┐
//             ▼                                  │
//   ┌─▶ pause the outboxes ─▶ ask for the traffic ─▶ read barriers ─▶ flush ─▶ pin ─▶ a cut
//   │                          ▲ first try                                      │
//   └───────────────────────────── the pinned traffic differs ◀─────────────────┘
//
// Only deliveries and acknowledgements depend on another shard, and OutboxRow::traffic counts them.
// If the pinned rows have no more than there were before the barriers, each of them was committed
// before the barriers began. So was its cause in the other shard, which is therefore pinned too.
//
// Bounds: kTriesMax tries. A pause ends by itself. A cluster without traffic gets no log entry.
// Thread-safety: thread-compatible; blocks on the disk. Ownership: what Parts points to outlives
// it. Answers may arrive after it is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_CUT_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_CUT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "storage/state_store.h"

namespace holdfast {

class BackupCut {
 public:
  // Concurrent backups end each other's pauses, so one pause may not be enough.
  static constexpr int kTriesMax = 12;
  // It doubles whenever a try outlasts it, up to kOutboxPauseMax.
  static constexpr LogDuration kFirstPause = LogDuration::Seconds(10);

  // kStale pins the node's copies as they are. That needs no quorum, and is not a cut.
  enum class Freshness : uint8_t { kAcknowledged, kStale };
  using PositionDone = std::function<void(absl::StatusOr<LogIndex>)>;
  using Rows = std::shared_ptr<const StateSnapshot>;
  struct Parts {
    const Executor* clocks = nullptr;
    Engine* engine = nullptr;
    const StateStore* store = nullptr;
    // Finds the entry that the backup must include: with kAcknowledged, the one that this node has
    // applied after a read barrier. May answer later, from any thread.
    std::function<void(ShardId, Freshness, PositionDone)> find_position = nullptr;
    std::function<void()> flush_soon = nullptr;
  };
  BackupCut(Parts parts, uint32_t shards, Freshness freshness)
      : parts_(std::move(parts)), shards_(shards), freshness_(freshness) {}

  // Does what it can without waiting for an answer. Returns nullptr until it has the rows: call it
  // again some milliseconds later. After rows or an error, its pause has been ended, and it must
  // not be called again. Unavailable: a shard has no leader, or no copy here. Aborted: no try found
  // a cut. Also whatever the engine and the store report.
  absl::StatusOr<Rows> Poll();
  // Ends the pause, if there is one. The destructor does not, because the engine may have stopped.
  void Abandon();

 private:
  enum class Step : uint8_t { kStart, kPause, kTraffic, kBarriers };
  struct Answers;

  absl::StatusOr<Rows> Advance();
  void BeginStep(Step step, uint32_t answers);
  absl::Status Pause();
  void AskForTraffic();
  void AskForPositions();
  // nullptr if the store lacks a part of what the backup must include.
  absl::StatusOr<Rows> TryToPin() const;
  bool IsChecked() const;

  const Parts parts_;
  const uint32_t shards_;
  const Freshness freshness_;

  Step step_ = Step::kStart;
  std::shared_ptr<Answers> answers_;  // of this step
  int tries_ = 1;
  uint64_t traffic_ = 0;  // before the barriers of this try
  LogDuration pause_ = kFirstPause;
  // Monotonic: the pause ends no later than this. 0: none was asked for.
  int64_t pause_end_micros_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_CUT_H_

// Finds a consistent cut of all shards, so that each job on its way between two shards is in
// exactly one place.
//
//             ┌───────────────── outbox entries exist ◀─┐
//             ▼                                  │
//   ┌─▶ pause the outboxes ─▶ ask for the traffic ─▶ read barriers ─▶ flush ─▶ pin ─▶ a cut
//   │                          ▲ first try                                      │
//   └───────────────────────────── the pinned traffic differs ◀─────────────────┘
//
// Only deliveries and acknowledgements depend on another shard, and OutboxRow::traffic counts them.
// If the pinned rows have no more than there were before the barriers, each of them was committed
// before the barriers began. So was its cause in the other shard, which is therefore pinned too.
// None of this needs a common flush: each shard may be pinned on any node, at any later time.
//
// Bounds: kTriesMax tries. A pause ends by itself. A cluster without traffic gets no log entry.
// Thread-safety: thread-compatible. Ownership: the pointers outlive it. Answers may arrive after it
// is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_CUT_SEARCH_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_CUT_SEARCH_H_

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "server/services/backup/store_pin.h"

namespace holdfast {

// Pins one copy of every shard.
class CutPins {
 public:
  virtual ~CutPins() = default;
  // Gives up all pins and starts over. Every barrier of the new pins begins after this call.
  virtual void BeginPins() = 0;
  // The traffic of all shards once they are pinned, and nullopt until then.
  virtual absl::StatusOr<std::optional<uint64_t>> PollPins() = 0;
};

class CutSearch {
 public:
  // Concurrent backups end each other's pauses, so one pause may not be enough.
  static constexpr int kTriesMax = 12;
  // It doubles whenever a try outlasts it, up to kOutboxPauseMax.
  static constexpr LogDuration kFirstPause = LogDuration::Seconds(10);

  CutSearch(const Executor* clocks, Engine* engine, CutPins* pins, BackupFreshness freshness)
      : clocks_(clocks), engine_(engine), pins_(pins), freshness_(freshness) {}

  // Does what it can without waiting for an answer. Returns whether the pins are a cut: if not,
  // call it again some milliseconds later. After true or an error, its pause has been ended, and it
  // must not be called again. Unavailable: a shard has no leader. Aborted: no try found a cut. Also
  // whatever the engine and the pins report.
  absl::StatusOr<bool> Poll();
  // Ends the pause, if there is one. The destructor does not, because the engine may have stopped.
  void Abandon();

 private:
  enum class Step : uint8_t { kStart, kPause, kTraffic, kPins };
  struct Answer;

  absl::StatusOr<bool> Advance();
  // Goes on after a pause or a query. False: the answer has not come.
  absl::StatusOr<bool> TakeAnswer();
  absl::Status Pause();
  void AskForTraffic();
  void BeginPins();
  bool IsChecked() const;

  const Executor* const clocks_;
  Engine* const engine_;
  CutPins* const pins_;
  const BackupFreshness freshness_;

  Step step_ = Step::kStart;
  std::shared_ptr<Answer> answer_;  // of this step
  int tries_ = 1;
  uint64_t traffic_ = 0;  // before the barriers of this try
  LogDuration pause_ = kFirstPause;
  // Monotonic: the pause ends no later than this. 0: none was asked for.
  int64_t pause_end_micros_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_CUT_SEARCH_H_

// Pins a consistent cut (cut_search.h) on a node that has all shards.
//
// Thread-safety: thread-compatible; blocks on the disk. Ownership: what Parts points to outlives
// it. Answers may arrive after it is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_CUT_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_CUT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "base/executor.h"
#include "server/engine/engine.h"
#include "server/services/backup/cut_search.h"
#include "server/services/backup/store_pin.h"
#include "storage/state_store.h"

namespace holdfast {

class BackupCut {
 public:
  using Freshness = BackupFreshness;
  using PositionDone = StorePin::PositionDone;
  using Rows = std::shared_ptr<const StateSnapshot>;
  struct Parts {
    const Executor* clocks = nullptr;
    Engine* engine = nullptr;
    const StateStore* store = nullptr;
    StorePin::FindPosition find_position = nullptr;
    std::function<void()> flush_soon = nullptr;

    StorePin::Parts ForPin() const { return {store, find_position, flush_soon}; }
  };
  BackupCut(const Parts& parts, uint32_t shards, Freshness freshness);

  // As CutSearch::Poll, and returns nullptr until it has the rows. Errors: also those of StorePin.
  absl::StatusOr<Rows> Poll();
  void Abandon() { search_.Abandon(); }
  // The highest feature level of the shards. REQUIRES: Poll has returned rows.
  uint32_t level() const { return pins_->pin->level(); }

 private:
  struct Pins final : CutPins {
    void BeginPins() override;
    absl::StatusOr<std::optional<uint64_t>> PollPins() override;

    StorePin::Parts parts;
    uint32_t shards = 0;
    Freshness freshness = Freshness::kAcknowledged;
    std::unique_ptr<StorePin> pin;
  };

  std::unique_ptr<Pins> pins_;  // stays in place if this object moves
  CutSearch search_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_CUT_H_

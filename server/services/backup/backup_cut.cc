#include "server/services/backup/backup_cut.h"

#include "base/status_macros.h"

namespace holdfast {

void BackupCut::Pins::BeginPins() {
  pin = std::make_unique<StorePin>(parts, FirstShards(shards), freshness);
}

absl::StatusOr<std::optional<uint64_t>> BackupCut::Pins::PollPins() {
  ASSIGN_OR_RETURN(const bool is_pinned, pin->Poll());
  return is_pinned ? std::optional(pin->traffic()) : std::nullopt;
}

BackupCut::BackupCut(const Parts& parts, uint32_t shards, Freshness freshness)
    : pins_(std::make_unique<Pins>()), search_(parts.clocks, parts.engine, pins_.get(), freshness) {
  pins_->parts = parts.ForPin();
  pins_->shards = shards;
  pins_->freshness = freshness;
}

absl::StatusOr<BackupCut::Rows> BackupCut::Poll() {
  ASSIGN_OR_RETURN(const bool is_cut, search_.Poll());
  return is_cut ? pins_->pin->rows() : Rows();
}

}  // namespace holdfast

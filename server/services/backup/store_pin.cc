#include "server/services/backup/store_pin.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "base/status_macros.h"
#include "queue/model/records.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/services/backup/stored_row.h"

namespace holdfast {

// Shared with the engine's threads.
struct StorePin::Positions {
  absl::Mutex mutex;
  std::map<ShardId, LogIndex> found ABSL_GUARDED_BY(mutex);
  std::vector<ShardId> refused ABSL_GUARDED_BY(mutex);
  absl::Status status ABSL_GUARDED_BY(mutex);
};

StorePin::StorePin(Parts parts, std::vector<ShardId> shards, BackupFreshness freshness)
    : parts_(std::move(parts)),
      shards_(std::move(shards)),
      positions_(std::make_shared<Positions>()) {
  for (const ShardId shard : shards_) {
    const auto note = [positions = positions_, shard](const absl::StatusOr<LogIndex>& position) {
      absl::MutexLock lock(&positions->mutex);
      if (position.ok() && *position != LogIndex()) {
        positions->found[shard] = *position;
        return;
      }
      positions->refused.push_back(shard);
      positions->status.Update(position.status());
      positions->status.Update(absl::UnavailableError(
          absl::StrCat("the node has no copy of shard ", shard.value(), " yet")));
    };
    parts_.find_position(shard, freshness, note);
  }
}

std::vector<ShardId> StorePin::Refused() const {
  absl::MutexLock lock(&positions_->mutex);
  return positions_->refused;
}

absl::StatusOr<bool> StorePin::Poll() {
  if (rows_ != nullptr) return true;
  std::map<ShardId, LogIndex> positions;
  {
    absl::MutexLock lock(&positions_->mutex);
    RETURN_IF_ERROR(positions_->status);
    if (positions_->found.size() < shards_.size()) return false;
    positions = positions_->found;
  }
  std::shared_ptr<const StateSnapshot> rows = parts_.store->Snapshot();
  for (const auto& [shard, position] : positions) {
    ASSIGN_OR_RETURN(const std::optional<AppliedRow> applied, ReadApplied(*rows, shard));
    if (!applied.has_value() || applied->index < position) {
      parts_.flush_soon();
      return false;
    }
  }
  uint64_t traffic = 0;
  for (const ShardId shard : shards_) {
    ASSIGN_OR_RETURN(const auto outbox, StoredRow<OutboxRow>(*rows, shard, OutboxKey()));
    ASSIGN_OR_RETURN(const auto globals, StoredRow<GlobalsRow>(*rows, shard, GlobalsKey()));
    traffic += outbox.traffic;
    level_ = std::max(level_, globals.machine_version);
  }
  traffic_ = traffic;
  rows_ = std::move(rows);
  return true;
}

std::vector<ShardId> FirstShards(uint32_t count) {
  std::vector<ShardId> shards;
  shards.reserve(count);
  for (uint32_t i = 0; i < count; ++i) shards.emplace_back(i);
  return shards;
}

}  // namespace holdfast

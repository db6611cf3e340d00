#include "replication/node/cluster_clock.h"

#include <algorithm>

namespace holdfast {
namespace {

bool IsOfThisBoot(const MachineClocks& clocks, const ClusterClock::Saved& saved) {
  // A container may have a boot-time clock of its own, which began later.
  return !saved.boot_id.empty() && saved.boot_id == clocks.BootId() &&
         saved.boot_micros <= clocks.BootMicros();
}

int64_t FirstOffset(const MachineClocks& clocks, const std::optional<ClusterClock::Saved>& saved) {
  const int64_t boot = clocks.BootMicros();
  const int64_t wall = clocks.WallMicros();
  if (!saved.has_value()) return wall - boot;
  if (IsOfThisBoot(clocks, *saved)) return saved->cluster_micros - saved->boot_micros;
  return saved->cluster_micros + std::max<int64_t>(wall - saved->wall_micros, 0) - boot;
}

}  // namespace

ClusterClock::ClusterClock(const MachineClocks* clocks, const std::optional<Saved>& saved)
    : clocks_(clocks),
      continues_exactly_(saved.has_value() && IsOfThisBoot(*clocks, *saved)),
      offset_(FirstOffset(*clocks, saved)) {
  if (!saved.has_value()) return;
  for (const auto& [shard, ahead] : saved->log_times) {
    log_times_[shard] = offset() + ahead;
    if (!continues_exactly_) unconfirmed_.insert(shard);
  }
}

void ClusterClock::Confirm(ShardId shard) {
  absl::MutexLock lock(&mutex_);
  unconfirmed_.erase(shard);
}

std::atomic<int64_t>* ClusterClock::LogTimeOffset(ShardId shard) {
  absl::MutexLock lock(&mutex_);
  return &log_times_.try_emplace(shard, kNoLogTime).first->second;
}

int64_t ClusterClock::AheadOfWallMicros() const {
  return clocks_->BootMicros() + offset() - clocks_->WallMicros();
}

ClusterClock::Saved ClusterClock::ToSave() const {
  const int64_t boot = clocks_->BootMicros();
  const int64_t own = offset();
  Saved saved{.boot_id = clocks_->BootId(),
              .boot_micros = boot,
              .wall_micros = clocks_->WallMicros(),
              .cluster_micros = boot + own};
  absl::MutexLock lock(&mutex_);
  for (const auto& [shard, log_time] : log_times_) {
    const int64_t known = log_time.load(std::memory_order_relaxed);
    if (known != kNoLogTime) saved.log_times[shard] = known - own;
  }
  if (!unconfirmed_.empty()) saved.boot_id.clear();
  return saved;
}

}  // namespace holdfast

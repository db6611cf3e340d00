#include "server/daemon/clock_keeper.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/cluster/data_dir/saved_clock.h"
#include "server/cluster/status/clock_offset.h"

namespace holdfast {
namespace {

constexpr int64_t kSaveEveryMicros = 60'000'000;
// A correction of the cluster's time, and a step of the wall clock, that are saved at once.
constexpr int64_t kCorrectedMicros = 1'000;
constexpr int64_t kSteppedMicros = 1'000'000;
// A new leader may begin behind the last one. If the next run did not know that, leases would end
// early by as much. And a late message sets a follower's estimate back until the next one comes.
// If the next run continued from there, it could lead with a log time that is late by as much.
constexpr int64_t kLogTimeMovedMicros = 50'000;

std::optional<ClusterClock::Saved> Load(const DataDir& data) {
  const absl::StatusOr<std::string> text = data.ReadClock();
  if (text.ok() && text->empty()) return std::nullopt;
  const absl::StatusOr<ClusterClock::Saved> saved =
      text.ok() ? SavedClockOf(*text) : absl::StatusOr<ClusterClock::Saved>(text.status());
  if (saved.ok()) return *saved;
  spdlog::warn("{}/clock.json cannot be used, so this node takes the time from its wall clock: {}",
               data.path(), saved.status().ToString());
  return std::nullopt;
}

bool AnyLogTimeMoved(const ClusterClock::Saved& last, const ClusterClock::Saved& now) {
  return std::any_of(now.log_times.begin(), now.log_times.end(), [&last](const auto& shard) {
    const auto before = last.log_times.find(shard.first);
    return before == last.log_times.end() ||
           std::abs(before->second - shard.second) >= kLogTimeMovedMicros;
  });
}

bool IsDue(const ClusterClock::Saved& last, const ClusterClock::Saved& now) {
  const auto moved = [&](auto difference) { return std::abs(difference(now) - difference(last)); };
  const int64_t corrected =
      moved([](const auto& saved) { return saved.cluster_micros - saved.boot_micros; });
  const int64_t stepped =
      moved([](const auto& saved) { return saved.wall_micros - saved.boot_micros; });
  return AnyLogTimeMoved(last, now) || corrected >= kCorrectedMicros || stepped >= kSteppedMicros ||
         now.boot_micros - last.boot_micros >= kSaveEveryMicros;
}

}  // namespace

ClockKeeper::ClockKeeper(const DataDir* data, const MachineClocks* clocks)
    : data_(data), clock_(clocks != nullptr ? clocks : &system_clocks_, Load(*data)) {
  Save(clock_.ToSave());
}

void ClockKeeper::Save(const ClusterClock::Saved& now) {
  const absl::Status status = data_->WriteClock(ToText(now));
  if (status.ok()) saved_ = now;
  // A full disk has its own messages. Nothing is lost but the time of a reboot.
  if (!status.ok() && !fails_) spdlog::warn("cannot save the time: {}", status.ToString());
  fails_ = !status.ok();
}

void ClockKeeper::Keep() {
  const ClusterClock::Saved now = clock_.ToSave();
  if (!saved_.has_value() || IsDue(*saved_, now)) Save(now);
  const int64_t ahead = now.cluster_micros - now.wall_micros;
  const int64_t away = std::abs(ahead);
  // Clocks at the bound are not told of again and again.
  const bool apart = away > (apart_ ? kWallClockOffMicros * 4 / 5 : kWallClockOffMicros);
  if (std::exchange(apart_, apart) == apart) return;
  if (apart) return spdlog::warn("{}", WallClockText(ahead));
  spdlog::info("the wall clock agrees with the cluster's time again");
}

}  // namespace holdfast

#include "server/services/backup/id_clock.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

constexpr absl::Time kIdClockStart = absl::FromUnixSeconds(1'735'689'600);  // 2025-01-01
constexpr absl::Time kIdClockEnd = absl::FromUnixSeconds(3'944'678'400);    // 2095-01-01
constexpr absl::Duration kIdClockSkewMax = absl::Minutes(5);
// For all shards together. At this rate, ids stay below 2^53 until 2096.
constexpr uint64_t kIdsPerMicrosecond = 4;

uint64_t SequencesIn(absl::Duration span, uint32_t shards) {
  const int64_t micros = std::max<int64_t>(absl::ToInt64Microseconds(span), 0);
  return static_cast<uint64_t>(micros) * kIdsPerMicrosecond / shards;
}

}  // namespace

absl::Status CheckIdClock(const IdClock& clock, uint64_t steps) {
  const absl::Time earliest = std::max(kIdClockStart, clock.source - kIdClockSkewMax);
  if (steps > 1 || (earliest <= clock.now && clock.now < kIdClockEnd)) return absl::OkStatus();
  const auto text = [](absl::Time time) {
    return absl::FormatTime("%Y-%m-%d %H:%M UTC", time, absl::UTCTimeZone());
  };
  return absl::FailedPreconditionError(absl::StrCat(
      "this machine's clock says ", text(clock.now), ", but the data is from ", text(clock.source),
      ". The clock chooses the new ids and lease tokens, so they could repeat. Set the clock. If "
      "it is right, restore or recover with --generation 2"));
}

uint64_t SkipByClock(const IdClock& clock, uint64_t next_sequence, uint32_t shards) {
  const uint64_t stepped = next_sequence + kRestoreStep;
  const uint64_t dated = std::max(SequencesIn(clock.now - kIdClockStart, shards), stepped);
  if (clock.source < kIdClockStart) return dated - stepped;
  // A counter that is ahead of the clock, as just after a restore, must still rise with it.
  return std::max(dated - stepped, SequencesIn(clock.now - clock.source, shards));
}

}  // namespace holdfast

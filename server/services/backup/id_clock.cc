#include "server/services/backup/id_clock.h"

#include <algorithm>

namespace holdfast {
namespace {

constexpr absl::Time kIdClockStart = absl::FromUnixSeconds(1'735'689'600);  // 2025-01-01
// For all shards together. At this rate, ids stay below 2^53 until 2096.
constexpr uint64_t kIdsPerMicrosecond = 4;

uint64_t SequencesIn(absl::Duration span, uint32_t shards) {
  const int64_t micros = std::max<int64_t>(absl::ToInt64Microseconds(span), 0);
  return static_cast<uint64_t>(micros) * kIdsPerMicrosecond / shards;
}

}  // namespace

uint64_t SkipByClock(const IdClock& clock, uint64_t next_sequence, uint32_t shards) {
  const uint64_t stepped = next_sequence + kRestoreStep;
  const uint64_t dated = std::max(SequencesIn(clock.now - kIdClockStart, shards), stepped);
  if (clock.source < kIdClockStart) return dated - stepped;
  // A counter that is ahead of the clock, as just after a restore, must still rise with it.
  return std::max(dated - stepped, SequencesIn(clock.now - clock.source, shards));
}

}  // namespace holdfast

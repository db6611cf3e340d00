// When the log's latest syncs ran, and whether that means that they hang.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_SYNC_TIMES_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_SYNC_TIMES_H_

#include <optional>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/cluster/placement/cluster_facts.h"

namespace holdfast {

struct SyncTimes {
  std::optional<MonotonicTime> began = std::nullopt;  // the sync in flight
  absl::Duration last = absl::ZeroDuration();         // how long the one before it took
  MonotonicTime last_ended = {};
  MonotonicTime resumed = MonotonicTime::InfinitePast();  // after the process last stood still

  absl::Duration Pending(MonotonicTime now) const { return now - began.value_or(now); }

  // True once a sync has taken kHungLogMicros. It stays true until a shorter sync ends or the log
  // has been idle for a second, so it does not alternate while one hung sync follows another.
  // Time in which the process stood still says nothing about the disk.
  bool Hang(MonotonicTime now) const {
    const absl::Duration bound = absl::Microseconds(kHungLogMicros);
    if (now < resumed + bound) return false;
    const absl::Duration idle = began.value_or(now) - last_ended;
    return Pending(now) >= bound || (last >= bound && idle < absl::Seconds(1));
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_SYNC_TIMES_H_

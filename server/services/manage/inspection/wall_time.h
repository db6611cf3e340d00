// Shows moments of the monotonic clock as times of day, by the wall clock as it is set now.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_WALL_TIME_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_WALL_TIME_H_

#include <google/protobuf/timestamp.pb.h>

#include <cstdint>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast {

inline absl::Time WallTimeOf(MonotonicTime time) {
  return absl::Now() - (MonotonicTime::Now() - time);
}

inline void FillWallTime(MonotonicTime time, google::protobuf::Timestamp* out) {
  const timespec wall = absl::ToTimespec(WallTimeOf(time));
  out->set_seconds(wall.tv_sec);
  out->set_nanos(static_cast<int32_t>(wall.tv_nsec / 1'000'000 * 1'000'000));
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_WALL_TIME_H_

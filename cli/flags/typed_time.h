// Points in time as people type them.
//
//   2027-03-27T09:30:00.5+01:00   RFC 3339. The offset may also be Z, UTC, +01 or +0100
//   2027-03-27 09:30              a space for the T, no seconds. Without an offset: local time
//   2027-03-27                    the start of that day, in local time
//   1806136200, @1806136200       Unix seconds
//   now
//
// A local time that occurs twice, when the clocks go back, means the first. If the machine has no
// file for the zone in TZ, the built-in rules apply. An unknown zone is an error.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_FLAGS_TYPED_TIME_H_
#define HOLDFAST_CLI_FLAGS_TYPED_TIME_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace holdfast {

// INVALID_ARGUMENT has the text and the cause. Since a time in the past means now, this refuses
// numbers that were probably not meant as Unix seconds, such as 30 or 20270327.
absl::StatusOr<absl::Time> ParseTypedTime(const std::string& text);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_TYPED_TIME_H_

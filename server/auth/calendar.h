// The wall clock, for dates that people read or other machines set: the expiry of tokens, JWTs and
// certificates, and the audit log. Never use it for a duration.

#ifndef HOLDFAST_SERVER_AUTH_CALENDAR_H_
#define HOLDFAST_SERVER_AUTH_CALENDAR_H_

#include "absl/time/clock.h"
#include "absl/time/time.h"

namespace holdfast::auth {

inline absl::Time CalendarNow() { return absl::Now(); }

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_CALENDAR_H_

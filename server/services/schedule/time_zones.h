// Time zones from the database inside the binary. A name never reaches the file system.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_TIME_ZONES_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_TIME_ZONES_H_

#include <optional>
#include <string_view>

#include "absl/time/time.h"

namespace holdfast {

struct NamedTimeZone {
  std::string_view name;  // as IANA spells it; static
  absl::TimeZone rules;
};

// Ignores letter case and surrounding spaces. An empty name means UTC.
std::optional<NamedTimeZone> FindTimeZone(std::string_view name);

// The database's release, such as "2025b".
std::string_view TimeZoneDataVersion();

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_TIME_ZONES_H_

// Time zones. The names are those of the database inside the binary, so that all nodes of one
// version accept the same ones, and a caller's name never reaches the file system.
//
// The rules come from the system's database (TZDIR, or /usr/share/zoneinfo) if its release is
// newer. The first call reads it, and later changes to it have no effect on this process.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_TIME_ZONES_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_TIME_ZONES_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"

namespace holdfast {

struct NamedTimeZone {
  std::string_view name;  // as IANA spells it; static
  absl::TimeZone rules;
};

// Ignores letter case and surrounding spaces. An empty name means UTC.
std::optional<NamedTimeZone> FindTimeZone(std::string_view name);

// The release in use, such as "2026f".
std::string_view TimeZoneDataVersion();
// For the log: which of the system's zones are in use. Empty if none are.
std::string SystemZonesNote();

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_TIME_ZONES_H_

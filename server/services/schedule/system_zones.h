// Reads the operating system's time zone database, if it is newer than the one in the binary.
//
// Bounds: one file of at most 64 KiB for each embedded zone; about 700 KiB in practice.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_SYSTEM_ZONES_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_SYSTEM_ZONES_H_

#include <map>
#include <string>
#include <string_view>

namespace holdfast {

struct SystemZones {
  std::string release;
  // By EmbeddedZone::key. Zones whose files are missing or damaged are left out.
  std::map<std::string, std::string> tzif_by_key;
};

// Empty unless the folder's tzdata.zi names a later release than EmbeddedZonesVersion().
SystemZones ReadNewerZones(const std::string& folder);

// True if the bytes have the layout of RFC 8536, version 2 or later, and nothing is cut off.
// Abseil allocates whatever a header's counts say, so it must not see other files.
bool IsWholeTzif(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_SYSTEM_ZONES_H_

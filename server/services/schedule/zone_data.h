// The IANA time zone database of the build machine. embed_zones.py generates the definitions.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_ZONE_DATA_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_ZONE_DATA_H_

#include <span>
#include <string_view>

namespace holdfast {

struct EmbeddedZone {
  std::string_view key;   // the name in lower case
  std::string_view name;  // "Europe/Berlin"
  std::string_view tzif;  // RFC 8536
};

// Sorted by key.
std::span<const EmbeddedZone> EmbeddedZones();
std::string_view EmbeddedZonesVersion();

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_ZONE_DATA_H_

#include "server/services/schedule/time_zones.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/internal/cctz/include/cctz/zone_info_source.h"
#include "server/services/schedule/system_zones.h"
#include "server/services/schedule/zone_data.h"

#if !defined(HOLDFAST_UNTESTED_ABSEIL) && \
    (ABSL_LTS_RELEASE_VERSION < 20220623 || ABSL_LTS_RELEASE_VERSION > 20240722)
#error "This file uses internals of Abseil 20220623 to 20240722. For another version, build with"
#error "--copt=-DHOLDFAST_UNTESTED_ABSEIL, and check that this package's tests pass."
#endif

namespace holdfast {
namespace {

using absl::time_internal::cctz::ZoneInfoSource;

// Marks our names. Abseil loads all others, such as the machine's local zone, as usual.
constexpr std::string_view kEmbeddedZonePrefix = "embedded:";
constexpr std::string_view kSystemZonePrefix = "system:";

const SystemZones& NewerSystemZones() {
  static const SystemZones* const zones = [] {
    const char* const folder = std::getenv("TZDIR");
    return new SystemZones(
        ReadNewerZones(folder == nullptr || *folder == '\0' ? "/usr/share/zoneinfo" : folder));
  }();
  return *zones;
}

const EmbeddedZone* FindEmbeddedZone(std::string_view key) {
  const auto zones = EmbeddedZones();
  const auto found = std::partition_point(
      zones.begin(), zones.end(), [key](const EmbeddedZone& zone) { return zone.key < key; });
  return found != zones.end() && found->key == key ? &*found : nullptr;
}

class MemoryZoneSource final : public ZoneInfoSource {
 public:
  explicit MemoryZoneSource(std::string_view tzif) : rest_(tzif) {}

  size_t Read(void* to, size_t size) override {
    const size_t copied = rest_.copy(static_cast<char*>(to), size);
    rest_.remove_prefix(copied);
    return copied;
  }
  int Skip(size_t size) override {
    if (size > rest_.size()) return -1;
    rest_.remove_prefix(size);
    return 0;
  }

 private:
  std::string_view rest_;
};

std::unique_ptr<ZoneInfoSource> OpenZoneSource(
    const std::string& name,
    const std::function<std::unique_ptr<ZoneInfoSource>(const std::string&)>& fallback) {
  if (name.starts_with(kSystemZonePrefix)) {
    const auto& files = NewerSystemZones().tzif_by_key;
    const auto file = files.find(name.substr(kSystemZonePrefix.size()));
    return file == files.end() ? nullptr : std::make_unique<MemoryZoneSource>(file->second);
  }
  if (!name.starts_with(kEmbeddedZonePrefix)) return fallback(name);
  const EmbeddedZone* const zone = FindEmbeddedZone(name.substr(kEmbeddedZonePrefix.size()));
  return zone == nullptr ? nullptr : std::make_unique<MemoryZoneSource>(zone->tzif);
}

}  // namespace

std::optional<NamedTimeZone> FindTimeZone(std::string_view name) {
  const std::string key = absl::AsciiStrToLower(
      absl::StripAsciiWhitespace(absl::string_view(name.data(), name.size())));
  if (key.empty() || key == "utc") return NamedTimeZone{"UTC", absl::UTCTimeZone()};
  // Abseil caches every name that it is asked for, so it must only see listed ones.
  const EmbeddedZone* const zone = FindEmbeddedZone(key);
  if (zone == nullptr) return std::nullopt;
  absl::TimeZone rules;
  const bool is_loaded = (NewerSystemZones().tzif_by_key.contains(key) &&
                          absl::LoadTimeZone(std::string(kSystemZonePrefix) + key, &rules)) ||
                         absl::LoadTimeZone(std::string(kEmbeddedZonePrefix) + key, &rules);
  if (!is_loaded) return std::nullopt;
  return NamedTimeZone{zone->name, rules};
}

std::string_view TimeZoneDataVersion() {
  const SystemZones& system = NewerSystemZones();
  return system.tzif_by_key.empty() ? EmbeddedZonesVersion() : std::string_view(system.release);
}

std::string SystemZonesNote() {
  const SystemZones& system = NewerSystemZones();
  if (system.tzif_by_key.empty()) return "";
  std::string note = "using the system's time zones, release " + system.release;
  if (const size_t lacking = EmbeddedZones().size() - system.tzif_by_key.size(); lacking > 0) {
    absl::StrAppend(&note, "; ", lacking, " are missing or damaged, and keep the rules of ",
                    std::string(EmbeddedZonesVersion()));
  }
  return note;
}

}  // namespace holdfast

// Overrides Abseil's weak definition at link time, as zone_info_source.h describes.
absl::time_internal::cctz_extension::ZoneInfoSourceFactory
    absl::time_internal::cctz_extension::zone_info_source_factory = holdfast::OpenZoneSource;

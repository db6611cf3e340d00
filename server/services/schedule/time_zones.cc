#include "server/services/schedule/time_zones.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/string_view.h"
#include "absl/time/internal/cctz/include/cctz/zone_info_source.h"
#include "server/services/schedule/zone_data.h"

namespace holdfast {
namespace {

using absl::time_internal::cctz::ZoneInfoSource;

// Marks our names. Abseil loads all others, such as the machine's local zone, as usual.
constexpr std::string_view kEmbeddedZonePrefix = "embedded:";

const EmbeddedZone* FindEmbeddedZone(std::string_view key) {
  const auto zones = EmbeddedZones();
  const auto found = std::partition_point(
      zones.begin(), zones.end(), [key](const EmbeddedZone& zone) { return zone.key < key; });
  return found != zones.end() && found->key == key ? &*found : nullptr;
}

class EmbeddedZoneSource final : public ZoneInfoSource {
 public:
  explicit EmbeddedZoneSource(std::string_view tzif) : rest_(tzif) {}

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
  if (!name.starts_with(kEmbeddedZonePrefix)) return fallback(name);
  const EmbeddedZone* const zone = FindEmbeddedZone(name.substr(kEmbeddedZonePrefix.size()));
  return zone == nullptr ? nullptr : std::make_unique<EmbeddedZoneSource>(zone->tzif);
}

}  // namespace

std::optional<NamedTimeZone> FindTimeZone(std::string_view name) {
  const std::string key = absl::AsciiStrToLower(
      absl::StripAsciiWhitespace(absl::string_view(name.data(), name.size())));
  if (key.empty() || key == "utc") return NamedTimeZone{"UTC", absl::UTCTimeZone()};
  // Abseil caches every name that it is asked for, so it must only see listed ones.
  const EmbeddedZone* const zone = FindEmbeddedZone(key);
  absl::TimeZone rules;
  if (zone == nullptr || !absl::LoadTimeZone(std::string(kEmbeddedZonePrefix) + key, &rules)) {
    return std::nullopt;
  }
  return NamedTimeZone{zone->name, rules};
}

std::string_view TimeZoneDataVersion() { return EmbeddedZonesVersion(); }

}  // namespace holdfast

// Overrides Abseil's weak definition at link time, as zone_info_source.h describes.
absl::time_internal::cctz_extension::ZoneInfoSourceFactory
    absl::time_internal::cctz_extension::zone_info_source_factory = holdfast::OpenZoneSource;

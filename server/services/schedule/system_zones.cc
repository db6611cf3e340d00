#include "server/services/schedule/system_zones.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "base/input_file.h"
#include "server/services/schedule/zone_data.h"

namespace holdfast {
namespace {

constexpr size_t kZoneSourceBytesMax = 1 << 20;
constexpr size_t kZoneFileBytesMax = 64 << 10;
constexpr size_t kTzifHeaderBytes = 44;

// Empty if the file cannot be read.
std::string ReadZoneFile(const std::string& path, size_t bytes_max) {
  struct stat status = {};
  // Opening a pipe would block.
  if (stat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode)) return "";
  absl::StatusOr<InputFile> file = InputFile::Open(path);
  return file.ok() ? file->ReadAll(bytes_max).value_or("") : "";
}

// "2026f" from "# version 2026f-dirty". Empty if the text starts otherwise.
std::string ZoneReleaseOf(absl::string_view source) {
  if (!absl::ConsumePrefix(&source, "# version ")) return "";
  const absl::string_view year = source.substr(0, 4);
  if (!std::all_of(year.begin(), year.end(), absl::ascii_isdigit)) return "";
  const size_t end = source.find_first_not_of("abcdefghijklmnopqrstuvwxyz", 4);
  return end == 5 || end == 6 ? std::string(source.substr(0, end)) : "";
}

// After 2026z comes 2026za, so the order of the text is that of the releases.
bool IsNewerZoneRelease(std::string_view release) { return release > EmbeddedZonesVersion(); }

// The target of each link, from the lines "L TARGET NAME".
std::map<std::string, std::string> ZoneLinksOf(absl::string_view source) {
  std::map<std::string, std::string> targets;
  for (absl::string_view line : absl::StrSplit(source, '\n')) {
    if (!absl::ConsumePrefix(&line, "L ")) continue;
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    if (words.size() == 2) targets[words[1]] = words[0];
  }
  return targets;
}

// Removes a header and its data from the front. False if they are malformed or cut off.
bool SkipTzifBlock(uint64_t time_bytes, std::string_view* bytes) {
  if (bytes->size() < kTzifHeaderBytes || !bytes->starts_with("TZif") || (*bytes)[4] < '2') {
    return false;
  }
  uint64_t counts[6] = {};
  for (size_t i = 0; i < sizeof(uint32_t) * 6; ++i) {
    counts[i / 4] = counts[i / 4] << 8 | static_cast<uint8_t>((*bytes)[20 + i]);
  }
  const auto [utc_flags, standard_flags, leaps, times, types, letters] = counts;
  const uint64_t size = kTzifHeaderBytes + times * (time_bytes + 1) + types * 6 + letters +
                        leaps * (time_bytes + 4) + standard_flags + utc_flags;
  if (types == 0 || letters == 0 || leaps != 0 || size > bytes->size()) return false;
  bytes->remove_prefix(size);
  return true;
}

}  // namespace

bool IsWholeTzif(std::string_view bytes) {
  if (!SkipTzifBlock(4, &bytes) || !SkipTzifBlock(8, &bytes)) return false;
  // The footer, between two newlines, has the rule for all later years.
  return bytes.starts_with('\n') && bytes.find('\n', 1) == bytes.size() - 1;
}

SystemZones ReadNewerZones(const std::string& folder) {
  const std::string source = ReadZoneFile(folder + "/tzdata.zi", kZoneSourceBytesMax);
  SystemZones zones = {.release = ZoneReleaseOf(source), .tzif_by_key = {}};
  if (!IsNewerZoneRelease(zones.release)) return {};
  const std::map<std::string, std::string> links = ZoneLinksOf(source);
  for (const EmbeddedZone& zone : EmbeddedZones()) {
    const std::string name(zone.name);
    std::string tzif = ReadZoneFile(absl::StrCat(folder, "/", name), kZoneFileBytesMax);
    // Some systems put old names such as Canada/Pacific into an optional package.
    if (const auto link = links.find(name); link != links.end() && !IsWholeTzif(tzif)) {
      tzif = ReadZoneFile(absl::StrCat(folder, "/", link->second), kZoneFileBytesMax);
    }
    if (IsWholeTzif(tzif)) zones.tzif_by_key.emplace(zone.key, std::move(tzif));
  }
  return zones;
}

}  // namespace holdfast

#include "server/cluster/data_dir/saved_clock.h"

#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/crc32c.h"
#include "base/types.h"

namespace holdfast {
namespace {

using nlohmann::json;

constexpr int kClockFormat = 1;

std::string ClockChecksumOf(const json& fields) {
  return absl::StrFormat("%08x", Crc32c(fields.dump()));
}

bool GetTime(const json& fields, const char* name, int64_t* out) {
  const auto found = fields.find(name);
  if (found == fields.end() || !found->is_number_integer()) return false;
  *out = found->get<int64_t>();
  return *out >= -kClockMicrosMax && *out <= kClockMicrosMax;
}

// Of each shard, by its number.
bool GetLogTimes(const json& fields, std::map<ShardId, int64_t>* out) {
  const auto found = fields.find("log_times");
  if (found == fields.end() || !found->is_object()) return false;
  for (const auto& [shard, unused] : found->items()) {
    uint32_t number = 0;
    if (!absl::SimpleAtoi(shard, &number)) return false;
    if (!GetTime(*found, shard.c_str(), &(*out)[ShardId(number)])) return false;
  }
  return true;
}

}  // namespace

std::string ToText(const ClusterClock::Saved& saved) {
  json log_times = json::object();
  for (const auto& [shard, ahead] : saved.log_times) {
    log_times[absl::StrCat(shard.value())] = ahead;
  }
  json fields = {{"format", kClockFormat},
                 {"boot_id", saved.boot_id},
                 {"boot_micros", saved.boot_micros},
                 {"wall_micros", saved.wall_micros},
                 {"cluster_micros", saved.cluster_micros},
                 {"log_times", std::move(log_times)}};
  fields["checksum"] = ClockChecksumOf(fields);
  return fields.dump(2) + "\n";
}

absl::StatusOr<ClusterClock::Saved> SavedClockOf(std::string_view text) {
  json fields = json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!fields.is_object() || !fields.contains("checksum")) {
    return absl::DataLossError("it is not a JSON object with a checksum");
  }
  const json checksum = fields["checksum"];
  fields.erase("checksum");
  if (checksum != json(ClockChecksumOf(fields)))
    return absl::DataLossError("its checksum is wrong");
  if (fields.value("format", json()) != json(kClockFormat)) {
    return absl::UnimplementedError("it has another format than 1");
  }
  ClusterClock::Saved saved;
  const json boot_id = fields.value("boot_id", json());
  if (!boot_id.is_string() || !GetTime(fields, "boot_micros", &saved.boot_micros) ||
      !GetTime(fields, "wall_micros", &saved.wall_micros) ||
      !GetTime(fields, "cluster_micros", &saved.cluster_micros) ||
      !GetLogTimes(fields, &saved.log_times)) {
    return absl::DataLossError("a field is missing, or no clock can say so");
  }
  saved.boot_id = boot_id.get<std::string>();
  return saved;
}

}  // namespace holdfast

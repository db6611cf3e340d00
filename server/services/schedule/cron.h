// A cron expression: a set of calendar seconds, without a time zone.
//
//   [second] minute hour day-of-month month weekday
//
// The syntax and the rule for the two day fields are those of crontab(5). L, W, # and ranges that
// wrap around follow Quartz, but weekdays keep crontab's numbers.
//
// Thread-safety: an immutable value.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/civil_time.h"
#include "server/services/schedule/cron_field.h"

namespace holdfast {

class Cron {
 public:
  static constexpr size_t kBytesMax = 512;
  // The rarest date, 29 February on a given weekday, recurs within 40 years.
  static constexpr int kSearchYears = 41;

  // INVALID_ARGUMENT names the field and the fault. It includes dates that never occur.
  static absl::StatusOr<Cron> Parse(std::string_view text);

  // The first match at or after `from`, or nullopt if there is none within kSearchYears.
  std::optional<absl::CivilSecond> FirstFrom(absl::CivilSecond from) const;
  // The number of matches in [begin, end). Takes one step per day. REQUIRES: begin <= end.
  int64_t Count(absl::CivilSecond begin, absl::CivilSecond end) const;

  // False if the minute or the hour starts with '*', or with another spelling of it.
  bool has_fixed_times() const {
    return !field(CronUnit::kMinute).starred && !field(CronUnit::kHour).starred;
  }
  // True if the text has L, W, # or a range that wraps around. Nodes that support only feature
  // level 5 cannot parse these.
  bool is_extended() const { return is_extended_; }

  // Ignores the spelling.
  bool operator==(const Cron& other) const { return fields_ == other.fields_; }

 private:
  Cron() = default;
  const CronField& field(CronUnit unit) const { return fields_[static_cast<size_t>(unit)]; }
  CronSet seconds() const { return field(CronUnit::kSecond).values; }
  CronSet minutes() const { return field(CronUnit::kMinute).values; }
  CronSet hours() const { return field(CronUnit::kHour).values; }
  CronSet months() const { return field(CronUnit::kMonth).values; }
  bool MatchesDay(absl::CivilDay day) const;
  int64_t CountEarlierInDay(absl::CivilSecond time) const;

  std::array<CronField, 6> fields_;  // by CronUnit
  bool is_extended_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_H_

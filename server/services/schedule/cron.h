// A cron expression: a set of calendar seconds, without a time zone.
//
//   [second] minute hour day-of-month month weekday
//
// The syntax and the rule for the two day fields are those of crontab(5).
//
// Thread-safety: an immutable value.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/civil_time.h"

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

  // False if the minute or the hour starts with '*'.
  bool has_fixed_times() const { return !minutes_.starred && !hours_.starred; }

  bool operator==(const Cron&) const = default;

 private:
  struct Field {
    uint64_t values = 0;  // bit n: the value n matches
    bool starred = false;

    bool Has(int value) const { return (values >> value & 1) != 0; }
    int64_t CountBelow(int value) const;
    // The smallest match >= `value`, or `end` if there is none.
    int From(int value, int end) const;
    bool operator==(const Field&) const = default;
  };

  Cron() = default;
  bool MatchesDay(absl::CivilDay day) const;
  int64_t CountEarlierInDay(absl::CivilSecond time) const;

  Field seconds_;
  Field minutes_;
  Field hours_;
  Field days_;
  Field months_;
  Field weekdays_;  // Sunday is 0
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_H_

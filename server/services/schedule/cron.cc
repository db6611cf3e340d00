#include "server/services/schedule/cron.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

constexpr size_t kCronFieldCount = 6;

constexpr std::pair<const char*, const char*> kCronShortcuts[] = {
    {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
    {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
    {"@hourly", "0 * * * *"},
};

// Always six fields. They point into `text` or at constants.
absl::StatusOr<std::vector<absl::string_view>> SplitCronFields(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  for (const auto& [shortcut, meaning] : kCronShortcuts) {
    if (text == shortcut) text = meaning;
  }
  if (!text.empty() && text[0] == '@') {
    return absl::InvalidArgumentError(
        "is an unknown shortcut: use @hourly, @daily, @weekly, @monthly or @yearly");
  }
  std::vector<absl::string_view> fields =
      absl::StrSplit(text, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (fields.size() == kCronFieldCount - 1) fields.insert(fields.begin(), "0");
  if (fields.size() == kCronFieldCount) return fields;
  return absl::InvalidArgumentError(absl::StrCat(
      "needs 5 fields (minute, hour, day of month, month, weekday), or 6 with the second in "
      "front, but has ",
      fields.size()));
}

// Sunday is 0. Abseil's week starts on Monday.
int CronWeekdayOf(absl::CivilDay day) { return (static_cast<int>(absl::GetWeekday(day)) + 1) % 7; }

int DaysLeftInMonth(absl::CivilDay day) {
  return static_cast<int>(absl::CivilDay(absl::CivilMonth(day) + 1) - day) - 1;
}

// The nearest day from Monday to Friday in the same month.
absl::CivilDay NearestWorkday(absl::CivilDay day) {
  const absl::Weekday weekday = absl::GetWeekday(day);
  if (weekday == absl::Weekday::saturday) return day.day() == 1 ? day + 2 : day - 1;
  if (weekday == absl::Weekday::sunday) return DaysLeftInMonth(day) == 0 ? day - 2 : day + 1;
  return day;
}

bool MatchesCronDate(const CronField& field, absl::CivilDay day) {
  if (field.values.Has(day.day())) return true;
  if (!field.last.empty() && field.last.Has(DaysLeftInMonth(day))) return true;
  if (field.workdays.empty() && field.last_workdays.empty()) return false;
  const int length = day.day() + DaysLeftInMonth(day);
  // W moves a date by two days at most.
  for (int date = std::max(1, day.day() - 2); date <= std::min(length, day.day() + 2); ++date) {
    const bool is_named = field.workdays.Has(date) || field.last_workdays.Has(length - date);
    if (is_named && NearestWorkday(day + (date - day.day())) == day) return true;
  }
  return false;
}

bool MatchesCronWeekday(const CronField& field, absl::CivilDay day) {
  const int weekday = CronWeekdayOf(day);
  return field.values.Has(weekday) || field.nth.Has((day.day() - 1) / 7 * 7 + weekday) ||
         (field.last.Has(weekday) && DaysLeftInMonth(day) < 7);
}

}  // namespace

absl::StatusOr<Cron> Cron::Parse(std::string_view text) {
  if (text.size() > kBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("has ", text.size(), " bytes, more than ", kBytesMax));
  }
  const std::string lower = absl::AsciiStrToLower(absl::string_view(text.data(), text.size()));
  ASSIGN_OR_RETURN(const std::vector<absl::string_view> texts, SplitCronFields(lower));
  Cron cron;
  for (size_t i = 0; i < kCronFieldCount; ++i) {
    ASSIGN_OR_RETURN(const ParsedCronField parsed,
                     ParseCronField(static_cast<CronUnit>(i), texts[i]));
    // Both Quartz and Spring write "0 0 0 ? * 6L", and they mean different days.
    if (parsed.has_disputed_number && texts[static_cast<size_t>(CronUnit::kDay)] == "?") {
      return absl::InvalidArgumentError(absl::StrCat(
          "has '", texts[i],
          "' as the weekday: 1 is Sunday in Quartz and AWS, but Monday in crontab and Spring, so "
          "use a name, as in friL or fri#2"));
    }
    cron.fields_[i] = parsed.field;
    cron.is_extended_ |= parsed.is_extended;
  }
  if (!cron.FirstFrom(absl::CivilSecond()).has_value()) {
    return absl::InvalidArgumentError("never ticks: its months have no such day");
  }
  return cron;
}

bool Cron::MatchesDay(absl::CivilDay day) const {
  if (!months().Has(day.month())) return false;
  const CronField& dates = field(CronUnit::kDay);
  const CronField& weekdays = field(CronUnit::kWeekday);
  const bool by_date = MatchesCronDate(dates, day);
  const bool by_weekday = MatchesCronWeekday(weekdays, day);
  return dates.starred || weekdays.starred ? by_date && by_weekday : by_date || by_weekday;
}

std::optional<absl::CivilSecond> Cron::FirstFrom(absl::CivilSecond from) const {
  // Each step advances the largest field that does not match, and resets the smaller ones.
  for (absl::CivilSecond at = from; at.year() <= from.year() + kSearchYears;) {
    if (!months().Has(at.month())) {
      at = absl::CivilMonth(at) + 1;
    } else if (!MatchesDay(absl::CivilDay(at))) {
      at = absl::CivilDay(at) + 1;
    } else if (!hours().Has(at.hour())) {
      at = absl::CivilHour(at) + (hours().From(at.hour(), 24) - at.hour());
    } else if (!minutes().Has(at.minute())) {
      at = absl::CivilMinute(at) + (minutes().From(at.minute(), 60) - at.minute());
    } else if (!seconds().Has(at.second())) {
      at += seconds().From(at.second(), 60) - at.second();
    } else {
      return at;
    }
  }
  return std::nullopt;
}

int64_t Cron::CountEarlierInDay(absl::CivilSecond time) const {
  if (!MatchesDay(absl::CivilDay(time))) return 0;
  const int64_t per_minute = seconds().CountBelow(60);
  int64_t count = hours().CountBelow(time.hour()) * minutes().CountBelow(60) * per_minute;
  if (!hours().Has(time.hour())) return count;
  count += minutes().CountBelow(time.minute()) * per_minute;
  return minutes().Has(time.minute()) ? count + seconds().CountBelow(time.second()) : count;
}

int64_t Cron::Count(absl::CivilSecond begin, absl::CivilSecond end) const {
  const int64_t per_day =
      hours().CountBelow(24) * minutes().CountBelow(60) * seconds().CountBelow(60);
  int64_t count = CountEarlierInDay(end) - CountEarlierInDay(begin);
  for (absl::CivilDay day(begin); day < absl::CivilDay(end); ++day) {
    if (MatchesDay(day)) count += per_day;
  }
  return count;
}

}  // namespace holdfast

#include "server/services/schedule/cron.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

struct CronFieldRule {
  const char* name;
  int min;
  int max;
  const char* names = "";  // of the values from `min` on
};
constexpr CronFieldRule kCronFields[] = {
    {"second", 0, 59},
    {"minute", 0, 59},
    {"hour", 0, 23},
    {"day of month", 1, 31},
    {"month", 1, 12,
     "january february march april may june july august september october november december"},
    {"weekday", 0, 7, "sunday monday tuesday wednesday thursday friday saturday"},
};
constexpr int kSecondSunday = 7;

constexpr std::pair<const char*, const char*> kCronShortcuts[] = {
    {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
    {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
    {"@hourly", "0 * * * *"},
};

absl::Status CronFault(const CronFieldRule& rule, absl::string_view text, absl::string_view why) {
  return absl::InvalidArgumentError(
      absl::StrCat("has '", absl::CHexEscape(text), "' as the ", rule.name, ": ", why));
}

bool ParseCronNumber(absl::string_view text, int* out) {
  return std::all_of(text.begin(), text.end(), absl::ascii_isdigit) && absl::SimpleAtoi(text, out);
}

absl::StatusOr<int> ParseCronValue(const CronFieldRule& rule, absl::string_view text) {
  int value = 0;
  if (ParseCronNumber(text, &value) && value >= rule.min && value <= rule.max) return value;
  value = rule.min;
  for (const absl::string_view name : absl::StrSplit(rule.names, ' ', absl::SkipEmpty())) {
    if (text == name || text == name.substr(0, 3)) return value;
    ++value;
  }
  const absl::string_view example = absl::string_view(rule.names).substr(0, 3);
  return CronFault(rule, text,
                   absl::StrCat("expected a number from ", rule.min, " to ", rule.max,
                                example.empty() ? "" : " or a name such as ", example));
}

// One item of a list: "*", "5" or "1-5", each with an optional "/STEP".
absl::StatusOr<uint64_t> ParseCronItem(const CronFieldRule& rule, absl::string_view item) {
  const size_t slash = item.find('/');
  const bool has_step = slash != absl::string_view::npos;
  const int step_max = rule.max - rule.min + 1;
  int step = 1;
  if (has_step &&
      (!ParseCronNumber(item.substr(slash + 1), &step) || step < 1 || step > step_max)) {
    return CronFault(rule, item, absl::StrCat("the step must be from 1 to ", step_max));
  }
  const absl::string_view range = item.substr(0, slash);
  const bool is_weekday = rule.max == kSecondSunday;
  int first = rule.min;
  int last = rule.max;
  if (range != "*" && range != "?") {
    const size_t dash = range.find('-');
    ASSIGN_OR_RETURN(first, ParseCronValue(rule, range.substr(0, dash)));
    if (dash != absl::string_view::npos) {
      ASSIGN_OR_RETURN(last, ParseCronValue(rule, range.substr(dash + 1)));
    } else if (!has_step) {
      last = first;
    }
  }
  if (is_weekday && last == 0 && first > 0) last = kSecondSunday;  // fri-sun
  if (first > last) {
    return CronFault(rule, item, "the range runs backwards, so split it in two with a comma");
  }
  uint64_t values = 0;
  for (int value = first; value <= last; value += step) {
    values |= uint64_t{1} << (is_weekday ? value % kSecondSunday : value);
  }
  return values;
}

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
  if (fields.size() == std::size(kCronFields) - 1) fields.insert(fields.begin(), "0");
  if (fields.size() == std::size(kCronFields)) return fields;
  return absl::InvalidArgumentError(absl::StrCat(
      "needs 5 fields (minute, hour, day of month, month, weekday), or 6 with the second in "
      "front, but has ",
      fields.size()));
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
  Field* const fields[] = {&cron.seconds_, &cron.minutes_, &cron.hours_,
                           &cron.days_,    &cron.months_,  &cron.weekdays_};
  for (size_t i = 0; i < std::size(fields); ++i) {
    fields[i]->starred = texts[i][0] == '*' || texts[i][0] == '?';
    for (const absl::string_view item : absl::StrSplit(texts[i], ',')) {
      ASSIGN_OR_RETURN(const uint64_t values, ParseCronItem(kCronFields[i], item));
      fields[i]->values |= values;
    }
  }
  if (!cron.FirstFrom(absl::CivilSecond()).has_value()) {
    return absl::InvalidArgumentError("never ticks: its months have no such day");
  }
  return cron;
}

int64_t Cron::Field::CountBelow(int value) const {
  return std::popcount(values & ((uint64_t{1} << value) - 1));
}

int Cron::Field::From(int value, int end) const {
  return std::min(end, value + std::countr_zero(values >> value));
}

bool Cron::MatchesDay(absl::CivilDay day) const {
  if (!months_.Has(day.month())) return false;
  const bool by_date = days_.Has(day.day());
  // Abseil's week starts on Monday.
  const bool by_weekday = weekdays_.Has((static_cast<int>(absl::GetWeekday(day)) + 1) % 7);
  return days_.starred || weekdays_.starred ? by_date && by_weekday : by_date || by_weekday;
}

std::optional<absl::CivilSecond> Cron::FirstFrom(absl::CivilSecond from) const {
  // Each step advances the largest field that does not match, and resets the smaller ones.
  for (absl::CivilSecond at = from; at.year() <= from.year() + kSearchYears;) {
    if (!months_.Has(at.month())) {
      at = absl::CivilMonth(at) + 1;
    } else if (!MatchesDay(absl::CivilDay(at))) {
      at = absl::CivilDay(at) + 1;
    } else if (!hours_.Has(at.hour())) {
      at = absl::CivilHour(at) + (hours_.From(at.hour(), 24) - at.hour());
    } else if (!minutes_.Has(at.minute())) {
      at = absl::CivilMinute(at) + (minutes_.From(at.minute(), 60) - at.minute());
    } else if (!seconds_.Has(at.second())) {
      at += seconds_.From(at.second(), 60) - at.second();
    } else {
      return at;
    }
  }
  return std::nullopt;
}

int64_t Cron::CountEarlierInDay(absl::CivilSecond time) const {
  if (!MatchesDay(absl::CivilDay(time))) return 0;
  const int64_t per_minute = seconds_.CountBelow(60);
  int64_t count = hours_.CountBelow(time.hour()) * minutes_.CountBelow(60) * per_minute;
  if (!hours_.Has(time.hour())) return count;
  count += minutes_.CountBelow(time.minute()) * per_minute;
  return minutes_.Has(time.minute()) ? count + seconds_.CountBelow(time.second()) : count;
}

int64_t Cron::Count(absl::CivilSecond begin, absl::CivilSecond end) const {
  const int64_t per_day = hours_.CountBelow(24) * minutes_.CountBelow(60) * seconds_.CountBelow(60);
  int64_t count = CountEarlierInDay(end) - CountEarlierInDay(begin);
  for (absl::CivilDay day(begin); day < absl::CivilDay(end); ++day) {
    if (MatchesDay(day)) count += per_day;
  }
  return count;
}

}  // namespace holdfast

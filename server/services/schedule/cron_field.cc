#include "server/services/schedule/cron_field.h"

#include <algorithm>
#include <bit>
#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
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

const CronFieldRule& CronRuleOf(CronUnit unit) { return kCronFields[static_cast<size_t>(unit)]; }

// The number of distinct values.
int CronPeriodOf(CronUnit unit) {
  const CronFieldRule& rule = CronRuleOf(unit);
  return unit == CronUnit::kWeekday ? kSecondSunday : rule.max - rule.min + 1;
}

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

struct CronRange {
  int first = 0;
  int last = 0;  // below `first` if the range wraps around
  int step = 1;
};

// "*", "5" or "1-5", each with an optional "/STEP".
absl::StatusOr<CronRange> ParseCronRange(CronUnit unit, absl::string_view item) {
  const CronFieldRule& rule = CronRuleOf(unit);
  const size_t slash = item.find('/');
  const bool has_step = slash != absl::string_view::npos;
  const int step_max = rule.max - rule.min + 1;
  CronRange range = {.first = rule.min, .last = rule.max};
  if (has_step && (!ParseCronNumber(item.substr(slash + 1), &range.step) || range.step < 1 ||
                   range.step > step_max)) {
    return CronFault(rule, item, absl::StrCat("the step must be from 1 to ", step_max));
  }
  const absl::string_view ends = item.substr(0, slash);
  if (ends == "*" || ends == "?") return range;
  const size_t dash = ends.find('-');
  ASSIGN_OR_RETURN(range.first, ParseCronValue(rule, ends.substr(0, dash)));
  if (dash != absl::string_view::npos) {
    ASSIGN_OR_RETURN(range.last, ParseCronValue(rule, ends.substr(dash + 1)));
  } else if (!has_step) {
    range.last = range.first;
  }
  if (unit == CronUnit::kWeekday && range.last == 0 && range.first > 0) {
    range.last = kSecondSunday;  // fri-sun
  }
  return range;
}

absl::Status AddCronRange(CronUnit unit, absl::string_view item, ParsedCronField* out) {
  ASSIGN_OR_RETURN(CronRange range, ParseCronRange(unit, item));
  const int min = CronRuleOf(unit).min;
  const int period = CronPeriodOf(unit);
  if (range.first > range.last) {
    range.last += period;  // so the step keeps counting across the end
    out->is_extended = true;
  }
  for (int value = range.first; value <= range.last; value += range.step) {
    out->field.values.Add(min + (value - min) % period);
  }
  return absl::OkStatus();
}

// "L", "L-3", "15W", "LW", "L-3W" or "25-L".
absl::Status AddRelativeDay(absl::string_view item, ParsedCronField* out) {
  const CronFieldRule& rule = CronRuleOf(CronUnit::kDay);
  const auto is_number = [](absl::string_view text, int max, int* value) {
    return ParseCronNumber(text, value) && *value >= 1 && *value <= max;
  };
  CronField& field = out->field;
  out->is_extended = true;
  absl::string_view rest = item;
  const bool is_workday = absl::ConsumeSuffix(&rest, "w");
  int number = 0;
  if (rest == "l" ||
      (absl::StartsWith(rest, "l-") && is_number(rest.substr(2), rule.max - 1, &number))) {
    (is_workday ? field.last_workdays : field.last).Add(number);
  } else if (is_workday && is_number(rest, rule.max, &number)) {
    field.workdays.Add(number);
  } else if (!is_workday && absl::ConsumeSuffix(&rest, "-l") &&
             is_number(rest, rule.max, &number)) {
    for (; number <= rule.max; ++number) field.values.Add(number);
  } else {
    return CronFault(rule, item,
                     "expected a day from 1 to 31, L for the last day, L-1 to L-30 for the days "
                     "before it, or one of these with W for the nearest working day");
  }
  return absl::OkStatus();
}

// "fri#2", "friL", or croniter's "L5".
absl::Status AddRelativeWeekday(absl::string_view item, ParsedCronField* out) {
  const CronFieldRule& rule = CronRuleOf(CronUnit::kWeekday);
  const size_t hash = item.find('#');
  absl::string_view day = item.substr(0, hash);
  int week = 0;
  if (hash == absl::string_view::npos) {
    if (!absl::ConsumeSuffix(&day, "l")) absl::ConsumePrefix(&day, "l");
  } else if (!ParseCronNumber(item.substr(hash + 1), &week) || week < 1 || week > 5) {
    return CronFault(rule, item, "# needs a number from 1 to 5; the last Friday is friL");
  }
  const absl::StatusOr<int> value = ParseCronValue(rule, day);
  if (!value.ok()) {
    return CronFault(rule, item,
                     "L and # need one weekday, as in friL for the month's last Friday or fri#2 "
                     "for its second");
  }
  if (week == 0) {
    out->field.last.Add(*value % kSecondSunday);
  } else {
    out->field.nth.Add(7 * (week - 1) + *value % kSecondSunday);
  }
  out->is_extended = true;
  out->has_disputed_number |= absl::ascii_isdigit(day[0]) && *value != 0;
  return absl::OkStatus();
}

absl::Status AddCronItem(CronUnit unit, absl::string_view item, ParsedCronField* out) {
  // No weekday's name has an L.
  const auto has_any = [item](const char* marks) {
    return item.find_first_of(marks) != absl::string_view::npos;
  };
  if (unit == CronUnit::kDay && has_any("lw")) return AddRelativeDay(item, out);
  if (unit == CronUnit::kWeekday && has_any("l#")) return AddRelativeWeekday(item, out);
  return AddCronRange(unit, item, out);
}

// REQUIRES: `text` has been parsed into `values`.
bool IsCronFieldStarred(CronUnit unit, absl::string_view text, CronSet values) {
  // Unlike "*", the day "1-31" makes crontab accept a match in either day field.
  if (unit == CronUnit::kDay || unit == CronUnit::kWeekday) return text[0] == '*' || text[0] == '?';
  if (unit != CronUnit::kMinute && unit != CronUnit::kHour) return false;
  const int period = CronPeriodOf(unit);
  const CronRange range = *ParseCronRange(unit, text.substr(0, text.find(',')));
  return (range.first == 0 && range.last == period - 1) || values.CountBelow(period) == period;
}

}  // namespace

int64_t CronSet::CountBelow(int value) const {
  return std::popcount(bits_ & ((uint64_t{1} << value) - 1));
}

int CronSet::From(int value, int end) const {
  return std::min(end, value + std::countr_zero(bits_ >> value));
}

absl::StatusOr<ParsedCronField> ParseCronField(CronUnit unit, absl::string_view text) {
  ParsedCronField parsed;
  for (const absl::string_view item : absl::StrSplit(text, ',')) {
    RETURN_IF_ERROR(AddCronItem(unit, item, &parsed));
  }
  parsed.field.starred = IsCronFieldStarred(unit, text, parsed.field.values);
  return parsed;
}

}  // namespace holdfast

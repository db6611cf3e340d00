#include "cli/flags/typed_time.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/time/civil_time.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/services/schedule/time_zones.h"

namespace holdfast {
namespace {

// Reads a lowercase time from left to right.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : rest_(text) {}

  bool done() const { return rest_.empty(); }
  bool Take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    return true;
  }
  void SkipSpaces() { rest_.remove_prefix(std::min(rest_.size(), rest_.find_first_not_of(" \t"))); }
  bool AtDigit() const { return !done() && rest_[0] >= '0' && rest_[0] <= '9'; }
  // False: there are fewer than `digits_min` digits.
  bool TakeNumber(int digits_min, int digits_max, int* number) {
    int digits = 0;
    for (*number = 0; digits < digits_max && AtDigit(); ++digits, rest_.remove_prefix(1)) {
      *number = (*number * 10) + (rest_[0] - '0');
    }
    return digits >= digits_min;
  }
  // The digits after a decimal point, if there is one, as a part of a second.
  absl::Duration TakeFraction() {
    absl::Duration fraction;
    if (!Take(".") && !Take(",")) return fraction;
    absl::Duration unit = absl::Milliseconds(100);
    for (int digit = 0; TakeNumber(1, 1, &digit); unit /= 10) fraction += unit * digit;
    return fraction;
  }

 private:
  std::string_view rest_;
};

absl::Status UnknownTimeForm() {
  return absl::InvalidArgumentError(
      "write a date with an optional time and offset, such as 2027-03-27, '2027-03-27 09:30' or "
      "2027-03-27T09:30:00+01:00, or Unix seconds");
}

absl::StatusOr<absl::Time> TimeOfUnixNumber(double seconds) {
  if (seconds >= 1e11) {
    return absl::InvalidArgumentError("it is too large for Unix seconds; is it in milliseconds?");
  }
  if (seconds > 0 && seconds < 1e8) {
    return absl::InvalidArgumentError(
        "as Unix seconds, it is before 1974; write a date with dashes, such as 2027-03-27");
  }
  return absl::UnixEpoch() + absl::Trunc(absl::Seconds(seconds), absl::Microseconds(1));
}

// Whether TZ names a file that the C library can read.
bool IsZoneFile(const std::string& zone) {
  const char* const folder = std::getenv("TZDIR");
  const std::string prefix = folder == nullptr || *folder == '\0' ? "/usr/share/zoneinfo" : folder;
  std::string magic(4, '\0');
  std::ifstream(zone.starts_with('/') ? zone : prefix + "/" + zone).read(magic.data(), 4);
  return magic == "TZif";
}

// Whether TZ begins like a POSIX rule: a name and an offset, such as "JST-9" or "<+03>-3".
bool IsZoneRule(std::string_view zone) {
  const size_t name_size =
      zone.starts_with('<')
          ? zone.find('>') + 1
          : static_cast<size_t>(std::ranges::find_if_not(zone, absl::ascii_isalpha) - zone.begin());
  TimeScanner offset(zone.substr(name_size));
  if (!offset.Take("+")) offset.Take("-");
  return name_size >= 3 && offset.AtDigit();
}

absl::Status SkippedLocalTime() {
  return absl::InvalidArgumentError(
      "the local clocks skip it when they go forward; give another time, or add an offset");
}

// Uses mktime, because Abseil takes a rule in TZ for UTC.
absl::StatusOr<absl::Time> TimeOfSystemClock(absl::CivilSecond civil) {
  std::optional<std::time_t> first;
  for (const int is_dst : {-1, 0, 1}) {
    std::tm fields = absl::ToTM(absl::FromCivil(civil, absl::UTCTimeZone()), absl::UTCTimeZone());
    fields.tm_isdst = is_dst;
    const std::time_t time = std::mktime(&fields);
    // mktime changes the fields of a time that the clocks never show.
    const absl::CivilSecond shown(fields.tm_year + 1900, fields.tm_mon + 1, fields.tm_mday,
                                  fields.tm_hour, fields.tm_min, fields.tm_sec);
    if (shown == civil) first = std::min(first.value_or(time), time);
  }
  if (first.has_value()) return absl::FromTimeT(*first);
  return SkippedLocalTime();
}

// The C library silently takes a zone that it cannot find for UTC, so it gets only those it knows.
absl::StatusOr<absl::Time> TimeOfLocalClock(absl::CivilSecond civil) {
  const char* const variable = std::getenv("TZ");
  std::string zone = variable == nullptr ? "" : variable;
  if (zone.starts_with(':')) zone.erase(0, 1);
  // A machine without /etc/localtime uses UTC.
  if (zone.empty() || zone == "/etc/localtime" || IsZoneFile(zone)) return TimeOfSystemClock(civil);
  if (const std::optional<NamedTimeZone> built_in = FindTimeZone(zone)) {
    const absl::TimeZone::TimeInfo time = built_in->rules.At(civil);
    if (time.kind == absl::TimeZone::TimeInfo::SKIPPED) return SkippedLocalTime();
    return time.pre;
  }
  if (IsZoneRule(zone)) return TimeOfSystemClock(civil);
  return absl::InvalidArgumentError("TZ names the unknown time zone '" + Printable(zone) +
                                    "'; set it to one such as Europe/Berlin, or add an offset");
}

absl::StatusOr<absl::Duration> TakeUtcOffset(TimeScanner* scanner) {
  if (scanner->Take("z") || scanner->Take("utc") || scanner->Take("gmt")) {
    if (scanner->done()) return absl::ZeroDuration();
  } else if (const bool behind = scanner->Take("-"); behind || scanner->Take("+")) {
    int hours = 0;
    int minutes = 0;
    const bool has_hours = scanner->TakeNumber(1, 2, &hours);
    const bool has_minutes = scanner->Take(":") || !scanner->done();
    if (has_hours && (!has_minutes || scanner->TakeNumber(2, 2, &minutes)) && scanner->done() &&
        hours < 24 && minutes < 60) {
      return (absl::Hours(hours) + absl::Minutes(minutes)) * (behind ? -1 : 1);
    }
  }
  return absl::InvalidArgumentError(
      "only Z or an offset such as +01:00 may follow the time, which uses the 24-hour clock");
}

absl::StatusOr<absl::Time> TimeOfDate(TimeScanner scanner) {
  int year = 0;
  int month = 0;
  int day = 0;
  if (!scanner.TakeNumber(4, 4, &year) || !scanner.Take("-") || !scanner.TakeNumber(1, 2, &month) ||
      !scanner.Take("-") || !scanner.TakeNumber(1, 2, &day) || scanner.AtDigit()) {
    return UnknownTimeForm();
  }
  const absl::CivilDay date(year, month, day);
  if (date.month() != month || date.day() != day) {
    return absl::InvalidArgumentError("there is no such date; the order is year, month, day");
  }
  int hour = 0;
  int minute = 0;
  int second = 0;
  absl::Duration fraction;
  scanner.SkipSpaces();
  if (scanner.Take("t") || scanner.AtDigit()) {
    if (!scanner.TakeNumber(1, 2, &hour) || !scanner.Take(":") ||
        !scanner.TakeNumber(2, 2, &minute)) {
      return UnknownTimeForm();
    }
    if (scanner.Take(":")) {
      if (!scanner.TakeNumber(2, 2, &second)) return UnknownTimeForm();
      fraction = scanner.TakeFraction();
    }
    // RFC 3339 allows a leap second.
    if (hour > 23 || minute > 59 || second > 60) {
      return absl::InvalidArgumentError("there is no such time of day");
    }
    scanner.SkipSpaces();
  }
  const absl::CivilSecond civil(year, month, day, hour, minute, second);
  if (scanner.done()) {
    ASSIGN_OR_RETURN(const absl::Time local, TimeOfLocalClock(civil));
    return local + fraction;
  }
  ASSIGN_OR_RETURN(const absl::Duration offset, TakeUtcOffset(&scanner));
  return absl::FromCivil(civil, absl::UTCTimeZone()) + fraction - offset;
}

}  // namespace

absl::StatusOr<absl::Time> ParseTypedTime(const std::string& text) {
  const std::string plain = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  if (plain == "now") return absl::Now();
  const std::string digits = plain.substr(plain.starts_with('@') ? 1 : 0);
  double seconds = 0;
  const bool is_number = digits.find_first_not_of("0123456789.") == std::string::npos &&
                         absl::SimpleAtod(digits, &seconds);
  absl::StatusOr<absl::Time> time =
      is_number ? TimeOfUnixNumber(seconds) : TimeOfDate(TimeScanner(plain));
  if (time.ok()) return time;
  return absl::InvalidArgumentError("'" + Printable(text) +
                                    "' is not a time: " + std::string(time.status().message()));
}

}  // namespace holdfast

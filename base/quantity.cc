#include "base/quantity.h"

#include <algorithm>
#include <limits>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace holdfast {
namespace {

struct Unit {
  absl::string_view name;
  uint64_t bytes;
};
constexpr uint64_t kThousand = 1000;
constexpr Unit kUnits[] = {{"", 1},
                           {"b", 1},
                           {"k", uint64_t{1} << 10},
                           {"ki", uint64_t{1} << 10},
                           {"kib", uint64_t{1} << 10},
                           {"kb", kThousand},
                           {"m", uint64_t{1} << 20},
                           {"mi", uint64_t{1} << 20},
                           {"mib", uint64_t{1} << 20},
                           {"mb", kThousand* kThousand},
                           {"g", uint64_t{1} << 30},
                           {"gi", uint64_t{1} << 30},
                           {"gib", uint64_t{1} << 30},
                           {"gb", kThousand* kThousand* kThousand},
                           {"t", uint64_t{1} << 40},
                           {"ti", uint64_t{1} << 40},
                           {"tib", uint64_t{1} << 40},
                           {"tb", kThousand* kThousand* kThousand* kThousand}};

bool IsHexadecimal(absl::string_view text) { return absl::StartsWithIgnoreCase(text, "0x"); }

// Whether C's rules, by which numbers were read before, make another number of it.
bool IsOctal(absl::string_view digits, uint64_t value) {
  return digits.size() > 1 && digits[0] == '0' && value >= 8 &&
         digits.find_first_of("89") == absl::string_view::npos;
}

absl::Status NoDuration(const std::string& text) {
  return absl::InvalidArgumentError(absl::StrCat(
      "'", text, "' is not a duration; examples: 5s, 250ms, 1h30m, 1d, or a number of seconds"));
}

}  // namespace

absl::StatusOr<uint64_t> ParseNumber(const std::string& text) {
  const absl::string_view digits = absl::StripAsciiWhitespace(text);
  uint64_t value = 0;
  const bool parsed = IsHexadecimal(digits) ? absl::SimpleHexAtoi(digits, &value)
                                            : absl::SimpleAtoi(digits, &value);
  if (!parsed) {
    return absl::InvalidArgumentError(absl::StrCat("'", text, "' is not a whole number"));
  }
  if (!IsHexadecimal(digits) && IsOctal(digits, value)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", text, "' has a leading zero, which could mean octal; write ", value, " instead"));
  }
  return value;
}

absl::StatusOr<uint64_t> ParseSize(const std::string& text) {
  const absl::string_view whole = absl::StripAsciiWhitespace(text);
  const size_t digits = IsHexadecimal(whole)
                            ? whole.size()
                            : std::min(whole.find_first_not_of("0123456789"), whole.size());
  const std::string name =
      absl::AsciiStrToLower(absl::StripLeadingAsciiWhitespace(whole.substr(digits)));
  const Unit* const unit = std::find_if(std::begin(kUnits), std::end(kUnits),
                                        [&name](const Unit& known) { return known.name == name; });
  if (digits == 0 || unit == std::end(kUnits)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", text, "' is not a size; examples: 64MiB, 500KB, or a whole number of bytes"));
  }
  const absl::StatusOr<uint64_t> number = ParseNumber(std::string(whole.substr(0, digits)));
  if (!number.ok()) return number;
  if (*number > std::numeric_limits<uint64_t>::max() / unit->bytes) {
    return absl::InvalidArgumentError(absl::StrCat("'", text, "' is too large"));
  }
  return *number * unit->bytes;
}

std::string SizeText(uint64_t bytes) {
  constexpr absl::string_view kNames[] = {"", "KiB", "MiB", "GiB", "TiB"};
  size_t unit = 0;
  while (bytes != 0 && bytes % 1024 == 0 && unit + 1 < std::size(kNames)) {
    bytes /= 1024;
    ++unit;
  }
  return absl::StrCat(bytes, kNames[unit]);
}

absl::StatusOr<absl::Duration> ParseDuration(const std::string& text) {
  absl::Duration duration;
  double number = 0;
  // Abseil knows no days: they come first, and the rest is its own.
  const size_t day = text.find('d');
  if (absl::SimpleAtod(text, &number)) {
    duration = absl::Seconds(number);
  } else if (day == std::string::npos) {
    if (!absl::ParseDuration(text, &duration)) return NoDuration(text);
  } else {
    const std::string rest = text.substr(day + 1);
    const bool has_sign = absl::StartsWith(rest, "-") || absl::StartsWith(rest, "+");
    if (!absl::SimpleAtod(text.substr(0, day), &number) || has_sign ||
        (!rest.empty() && !absl::ParseDuration(rest, &duration))) {
      return NoDuration(text);
    }
    duration += absl::Hours(24) * number;
  }
  if (duration < absl::ZeroDuration() || duration == absl::InfiniteDuration()) {
    return absl::InvalidArgumentError(
        absl::StrCat("duration '", text, "' is negative or infinite"));
  }
  return duration;
}

}  // namespace holdfast

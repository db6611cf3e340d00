// The two ways to write that there is no limit. Many people expect 0 to stop everything, so it
// meets the guard zero_is_unlimited.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_FLAGS_LIMIT_WORDS_H_
#define HOLDFAST_CLI_FLAGS_LIMIT_WORDS_H_

#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/quantity.h"

namespace holdfast {

inline bool IsUnlimitedWord(const std::string& text) {
  return absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(text), "unlimited");
}

inline bool IsZeroLimit(const std::string& text) { return ParseNumber(text).value_or(1) == 0; }

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_LIMIT_WORDS_H_

// Any bytes as an error message, a bound and a page token: nothing crashes, and the pattern of
// valid text is valid text on one line.

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/escaping.h"
#include "base/check.h"
#include "base/utf8.h"
#include "server/api/message_filter.h"
#include "server/services/manage/failure_groups.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  const std::string pattern = holdfast::ErrorPattern(bytes);
  CHECK_LE(pattern.size(), size + 16);  // " ... " and a label may precede a late code
  CHECK(pattern.find_first_of("\r\n") == std::string::npos);
  // Only short numbers can be status codes.
  size_t digits = 0;
  for (const char c : pattern) {
    digits = c >= '0' && c <= '9' ? digits + 1 : 0;
    CHECK_LE(digits, size_t{10});
  }
  CHECK(!holdfast::IsUtf8(bytes) || holdfast::IsUtf8(pattern));

  const std::string token = absl::WebSafeBase64Escape(bytes);
  if (const auto cursors = holdfast::ParseFailureCursors(token)) {
    for (const auto& cursor : *cursors) CHECK(holdfast::IsValidQueueName(cursor.queue));
  }
  holdfast::v1::JobFilter filter;
  filter.set_bound(token);
  holdfast::JobMatcher matcher;
  if (holdfast::JobMatcher::Parse(filter, "q", &matcher) == nullptr) {
    CHECK(matcher.bound().has_value() == (size > 0));
  }
  return 0;
}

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
  CHECK_LE(pattern.size(), size);
  CHECK(pattern.find_first_of("0123456789\n") == std::string::npos);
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

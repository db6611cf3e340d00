// A subscriber's header that passes the rules cannot end its line.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "server/services/push/http/push_header_rules.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const size_t colon = std::min(text.find(':'), text.size());
  if (!holdfast::CheckSubscriberHeader(text.substr(0, colon), text.substr(colon)).ok()) return 0;
  CHECK(text.find_first_of(std::string_view("\r\n\0", 3)) == std::string_view::npos);
  return 0;
}

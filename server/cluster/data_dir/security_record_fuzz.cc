// Any bytes are rejected, or give a record that survives encoding.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "server/cluster/data_dir/security_record.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto record =
      holdfast::DecodeSecurityRecord(std::string_view(reinterpret_cast<const char*>(data), size));
  if (!record.has_value()) return 0;
  CHECK(holdfast::DecodeSecurityRecord(holdfast::EncodeSecurityRecord(*record)) == record);
  return 0;
}

// Any bytes, as a notice of ailments: an error, or what survives another round trip.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "server/cluster/ailments/ailment_notices.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto ailments = holdfast::DecodeAilments(bytes)) {
    CHECK(holdfast::DecodeAilments(holdfast::EncodeAilments(*ailments)) == ailments);
  }
  return 0;
}

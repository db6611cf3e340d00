// Any bytes, as push settings and as statuses: an error, or a value that survives its encoding.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "queue/model/push.h"
#include "server/engine/codec/push_codec.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto settings = holdfast::DecodePushSettings(bytes); settings.ok()) {
    const auto again = holdfast::DecodePushSettings(holdfast::EncodePushSettings(*settings));
    CHECK(again.ok() && *again == *settings);
  }
  if (const auto statuses = holdfast::DecodePushStatuses(bytes); statuses.ok()) {
    const std::string encoded = holdfast::EncodePushStatuses(*statuses);
    CHECK_LE(encoded.size(), holdfast::kPushStatusesBytesMax);
    const auto again = holdfast::DecodePushStatuses(encoded);
    CHECK(again.ok() && *again == *statuses);
  }
  return 0;
}

// Any bytes, as a ping and as both messages about tables: refused, or the same after a round trip.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "server/cluster/moves/ping_codec.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr uint32_t kShards = 16;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto ping = holdfast::DecodePing(bytes, kShards)) {
    CHECK(holdfast::DecodePing(holdfast::EncodePing(*ping), kShards) == ping);
    for (const holdfast::LedShard& led : ping->leads) CHECK(led.shard.value() < kShards);
  }
  if (const auto request = holdfast::DecodeTablesRequest(bytes)) {
    CHECK(holdfast::DecodeTablesRequest(holdfast::EncodeTablesRequest(*request)) == request);
  }
  if (const auto reply = holdfast::DecodeTablesReply(bytes)) {
    const std::string again = holdfast::EncodeTablesReply(*reply);
    CHECK(holdfast::DecodeTablesReply(again) == reply);
  }
  return 0;
}

// Any bytes, as each thing that takes a detour: an error, or what survives another round trip.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "server/cluster/detours/detour_codec.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const holdfast::ShardId shard(1);
  if (const auto reply = holdfast::DecodeDetourReply(bytes)) {
    CHECK(holdfast::DecodeDetourReply(holdfast::EncodeDetourReply(*reply)) == reply);
  }
  if (const auto request = holdfast::DecodeDetourRequest(bytes)) {
    CHECK(holdfast::DecodeDetourRequest(holdfast::EncodeDetourRequest(*request)) == request);
    bytes = request->bytes;
  }
  if (const auto part = holdfast::DecodeRelayedPart(shard, bytes)) {
    CHECK(holdfast::DecodeRelayedPart(shard, holdfast::EncodeRelayedPart(*part)).has_value());
  }
  if (const auto messages = holdfast::DecodeRelayedMessages(shard, bytes)) {
    std::string again;
    for (const auto& envelope : *messages) holdfast::AppendRelayedMessage(envelope, &again);
    const auto decoded = holdfast::DecodeRelayedMessages(shard, again);
    CHECK(decoded.has_value() && decoded->size() == messages->size());
  }
  return 0;
}

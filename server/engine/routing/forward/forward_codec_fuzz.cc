// Any bytes, as a request (first byte even) or a reply: an error, or what encodes to a fixed point.
// Their own first byte tells commands, watches and notices apart.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/routing/forward/forward_codec.h"
#include "server/engine/routing/forward/watch_codec.h"

namespace holdfast {
namespace {

void TryRequest(std::string_view bytes) {
  const absl::StatusOr<ForwardRequest> request = DecodeForwardRequest(bytes);
  if (!request.ok() || !DecodeCommand(request->command).ok()) return;
  const std::string once =
      EncodeForwardRequest(request->repeated, request->command, {}, request->link, request->asker);
  // A link's numbers may have been written with more bytes than they need.
  // The encoder always sets flag 2.
  if (request->link.chain == 0 && request->asker == NodeId() && (bytes[1] & 2) != 0) {
    CHECK(once == bytes);
  }
  const absl::StatusOr<ForwardRequest> second = DecodeForwardRequest(once);
  CHECK(second.ok());
  CHECK(EncodeForwardRequest(second->repeated, second->command, {}, second->link, second->asker) ==
        once);
}

void TryReply(std::string_view bytes) {
  ShardFacts facts;
  const auto decode = [&facts](std::string_view from) {
    return DecodeForwardReply(std::make_shared<const std::string>(from), &facts);
  };
  const absl::StatusOr<ExecuteResult> first = decode(bytes);
  if (!first.ok()) return;
  const std::string once = EncodeForwardReply(*first, facts);
  const absl::StatusOr<ExecuteResult> second = decode(once);
  CHECK(second.ok());
  CHECK(EncodeForwardReply(*second, facts) == once);
}

template <class Decode, class Encode>
void TryMessage(std::string_view bytes, Decode decode, Encode encode) {
  const auto first = decode(bytes);
  if (!first.ok()) return;
  const std::string once = encode(*first);
  const auto second = decode(once);
  CHECK(second.ok());
  CHECK(encode(*second) == once);
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  if (data[0] % 2 == 0) {
    holdfast::TryRequest(bytes);
    holdfast::TryMessage(bytes, holdfast::DecodeWatchRequest, holdfast::EncodeWatchRequest);
    holdfast::TryMessage(bytes, holdfast::DecodeLeaseNotice, holdfast::EncodeLeaseNotice);
  } else {
    holdfast::TryReply(bytes);
    holdfast::TryMessage(bytes, holdfast::DecodeWatchReply, holdfast::EncodeWatchReply);
  }
  return 0;
}

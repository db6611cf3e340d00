// Any bytes, as a request and as each kind of reply: an error, or what encodes to a fixed point.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/check.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/read_codec.h"

namespace holdfast {
namespace {

template <class Decode, class Encode>
void TryReadBytes(const std::string& bytes, Decode decode, Encode encode) {
  const auto first = decode(bytes);
  if (!first.ok()) return;
  const std::string once = encode(*first);
  const auto second = decode(once);
  CHECK(second.ok());
  CHECK(encode(*second) == once);
}

void TryQueryReply(const std::string& bytes, const Query& query) {
  const auto decode = [&query](const std::string& from) -> absl::StatusOr<QueryResult> {
    QueryResult result = DecodeQueryReply(query, std::make_shared<const std::string>(from));
    if (!result.status.ok()) return result.status;
    return result;
  };
  TryReadBytes(bytes, decode,
               [&query](const QueryResult& result) { return EncodeQueryReply(query, result); });
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  holdfast::TryReadBytes(bytes, holdfast::DecodeReadRequest, holdfast::EncodeReadRequest);
  holdfast::TryReadBytes(bytes, holdfast::DecodeProspectReply, holdfast::EncodeProspectReply);
  holdfast::TryReadBytes(bytes, holdfast::DecodeWaitReply, holdfast::EncodeWaitReply);
  holdfast::TryQueryReply(bytes, holdfast::JobQuery());
  holdfast::TryQueryReply(bytes, holdfast::QueueListQuery());
  holdfast::TryQueryReply(bytes, holdfast::StepListQuery());
  return 0;
}

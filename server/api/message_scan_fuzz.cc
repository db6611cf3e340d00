// Any bytes as several requests: the scan accepts what protobuf accepts, and its estimate covers
// the memory that protobuf uses, even if it fails halfway.

#include <google/protobuf/message.h>
#include <google/protobuf/stubs/logging.h>

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "rpc/message_scan.h"

namespace holdfast::rpc {
namespace {

template <class Request>
void CheckScanOf(std::string_view encoded) {
  constexpr size_t kFewItems = 8;
  constexpr size_t kSlackBytes = 1024;
  const google::protobuf::Descriptor& type = *Request::descriptor();
  const MessageScan scan = ScanMessage(type, encoded, SIZE_MAX);
  Request request;
  const bool parsed = request.ParseFromArray(encoded.data(), static_cast<int>(encoded.size()));
  if (scan.verdict == MessageScan::Verdict::kMalformed) {
    CHECK(!parsed);
  } else {
    CHECK_LE(request.SpaceUsedLong(), scan.item_bytes + 2 * encoded.size() + kSlackBytes);
  }
  const bool too_many =
      ScanMessage(type, encoded, kFewItems).verdict == MessageScan::Verdict::kTooManyItems;
  CHECK_EQ(too_many, scan.items > kFewItems);
  for (const ItemStep& step : FindExcessItem(type, encoded, kFewItems)) {
    CHECK(too_many);
    CHECK_LT(step.index, step.count);
  }
}

}  // namespace
}  // namespace holdfast::rpc

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const google::protobuf::LogSilencer silence;  // about strings that are not UTF-8
  const std::string_view encoded(reinterpret_cast<const char*>(data), size);
  holdfast::rpc::CheckScanOf<holdfast::v1::EnqueueRequest>(encoded);
  holdfast::rpc::CheckScanOf<holdfast::v1::WorkRequest>(encoded);
  holdfast::rpc::CheckScanOf<holdfast::v1::DeleteJobsRequest>(encoded);
  holdfast::rpc::CheckScanOf<holdfast::v1::UpdateQueueRequest>(encoded);
  return 0;
}

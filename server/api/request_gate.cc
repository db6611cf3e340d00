#include "server/api/request_gate.h"

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message.h>

#include <memory>

#include "absl/strings/str_cat.h"
#include "rpc/message_scan.h"
#include "server/api/message_fault.h"
#include "server/api/message_items.h"

namespace holdfast {

Violation RequestGate::Parse(const rpc::Received& message, rpc::Message* out) const {
  bool fits = message.size <= message_bytes_max_;
  // Each item takes at least one byte, so a shorter message needs no scan.
  if (fits && message.size > rpc::kMessageItemsMax) {
    fits = rpc::ScanMessage(*out->GetDescriptor(), message.bytes).verdict ==
           rpc::MessageScan::Verdict::kFits;
  }
  if (fits && out->ParseFromArray(message.bytes.data(), static_cast<int>(message.bytes.size()))) {
    return nullptr;
  }
  return std::make_unique<FieldError>(Explain(*out, message));
}

FieldError RequestGate::Explain(const rpc::Message& type, const rpc::Received& message) const {
  if (message.size > message_bytes_max_) {
    return {kWholeMessage, absl::StrCat(message.is_size_exact ? "has " : "has at least ",
                                        message.size, " bytes, more than ", message_bytes_max_,
                                        " (NodeInfo.message_bytes_max)")};
  }
  if (const Violation violation =
          CheckMessageItems(*type.GetDescriptor(), message.bytes, rpc::kMessageItemsMax)) {
    return *violation;
  }
  google::protobuf::io::ArrayInputStream bytes(message.bytes.data(),
                                               static_cast<int>(message.bytes.size()));
  return FindFault(*type.GetDescriptor(), &bytes);
}

}  // namespace holdfast

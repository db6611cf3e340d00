#include "server/api/request_gate.h"

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message.h>

#include <memory>

#include "absl/strings/str_cat.h"
#include "server/api/message_fault.h"

namespace holdfast {

Violation RequestGate::Parse(const rpc::Received& message, rpc::Message* out) const {
  if (message.size <= message_bytes_max_ &&
      out->ParseFromArray(message.bytes.data(), static_cast<int>(message.bytes.size()))) {
    return nullptr;
  }
  return std::make_unique<FieldError>(Explain(*out, message));
}

FieldError RequestGate::Explain(const rpc::Message& type, const rpc::Received& message) const {
  if (message.size > message_bytes_max_) {
    return {kWholeMessage, absl::StrCat("has ", message.size, " bytes, more than ",
                                        message_bytes_max_, " (NodeInfo.message_bytes_max)")};
  }
  google::protobuf::io::ArrayInputStream bytes(message.bytes.data(),
                                               static_cast<int>(message.bytes.size()));
  return FindFault(*type.GetDescriptor(), &bytes);
}

}  // namespace holdfast

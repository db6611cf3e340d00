#include "rpc/method_table.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/message.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "rpc/inflate.h"
#include "rpc/message_scan.h"

namespace holdfast::rpc {
namespace {

// Parsed, a message of this size takes about as much memory as its call.
constexpr size_t kUnscannedBytesMax = 128;
// The estimate errs on the high side. Without this cap, even an idle node could answer a request
// with "overloaded", and its client would retry forever.
constexpr size_t kHeldItemBytesMax = 72 << 20;
constexpr size_t kRequestBudgetBytes = 128 << 20;

// Parses the whole fields in the head of an oversized message. False: there are none, or the head
// does not end inside the field `number`.
bool ParseFieldsBefore(int number, std::string_view head, Message* out) {
  using google::protobuf::internal::WireFormatLite;
  google::protobuf::io::CodedInputStream input(
      reinterpret_cast<const uint8_t*>(head.data()),
      static_cast<int>(std::min(head.size(), kOversizedHeadBytes)));
  int whole_bytes = 0;
  uint32_t tag = 0;
  while ((tag = input.ReadTag()) != 0 && WireFormatLite::SkipField(&input, tag)) {
    whole_bytes = input.CurrentPosition();
  }
  return tag == WireFormatLite::MakeTag(number, WireFormatLite::WIRETYPE_LENGTH_DELIMITED) &&
         whole_bytes > 0 && out->ParseFromArray(head.data(), whole_bytes);
}

}  // namespace

MethodTable::MethodTable(Options options)
    : options_(std::move(options)),
      budget_(std::max(kRequestBudgetBytes, 3 * options_.message_bytes_max)) {}

void MethodTable::Add(const Service* service) {
  services_.push_back(service);
  for (const Method& method : service->methods()) {
    const bool is_new = methods_.emplace(method.path, &method).second;
    CHECK(is_new);
  }
}

const Method* MethodTable::Find(std::string_view path) const {
  const auto it = methods_.find(path);
  return it == methods_.end() ? nullptr : it->second;
}

grpc::Status MethodTable::Check(const Method* method, const Connection& connection) const {
  if (method == nullptr) return options_.unknown_method;
  if (method->audience == Audience::kClients && connection.beyond_limit)
    return options_.beyond_limit;
  if (method->audience == Audience::kNodes && !connection.may_be_node) {
    return {grpc::StatusCode::PERMISSION_DENIED,
            "This method requires a node certificate of this cluster."};
  }
  return {};
}

size_t MethodTable::MessageBytesMax(const Method& method) const {
  // A probe's request holds one name, and anyone may send it.
  return method.audience == Audience::kProbes ? 1024 : options_.message_bytes_max;
}

grpc::Status MethodTable::Parse(const Method& method, const Received& message, Message* out,
                                const std::function<bool(size_t)>& hold) const {
  bool fits = message.size <= MessageBytesMax(method);
  if (!fits && method.droppable_field != 0 &&
      ParseFieldsBefore(method.droppable_field, message.bytes, out)) {
    return {};
  }
  if (fits && message.size > kUnscannedBytesMax) {
    const MessageScan scan = ScanMessage(*out->GetDescriptor(), message.bytes);
    fits = scan.verdict == MessageScan::Verdict::kFits;
    const size_t bytes = std::min(scan.item_bytes, kHeldItemBytesMax);
    if (fits && hold != nullptr && !hold(bytes)) return options_.overloaded;
  }
  if (fits && out->ParseFromArray(message.bytes.data(), static_cast<int>(message.bytes.size()))) {
    return {};
  }
  if (options_.explain_unreadable && method.audience != Audience::kProbes) {
    return options_.explain_unreadable(*out, message);
  }
  return {grpc::StatusCode::INVALID_ARGUMENT, "The request is malformed, or has more than " +
                                                  std::to_string(MessageBytesMax(method)) +
                                                  " bytes."};
}

}  // namespace holdfast::rpc

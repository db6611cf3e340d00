// Parses a client's message. If it is too large, has too many items or is malformed, the violation
// names the field and says what is wrong with it. The first two are found before it is parsed.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_API_REQUEST_GATE_H_
#define HOLDFAST_SERVER_API_REQUEST_GATE_H_

#include <cstddef>

#include "rpc/call.h"
#include "server/api/failure.h"

namespace holdfast {

class RequestGate {
 public:
  explicit RequestGate(size_t message_bytes_max) : message_bytes_max_(message_bytes_max) {}

  Violation Parse(const rpc::Received& message, rpc::Message* out) const;
  // REQUIRES: the message is too large, has too many items, or cannot be parsed as `type`.
  FieldError Explain(const rpc::Message& type, const rpc::Received& message) const;

  size_t message_bytes_max() const { return message_bytes_max_; }

 private:
  const size_t message_bytes_max_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_REQUEST_GATE_H_

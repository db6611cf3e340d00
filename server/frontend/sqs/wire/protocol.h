// The two encodings of SQS's API.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_WIRE_PROTOCOL_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_WIRE_PROTOCOL_H_

#include <cstdint>

namespace holdfast::sqs {

enum class Protocol : uint8_t {
  kJson,   // AWS JSON 1.0
  kQuery,  // a form in the request, and XML in the response
};

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_WIRE_PROTOCOL_H_

// What the JSON API does differently from gRPC, because its callers expect that of HTTP: they send
// the header Idempotency-Key, and they check only the status.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_HTTP_HABITS_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_HTTP_HABITS_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <grpcpp/support/status.h>

#include <string>
#include <string_view>

#include "server/api/failure.h"

namespace holdfast {

// Makes `key` the request_id of an encoded request, if its type has that field. It is a violation
// if the request has another id.
Violation UseIdempotencyKey(const google::protobuf::Descriptor& type, std::string_view key,
                            std::string* encoded);

// The first item's error if the response has `results` and all of them have failed. Otherwise OK.
// The error's message also has the response's warnings.
grpc::Status StatusOfItems(const google::protobuf::Message& response);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_HTTP_HABITS_H_

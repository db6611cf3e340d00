// Writes a message of the API as JSON, straight from its fields.
//
// With BodyFormat::kBase64, the text is byte for byte what protobuf's printer gives with
// always_print_primitive_fields and preserve_proto_field_names, which released clients know.
//
// That printer is too slow to replace this file. With protobuf 3.21 and cached types, it takes
// 250 us for the three responses of a job (Enqueue, Reserve and Delete), and this code takes 9 us.
// In tests/bench/http's load, the node spends 230 to 280 us of CPU on the whole job, so the rate
// would fall by about half. A page of 100 jobs takes 6.1 ms instead of 0.9 ms. Method: the thread's
// CPU time for a node's real responses, in a standalone program at -O2, best of five rounds.
//
// Thread-safety: a thread-safe function.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_JSON_RESPONSE_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_JSON_RESPONSE_H_

#include <google/protobuf/message.h>

#include <string>

#include "absl/status/status.h"
#include "server/frontend/json/body_format.h"

namespace holdfast {

// `format` applies to the bodies of jobs and the values of their results.
// Errors: INTERNAL for a value that has no JSON form, such as a time after the year 9999. `out` is
// then of no use.
absl::Status AppendJsonResponse(const google::protobuf::Message& message, BodyFormat format,
                                std::string* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_JSON_RESPONSE_H_

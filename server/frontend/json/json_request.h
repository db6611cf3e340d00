// Turns the JSON of a request into the encoded message, guided by the message's descriptor.
//
// It is stricter than protobuf's reader, which takes malformed JSON and guesses its meaning. It
// refuses unknown and repeated fields, and any value of the wrong shape. A job's body may also be
// given as `text` or as `json` (docs/http.md).
//
// Bounds: it writes the wire format directly and stops at the first error, so it needs memory only
// for its output. A list or map has at most kJsonItemsMax items.
// Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_JSON_REQUEST_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_JSON_REQUEST_H_

#include <google/protobuf/descriptor.h>

#include <string>
#include <string_view>

#include "server/api/failure.h"

namespace holdfast {

// Appends the message to `out`. A violation is short and valid UTF-8; `out` is then of no use.
Violation EncodeJsonRequest(const google::protobuf::Descriptor& type, std::string_view json,
                            std::string* out);

// The field with this name in snake case or camel case. nullptr: there is none.
const google::protobuf::FieldDescriptor* FindJsonField(const google::protobuf::Descriptor& type,
                                                       std::string_view name);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_JSON_REQUEST_H_

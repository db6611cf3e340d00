// Reads requests of any type through protobuf's reflection.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_AUTH_REQUEST_FIELDS_H_
#define HOLDFAST_SERVER_AUTH_REQUEST_FIELDS_H_

#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "rpc/call.h"

namespace holdfast::auth {

using QueueNames = absl::InlinedVector<std::string_view, 4>;

// The names in the field at `path` (Rule::queue_field), except empty ones. They point into the
// request. REQUIRES: the path is empty or leads to a string field.
QueueNames QueuesIn(const rpc::Message& request, std::string_view path);

// The request on one line, for the audit log, without job bodies and attributes.
std::string ArgumentsOf(const rpc::Message& request);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_REQUEST_FIELDS_H_

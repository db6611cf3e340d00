// Reads what permissions and the audit log need from a request of any type.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_AUTH_REQUEST_FIELDS_H_
#define HOLDFAST_SERVER_AUTH_REQUEST_FIELDS_H_

#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "proto/holdfast/v1/job.pb.h"
#include "rpc/call.h"

namespace holdfast::auth {

using QueueNames = absl::InlinedVector<std::string_view, 4>;

// The names in the field at `path` (Rule::queue_field), except empty ones. They point into the
// request. REQUIRES: the path is empty or leads to a string field.
QueueNames QueuesIn(const rpc::Message& request, std::string_view path);

// The queues of the follow-ups that an enqueue gives its batch, except empty names. They point into
// the request. None for other requests.
QueueNames BatchTargetsIn(const rpc::Message& request);

// The dedup key by which the request names its job. nullptr: it has none.
const holdfast::v1::JobKey* JobKeyIn(const rpc::Message& request);

// Whether the request's field `show_secrets` is true.
bool AsksForSecrets(const rpc::Message& request);

// The request on one line, for the audit log, without job bodies, attributes and secrets. Of a
// subscriber it has the queue, or the scheme and the host.
std::string ArgumentsOf(const rpc::Message& request);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_REQUEST_FIELDS_H_

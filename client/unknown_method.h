// Distinguishes an old node that lacks a method from a proxy that has no route. Both respond with a
// bare UNIMPLEMENTED.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLIENT_UNKNOWN_METHOD_H_
#define HOLDFAST_CLIENT_UNKNOWN_METHOD_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "base/monotonic_time.h"
#include "client/nodes.h"

namespace holdfast {

// Whether every release has the method with this request, such as "holdfast.v1.PeekRequest".
bool EveryReleaseTakes(const std::string& request_type);

// If `first` MayBeUnknownMethod and the node proves to be Holdfast, returns the result of `repeat`,
// or UNIMPLEMENTED if that fails in the same way. Otherwise returns `first`.
absl::Status ConfirmUnknownMethod(const Node& node, const absl::Status& first,
                                  MonotonicTime deadline, absl::FunctionRef<absl::Status()> repeat);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_UNKNOWN_METHOD_H_

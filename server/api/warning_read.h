// A query whose only purpose is a warning, so it must neither fail nor block its call.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_API_WARNING_READ_H_
#define HOLDFAST_SERVER_API_WARNING_READ_H_

#include "absl/time/time.h"
#include "rpc/call.h"
#include "server/engine/engine.h"

namespace holdfast {

inline constexpr absl::Duration kWarningReadTimeout = absl::Seconds(1);

// Calls `done` once, on any thread. After an error or the timeout, the result has only a status.
// REQUIRES: this runs on the call's loop, or the call stays open until `done`.
void AskForWarning(Engine* engine, const rpc::Call* call, Query query, QueryDone done,
                   absl::Duration timeout = kWarningReadTimeout);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_WARNING_READ_H_

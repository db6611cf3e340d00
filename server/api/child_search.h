// Waits for a child that its parent has called, but that has not reached its queue yet.
//
// Bounds: kChildSearchMicrosMax, ten lookups, and one pass over the parent's steps.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_CHILD_SEARCH_H_
#define HOLDFAST_SERVER_API_CHILD_SEARCH_H_

#include <cstdint>
#include <functional>

#include "base/executor.h"
#include "proto/holdfast/v1/job.pb.h"
#include "server/engine/engine.h"

namespace holdfast {

inline constexpr int64_t kChildSearchMicrosMax = 5'000'000;

// What the parent's steps say about the call.
enum class ChildCall : uint8_t { kUnknown, kOpen, kEnded };

struct SoughtChild {
  // By parent and step. After N restarts of the parent, the search also tries the step "NAME@N".
  v1::JobKey key;
  ChildCall call = ChildCall::kUnknown;
};

// Calls `done` on the loop once the child is in its queue, or waiting cannot help. It reports no
// errors, because the caller's next lookup meets them again. REQUIRES: `child` lives until then.
void AwaitChild(Engine* engine, Executor* loop, SoughtChild* child, std::function<void()> done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_CHILD_SEARCH_H_

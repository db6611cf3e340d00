// The delays that a topic's subscribing queues give to new jobs (SQS's DelaySeconds).
//
// Those queues may be in other shards, so their options are read before jobs are copied, at most
// once a second. A shard that does not respond holds the topic up only once. Its queues keep their
// last known delay.
//
// Bounds: one read in flight for each subscribing queue.
// Thread-safety: loop-bound with its shard.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_COPY_DELAYS_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_COPY_DELAYS_H_

#include <cstdint>
#include <functional>

#include "base/executor.h"
#include "server/engine/engine.h"
#include "server/services/push/push_route.h"

namespace holdfast {

struct CopyDelayParts {
  Executor* loop = nullptr;
  Engine* engine = nullptr;
  std::function<void()> on_read = {};  // on the loop, possibly after the caller has gone
};

// Starts the reads that are due, which update PushLine::copy_delay. Returns the monotonic time
// until which copies should wait for one of them, or 0 if they need not.
int64_t RefreshCopyDelays(const PushRoute& route, const CopyDelayParts& parts);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_COPY_DELAYS_H_

// The answer to a command that was split over several shards, put together from theirs.
//
// Thread-safety: thread-safe. Ownership: shared by the callbacks of its parts.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_ROUTER_GATHERING_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_ROUTER_GATHERING_H_

#include <cstddef>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/engine/engine.h"

namespace holdfast {

class Gathering {
 public:
  // `items`: of the whole command; 0 if it has none. REQUIRES: parts > 0.
  Gathering(size_t parts, size_t items, ExecuteDone done);

  // One part's answer; after the last one `done` is called. `places`: where its items stand in the
  // whole command.
  //
  // If any part fails, the whole does: with UNKNOWN if another part was done or may have been. The
  // answer counts as replayed if that of any part is.
  void Add(const std::vector<size_t>& places, const ExecuteResult& part)
      ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  void AddStatus(const ExecuteResult& part) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AddItems(const std::vector<size_t>& places, const ExecuteResult& part)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  absl::Mutex mutex_;
  size_t left_ ABSL_GUARDED_BY(mutex_);
  bool some_done_ ABSL_GUARDED_BY(mutex_) = false;
  ExecuteResult result_ ABSL_GUARDED_BY(mutex_);
  ExecuteDone done_;  // used by the last part only
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_ROUTER_GATHERING_H_

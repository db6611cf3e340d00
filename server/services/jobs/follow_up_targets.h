// The options of the queues that follow-ups go to. Such a queue may be in another shard, so the
// shard that completes the job cannot read them.
//
// They come from this node's replica if it has one, and are kept for two seconds. A target that is
// in use is read again in the background, so only its first completion waits.
//
// Bounds: 10,000 targets. Further ones are read for each completion.
// Thread-safety: thread-safe. Ownership: shared with its callbacks. The engine outlives its calls.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_FOLLOW_UP_TARGETS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_FOLLOW_UP_TARGETS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/string_hash.h"
#include "base/types.h"
#include "rpc/call.h"
#include "server/engine/engine.h"

namespace holdfast {

class FollowUpTargets : public std::enable_shared_from_this<FollowUpTargets> {
 public:
  struct Target {
    LogDuration ttl = {};
    bool is_ordered = false;
    bool is_known = false;  // false: the queue could not be read
  };

  explicit FollowUpTargets(Engine* engine) : engine_(engine) {}

  // nullopt: the target must be read first. REQUIRES for both: this runs on the call's loop.
  std::optional<Target> Find(const rpc::Call* call, std::string_view queue);
  // Calls `done` within about a second, on any thread.
  void Read(const rpc::Call* call, const std::string& queue, std::function<void(Target)> done);

  // Call this after a change of the queue's options.
  void Forget(std::string_view queue);

 private:
  struct Entry {
    Target target;
    int64_t read_micros = 0;  // by the monotonic clock
    bool is_being_read = false;
  };

  // Returns what is known now. A failed read keeps the earlier options.
  Target Keep(const std::string& queue, const QueryResult& found, int64_t now_micros);

  Engine* const engine_;

  absl::Mutex mutex_;
  absl::flat_hash_map<std::string, Entry, StringHash, StringEqual> entries_ ABSL_GUARDED_BY(mutex_);
  int64_t next_sweep_micros_ ABSL_GUARDED_BY(mutex_) = INT64_MIN;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_FOLLOW_UP_TARGETS_H_

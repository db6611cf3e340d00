// Makes the subscribers at one web server take turns while that server is slow and may be serial.
//
// Each subscriber's pace allows it at least one request. With jobs of 6 s and a timeout of 10 s,
// two such requests are too many for a serial server. So a request waits if the other subscribers'
// requests would keep it in the backlog for too long. Nothing waits at a server that has let one
// response overtake another, and a request that hangs delays the others by less than their timeout.
//
// Thread-safety: thread-safe, because a node's shards share it. Times are monotonic microseconds.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_SERVER_TURNS_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_SERVER_TURNS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"

namespace holdfast {

class SharedServer {
 public:
  struct Asker {
    const void* id = nullptr;  // the same for all requests of one subscriber
    uint32_t in_flight = 0;    // its own requests
    int64_t timeout = 0;
    int64_t latency = 0;       // of its last response; 0: unknown
    bool never_waits = false;  // its requests still count for the others
  };

  // True: the request counts as begun. False: ask again soon, or lose the place in line.
  bool TryBegin(const Asker& asker, int64_t now);
  // `is_served`: the response shows how long a job takes.
  void End(int64_t began, bool is_served, int64_t now);

 private:
  struct Waiter {
    const void* id = nullptr;
    int64_t asked = 0;  // the last time
    int64_t timeout = 0;
    // When a subscriber with a longer timeout first passed it at the head of the line.
    int64_t passed = INT64_MAX;
  };

  bool HasRoom(const Asker& asker, size_t waiters_ahead, int64_t now) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  absl::Mutex mutex_;
  uint32_t in_flight_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);  // oldest first
  // The recent mean time between two responses while it was busy. 0: unknown.
  int64_t step_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t progress_ ABSL_GUARDED_BY(mutex_) = 0;  // when a request ended, or it became busy
  int64_t last_begin_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t newest_served_ ABSL_GUARDED_BY(mutex_) = 0;  // when that request began
  int64_t concurrent_until_ ABSL_GUARDED_BY(mutex_) = 0;
};

// Finds the server of a URL by its scheme, host and port. A server lasts while somebody holds it.
class SharedServers {
 public:
  std::shared_ptr<SharedServer> Find(std::string_view url);

 private:
  absl::Mutex mutex_;
  std::map<std::string, std::weak_ptr<SharedServer>> servers_ ABSL_GUARDED_BY(mutex_);
  size_t sweep_at_ ABSL_GUARDED_BY(mutex_) = 0;  // a size of servers_
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_SERVER_TURNS_H_

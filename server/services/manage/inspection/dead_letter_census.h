// Counts a queue's jobs in its dead letter queue, for the warning dead_letters_elsewhere.
//
// It reads any replica, and gives no warning if that fails. So a dead letter queue whose shard is
// down does not stop a call about another queue.
//
// Bounds: it examines the last 10,000 ready jobs of a dead letter queue. It remembers 16 counts
// while their jobs do not change, and a partial one for at least 5 s.
// Thread-safety: thread-compatible, on a thread that may block.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_DEAD_LETTER_CENSUS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_DEAD_LETTER_CENSUS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "base/monotonic_time.h"
#include "server/api/call_warnings.h"
#include "server/auth/caller.h"
#include "server/services/calls/blocking_engine.h"

namespace holdfast {

class DeadLetterCensus {
 public:
  explicit DeadLetterCensus(BlockingEngine* engine) : engine_(engine) {}

  // Warns if dead letters of the queue are ready, and the caller may inspect both queues.
  void WarnOfQueue(const auth::Caller& caller, const std::string& queue, CallWarnings* warnings);

 private:
  struct Count {
    std::string queue = {};
    uint64_t jobs_hash = 0;
    MonotonicTime time = {};
    bool is_partial = false;
    std::map<std::string, uint64_t> by_origin = {};
  };

  // nullptr: the queue cannot be read. The result is valid until the next call.
  const Count* CountLettersIn(const std::string& queue);

  BlockingEngine* const engine_;
  std::deque<Count> remembered_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_DEAD_LETTER_CENSUS_H_

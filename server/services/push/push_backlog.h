// Measures how far each subscriber of a push queue is behind. It reads the stored jobs and their
// statuses, so every node gets the same result, also right after a failover.
//
// Bounds: eight concurrent queries. Of each state, it reads one page from the front and one from
// the back, and estimates the jobs between them. A page has up to 1,000 jobs, or fewer with more
// than 20 subscribers. Only filters need payloads, of which a page has 1 MiB.
// Thread-safety: values, and a function without state.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_BACKLOG_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_BACKLOG_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/model/records.h"
#include "server/engine/engine.h"

namespace holdfast {

// As SubscriberBacklog of the API. In unicast, a job counts for each subscriber that may get it.
struct SubscriberBacklog {
  std::string name = {};  // not its label
  uint64_t jobs = 0;
  uint64_t due_jobs = 0;  // those that wait for neither a retry nor a paused group
  LogDuration lag = {};
  uint64_t missed_jobs = 0;
  std::string missed_reason = {};
  LogTime missed_at = {};  // the time of that reason
};

struct PushBacklog {
  std::vector<SubscriberBacklog> subscribers = {};  // in the order of the settings
  bool is_estimate = false;
};

// nullopt: the queue does not push, or its shard could not be read.
using PushBacklogDone = std::function<void(std::optional<PushBacklog>)>;

// Calls `done` once, on any thread. `queue` has just been read.
void ReadPushBacklog(Engine* engine, const QueueRecord& queue, const PushBacklogDone& done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSH_BACKLOG_H_

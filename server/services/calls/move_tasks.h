// Bulk tasks that move a queue's ready jobs, for frontends that do not use the Manage service.
//
// They are ordinary tasks with as_new, exclusive and strict (manage.proto), and need the same
// permissions. Each method checks these, but writes nothing to the audit log.
//
// Bounds: those of CallThread and TaskStore.
// Thread-safety: thread-safe. No method blocks. `done` runs exactly once, on any thread, and
// possibly before the method returns. Ownership: the caller must live until then.

#ifndef HOLDFAST_SERVER_SERVICES_CALLS_MOVE_TASKS_H_
#define HOLDFAST_SERVER_SERVICES_CALLS_MOVE_TASKS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/api/failure.h"
#include "server/auth/caller.h"

namespace holdfast {

struct MoveOrder {
  std::string source = {};
  std::string target = {};       // empty: each job's origin
  uint32_t jobs_per_second = 0;  // 0: the default, which a MoveTask also reports as 0
};

struct MoveTask {
  enum class State : uint8_t { kRunning, kDone, kCancelled, kFailed };
  enum class Fault : uint8_t { kOther, kTargetMissing, kNoOrigin, kNotPermitted };

  std::string id = {};  // 16 hexadecimal digits
  MoveOrder order = {};
  State state = State::kRunning;
  uint64_t moved_jobs = 0;
  uint64_t total_jobs = 0;  // at the start
  int64_t start_unix_ms = 0;
  Fault fault = Fault::kOther;  // both only with kFailed
  std::string error = {};       // a sentence
};

class MoveTasks {
 public:
  struct Reply {
    std::optional<Failure> failure = std::nullopt;
    std::vector<MoveTask> tasks = {};  // without a failure, Start and Cancel return exactly one
  };
  using Done = std::function<void(Reply)>;
  struct Requester {
    const auth::Caller* caller = nullptr;  // not null
    std::string peer = {};                 // names the creator if the caller is anonymous
    std::string request_id = {};  // at most 128 bytes. A repeated Start returns the first task
  };

  // Reasons: QUEUE_NOT_FOUND for either queue, TASK_RUNNING, TOO_MANY_TASKS, NOT_PERMITTED,
  // INVALID_FIELD, FEATURE_LEVEL_TOO_LOW.
  virtual void Start(Requester requester, MoveOrder order, Done done) = 0;
  // The moves out of `source` since it was created, newest first, among the cluster's latest 100
  // tasks. Reasons: QUEUE_NOT_FOUND, NOT_PERMITTED.
  virtual void List(Requester requester, std::string source, Done done) = 0;
  // Reasons: NOT_PERMITTED, and TASK_NOT_FOUND unless `id` names a running move.
  virtual void Cancel(Requester requester, std::string id, Done done) = 0;

 protected:
  ~MoveTasks() = default;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_CALLS_MOVE_TASKS_H_

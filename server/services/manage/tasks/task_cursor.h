// Where a bulk task continues. Stored in Task.cursor, as varints in base64:
//
//   after, end, next_id    a move through the outbox adds:  stage, departure, targets...
//
// Thread-safety: a value.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_CURSOR_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_CURSOR_H_

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "base/types.h"
#include "queue/model/job.h"

namespace holdfast {

// The queues that a move has sent jobs to, as hashes. With too many, it contains every queue.
class MoveTargets {
 public:
  // False if it contains the queue already.
  bool Add(std::string_view queue);
  bool Contains(std::string_view queue) const;
  bool empty() const { return hashes_.empty(); }

 private:
  friend struct TaskCursor;

  std::set<uint64_t> hashes_;
};

// The numbers are stored.
enum class MoveStage : uint8_t {
  kNone = 0,      // the task does not use the outbox
  kSending = 1,   // it has more jobs to examine
  kArriving = 2,  // it waits for its jobs to arrive
};

struct TaskCursor {
  SetKey after = {};
  // The set's last job when the task began. Without it, a task could chase arrivals forever.
  SetKey end = {};
  uint64_t next_id = 0;  // an index into TaskSpec.job_ids
  MoveStage stage = MoveStage::kNone;
  LogTime departure = {};  // with kArriving: no job of the task has left later
  MoveTargets targets = {};

  std::string Text() const;
  // False if the text is not a cursor.
  bool Parse(const std::string& text);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_TASK_CURSOR_H_

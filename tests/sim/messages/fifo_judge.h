// Follows the messages of a FIFO queue through changes of its delay, its dead letter queue and
// redrives. It knows a message by its body, which must be unique. A *trip* takes a message from one
// of the two queues to the other.
//
//   - A message is handed out only with all earlier ones of its group that are alive in the queue.
//     The exception is a redriven message, which need not wait for a newer one's delay.
//   - The messages of a group end their n-th trip in the order in which they were sent.
//   - A message waits for its delay. If that changes meanwhile, the new one counts from the send.
//   - Each message is in one place until it is deleted.
//
// Thread-safety: thread-compatible. Ownership: `jobs` outlives it.

#ifndef HOLDFAST_TESTS_SIM_MESSAGES_FIFO_JUDGE_H_
#define HOLDFAST_TESTS_SIM_MESSAGES_FIFO_JUDGE_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/types.h"
#include "queue/model/command.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/messages/queued_jobs.h"

namespace holdfast::sim {

class FifoJudge {
 public:
  FifoJudge(std::string queue, const QueuedJobs* jobs) : queue_(std::move(queue)), jobs_(jobs) {}

  // REQUIRES: no other queue has jobs that travel.
  void Judge(const AppliedCommand& command);
  // Names a message that has not been deleted. Empty if there is none.
  std::string Missing() const;

 private:
  struct Message {
    std::string group = {};
    uint64_t number = 0;  // rises with each send
    uint32_t trips = 0;
    LogTime sent = {};
    LogTime visible = {};  // it is not handed out before
    bool is_travelling = false;
  };

  void OnSend(const EnqueueCommand& enqueue, const AppliedCommand& command);
  void OnDelay(const DelayChange& change, LogTime now);
  void OnArrival(JobId job, std::string_view payload);
  void FollowRows(const AppliedCommand& command);
  void JudgeHandOut(JobId job, const std::set<JobId>& taken, LogTime now) const;
  Message& MessageOf(JobId job) { return messages_.at(bodies_.at(job)); }
  const Message& MessageOf(JobId job) const { return messages_.at(bodies_.at(job)); }

  const std::string queue_;
  const QueuedJobs* const jobs_;
  std::map<std::string, Message> messages_;  // by body, until they are deleted
  std::map<JobId, std::string> bodies_;      // of the jobs in both queues
  std::map<std::pair<std::string, uint32_t>, uint64_t> last_arrivals_;  // by group and trips
  uint64_t sent_ = 0;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_MESSAGES_FIFO_JUDGE_H_

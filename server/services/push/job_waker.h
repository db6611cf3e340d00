// Makes the jobs of a push queue ready that were put aside for a subscriber which took none, or
// that wait for a subscriber which has left.
//
// It ends each delay with a note, because a kick would renew the attempts. The job's statuses stay,
// so no retry comes early.
//
// Bounds: one page at a time, of the jobs that are due within the longest hold. After a subscriber
// has left, it reads all delayed and reserved jobs. While its calls fail, it makes a pass each
// second, for a minute.
// Thread-safety: loop-bound with its shard. Ownership: Parts outlive it, and it outlives its calls.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_JOB_WAKER_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_JOB_WAKER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/executor.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/engine.h"
#include "server/services/push/loop_calls.h"

namespace holdfast {

class JobWaker {
 public:
  struct Parts {
    Executor* loop = nullptr;
    Engine* engine = nullptr;
    LoopCalls* calls = nullptr;
    std::string queue = {};
  };

  explicit JobWaker(Parts parts);

  // Begins again with the first delayed job.
  void Start();
  // The same, and also wakes the jobs that wait for a subscriber which `settings` lack.
  void Start(std::shared_ptr<const PushSettings> settings);
  void Stop() { passes_left_ = 0; }
  // Makes the next call, if one is due.
  void Pump();

  // True until the last pass has ended. Pump must then be called at least once a second.
  bool is_active() const { return passes_left_ > 0; }

 private:
  void OnPage(const JobListResult& page);
  void LogStep(const JobView& view, PushStep step, LogDuration delay);

  const Parts parts_;
  std::shared_ptr<const PushSettings> remaining_;  // nullptr: no subscriber has left
  uint32_t passes_left_ = 0;
  bool is_restart_due_ = false;
  size_t open_calls_ = 0;
  int64_t next_micros_ = 0;
  // Of the present pass.
  JobState state_ = JobState::kDelayed;
  SetKey after_;
  bool is_at_end_ = false;
  bool has_missed_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_JOB_WAKER_H_

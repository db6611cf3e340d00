// All that a shard knows of finished jobs, notes and steps, as plain data that can be compared.

#ifndef HOLDFAST_QUEUE_TESTING_HISTORY_STATE_H_
#define HOLDFAST_QUEUE_TESTING_HISTORY_STATE_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/workflow.h"

namespace holdfast {

// By job and number.
using NumberedSteps = std::map<std::pair<JobId, uint32_t>, StepRow>;

struct HistoryState {
  // By the name of the queue, including the empty histories that linger. The ids of histories are
  // left open, so `queue` is 0 in each record.
  std::map<std::string, std::map<JobId, Job>> records = {};
  std::map<JobId, JobNote> notes = {};  // of live jobs and outbox entries too
  NumberedSteps steps = {};             // the same
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_HISTORY_STATE_H_

// All that a shard knows of finished jobs and of notes, as plain data that can be compared.

#ifndef HOLDFAST_QUEUE_TESTING_HISTORY_STATE_H_
#define HOLDFAST_QUEUE_TESTING_HISTORY_STATE_H_

#include <map>
#include <string>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"

namespace holdfast {

struct HistoryState {
  // By the name of the queue, including the empty histories that linger. The ids of histories are
  // left open, so `queue` is 0 in each record.
  std::map<std::string, std::map<JobId, Job>> records = {};
  std::map<JobId, JobNote> notes = {};  // of live jobs and outbox entries too
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_HISTORY_STATE_H_

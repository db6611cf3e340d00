// What the shell can learn about finished jobs, and about jobs that callers wait for.
//
// Thread-safety: as the machine. Pointers are valid until its next command.

#ifndef HOLDFAST_QUEUE_HISTORY_QUERIES_H_
#define HOLDFAST_QUEUE_HISTORY_QUERIES_H_

#include <cstdint>
#include <string_view>
#include <vector>

#include "queue/machine.h"
#include "queue/model/job.h"
#include "queue/model/job_news.h"
#include "queue/model/job_times.h"
#include "queue/model/records.h"

namespace holdfast {

class HistoryQueries {
 public:
  explicit HistoryQueries(const Machine& machine) : parts_(machine.parts_.get()) {}

  // Its records can be listed as buried jobs. nullptr if the queue has no history.
  const QueueRecord* FindHistory(std::string_view queue) const;
  // The queue that a finished job has left, or an outbox entry that has an ending. nullptr for
  // other jobs, loaded or hot, and if the record was purged or the queue is gone.
  const QueueRecord* FindQueueOfFinished(const Job& job) const;
  // What this replica has counted since its machine was made. REQUIRES: the queue exists.
  uint64_t DoneJobs(QueueId queue) const;
  const JobTimes* FindTimes(QueueId queue) const;  // nullptr: it has none

 private:
  const MachineParts* parts_;
};

class JobNewsFeed {
 public:
  explicit JobNewsFeed(Machine* machine) : parts_(machine->parts_.get()) {}

  // News is gathered only while this is on. At first it is off.
  void Listen(bool on);
  // In order, since the last call.
  std::vector<JobNews> Take();

 private:
  MachineParts* parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_HISTORY_QUERIES_H_

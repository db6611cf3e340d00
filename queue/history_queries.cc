#include "queue/history_queries.h"

#include <cstdint>
#include <string_view>
#include <vector>

#include "queue/commands/departures.h"
#include "queue/machine_parts.h"
#include "queue/model/history.h"

namespace holdfast {

const QueueRecord* HistoryQueries::FindHistory(std::string_view queue) const {
  const QueueState* const owner = parts_->tables.queues.Find(queue);
  return owner == nullptr || owner->history == nullptr ? nullptr : &owner->history->record;
}

const QueueRecord* HistoryQueries::FindQueueOfFinished(const Job& job) const {
  const Queues& queues = parts_->tables.queues;
  const QueueState* const hidden = job.ending == Ending::kNone ? nullptr : queues.FindOwner(job);
  if (hidden == nullptr) return nullptr;
  const QueueState* const queue = IsOutboxEntry(job) ? FindSourceOf(job, *hidden, queues)
                                                     : queues.Find(OwnerNameOf(hidden->record));
  // A child travels with its ending even if it leaves no record.
  const bool is_unkept = queue == nullptr || (job.travel >= Travel::kResult &&
                                              !KeepsRecord(job, queue->record.options));
  return is_unkept ? nullptr : &queue->record;
}

const JobTimes* HistoryQueries::FindTimes(QueueId queue) const {
  return parts_->tables.queues.FindTimes(*parts_->tables.queues.Find(queue));
}

uint64_t HistoryQueries::DoneJobs(QueueId queue) const {
  return parts_->tables.queues.Find(queue)->done_jobs;
}

void JobNewsFeed::Listen(bool on) { parts_->notices.Listen(on); }
std::vector<JobNews> JobNewsFeed::Take() { return parts_->notices.TakeNews(); }

}  // namespace holdfast

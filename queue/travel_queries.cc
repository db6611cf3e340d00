#include "queue/travel_queries.h"

#include <string_view>
#include <vector>

#include "queue/commands/letter_order.h"
#include "queue/machine_parts.h"

namespace holdfast {

const Outbox& TravelQueries::outbox() const { return parts_->outbox; }
const BatchTable& TravelQueries::batches() const { return parts_->tables.batches; }
const absl::btree_set<QueueId>& TravelQueries::letter_queues() const {
  return parts_->tables.queues.letter_queues();
}

bool TravelQueries::IsHeldBack(const Job& letter) const {
  const QueueState* const queue = parts_->tables.queues.FindOwner(letter);
  return queue != nullptr && !queue->record.options.dead_letter_queue.empty() &&
         IsBehindLiveJob(*queue, letter, *parts_);
}

const std::vector<JobId>& TravelQueries::last_arrivals() const { return parts_->last_arrivals; }

std::string_view TravelQueries::BatchNameOf(const Job& job) const {
  const BatchNode* batch = parts_->tables.FindBatchOf(job);
  return batch == nullptr ? std::string_view() : std::string_view(batch->row.name);
}

}  // namespace holdfast

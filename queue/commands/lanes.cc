#include "queue/commands/lanes.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "queue/model/job_views.h"

namespace holdfast {

std::string Lanes::ShardOfParent(JobId parent) const {
  return ShardEnd(ShardId(static_cast<uint32_t>(parent.value() % outbox_->shards())));
}

QueueState* Lanes::FindOrCreate(const LaneEnds& ends) {
  const std::string name = LaneName(ends);
  QueueState* lane = queues_->table().FindLane(name);
  if (lane == nullptr) lane = queues_->Create(globals_->DrawQueueId(), name, globals_->now());
  queues_->MarkChanged(lane);
  if (lane->live_jobs() == 0) lane->record.lane.Mutable().waiting_since = globals_->now();
  return lane;
}

void Lanes::SetDeparture(Job* job) {
  LogTime& last = outbox_->Change().last_departure;
  last = std::max(globals_->now(), last + LogDuration::Micros(1));
  job->state = kHiddenState;
  if (job->travel != Travel::kLetter) job->buried_reason = BuriedReason::kByWorker;
  AsOutboxEntry(*job).set_departure(last);
}

}  // namespace holdfast

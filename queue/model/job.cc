#include "queue/model/job.h"

#include "base/mutant.h"
#include "queue/model/pending.h"

namespace holdfast {

SetKey ReadyKeyOf(const Job& job) {
  const uint64_t priority = MutantIs(Mutant::kOrderByWrongKey) ? 0 : job.priority;
  return {priority + (HasGroup(job) ? kGroupedReadyKeys : 0), PlaceOf(job)};
}

SetKey ListKeyOf(const Job& job) {
  SetKey key = PlacesOf(job).state_key;
  if (job.state == JobState::kReady) key.key %= kGroupedReadyKeys;
  return key;
}

JobPlaces PlacesOf(const Job& job) {
  JobPlaces places;
  places.queue = job.queue;
  places.state = job.state;
  places.epoch = job.epoch;
  places.state_key =
      job.state == JobState::kReady ? ReadyKeyOf(job) : SetKey{job.due.micros(), job.id.value()};
  if (job.awaits_outbox && HasGroup(job)) places.state_key.key = 0;  // see letter_order.h
  places.group = job.group;
  if (IsBatchMember(job)) places.batch = job.part_of.batch();
  places.is_retry = HasGroup(job) && WaitsForRetry(job);
  const bool may_expire = job.state == JobState::kReady ||
                          (job.state == JobState::kDelayed && !IsPending(job)) || IsFinished(job);
  places.expires = may_expire ? job.expires : LogTime::Never();
  if (job.state == JobState::kReserved) places.holder = job.holder;
  return places;
}

}  // namespace holdfast

#include "server/engine/shard/offer.h"

#include "queue/hand_out_limits.h"

namespace holdfast {

uint64_t LeaseRoom(const Machine& machine, std::string_view queue) {
  const QueueRecord* const record = machine.FindQueue(queue);
  return record == nullptr ? UINT64_MAX : HandOutRoom(*record, machine.now());
}

uint64_t AvailableJobs(const Machine& machine, std::string_view queue, LogTime at) {
  const QueueRecord* const record = machine.FindQueue(queue);
  if (record == nullptr) return 0;
  return std::min<uint64_t>(record->counts[static_cast<int>(JobState::kReady)],
                            HandOutRoom(*record, std::max(at, machine.now())));
}

bool MayFindJob(const Machine& machine, std::string_view queue) {
  return AvailableJobs(machine, queue) > 0;
}

Offer OfferNow(const Machine& machine, const std::vector<std::string>& queues, uint32_t max,
               LogTime now) {
  Offer offer;
  for (const std::string& name : queues) {
    if (!MayFindJob(machine, name)) continue;
    const uint64_t jobs = std::min<uint64_t>(AvailableJobs(machine, name, now), max);
    const SetRef set = machine.StateSet(machine.FindQueue(name)->id, JobState::kReady);
    for (const Job& job : machine.HotRange(set, SetKey::Min(), jobs)) {
      offer.heads.push_back({job.priority, job.created, job.id, job.payload_size_bytes});
    }
    bool cold = false;
    if (machine.Front(set, &cold) == nullptr && cold) {
      offer.heads.push_back({0, LogTime(), JobId()});
    }
  }
  std::sort(offer.heads.begin(), offer.heads.end());
  if (offer.heads.size() > max) offer.heads.resize(max);
  return offer;
}

}  // namespace holdfast

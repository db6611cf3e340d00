#include "server/engine/shard/offer.h"

#include "queue/group_queries.h"
#include "queue/model/group_rules.h"
#include "queue/model/hand_out_limits.h"
#include "server/engine/shard/topics.h"

namespace holdfast {
namespace {

GroupQueries::NextJobs NextJobsOf(const Machine& machine, const QueueRecord& queue, uint32_t max,
                                  LogTime now) {
  const uint64_t jobs = std::min<uint64_t>(HandOutRoom(queue, std::max(now, machine.now())), max);
  if (!queue.groups.empty()) return GroupQueries(machine).NextInTurn(queue.id, jobs, now);
  const SetRef set = machine.StateSet(queue.id, JobState::kReady);
  GroupQueries::NextJobs next = {.jobs = machine.HotRange(set, SetKey::Min(), jobs)};
  machine.Front(set, &next.may_be_others);
  return next;
}

}  // namespace

uint64_t LeaseRoom(const Machine& machine, std::string_view queue) {
  const QueueRecord* const record = machine.FindQueue(queue);
  if (record == nullptr) return UINT64_MAX;
  // A new job may belong to a group that waits.
  if (!record->groups.empty() && WaitingGroups(*record->groups) > 0) return 0;
  return HandOutRoom(*record, machine.now());
}

uint64_t PushableJobs(const Machine& machine, std::string_view queue, LogTime at) {
  const QueueRecord* const record = machine.FindQueue(queue);
  if (record == nullptr) return 0;
  return std::min<uint64_t>(OfferedJobs(*record),
                            HandOutRoom(*record, std::max(at, machine.now())));
}

uint64_t AvailableJobs(const Machine& machine, std::string_view queue, LogTime at) {
  return IsClosedTopic(machine, queue) ? 0 : PushableJobs(machine, queue, at);
}

uint64_t SetAsideJobs(const Machine& machine, std::string_view queue, LogTime at) {
  const QueueRecord* const record = machine.FindQueue(queue);
  if (record == nullptr || record->flow->set_aside == 0 || IsClosedTopic(machine, *record))
    return 0;
  return std::min<uint64_t>(record->flow->set_aside,
                            HandOutRoom(*record, std::max(at, machine.now())));
}

bool MayFindJob(const Machine& machine, std::string_view queue) {
  return AvailableJobs(machine, queue) > 0;
}

Offer OfferNow(const Machine& machine, const std::vector<std::string>& queues, uint32_t max,
               LogTime now) {
  Offer offer;
  for (const std::string& name : queues) {
    if (PushableJobs(machine, name) == 0) continue;
    const GroupQueries::NextJobs next = NextJobsOf(machine, *machine.FindQueue(name), max, now);
    for (const Job& job : next.jobs) {
      offer.heads.push_back({job.priority, job.created, job.id, job.payload_size_bytes});
    }
    if (next.may_be_others) offer.heads.push_back({0, LogTime(), JobId()});
  }
  std::sort(offer.heads.begin(), offer.heads.end());
  if (offer.heads.size() > max) offer.heads.resize(max);
  return offer;
}

}  // namespace holdfast

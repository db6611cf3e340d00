// The oracle's deletes with any issued token, and the order of a group's dead letters.

#include <algorithm>
#include <tuple>

#include "queue/testing/oracle.h"

namespace holdfast {

Job* Oracle::IssuedTo(const LeaseRef& lease, OutcomeCode* why) {
  Job* const job = Refreshed(lease.job);
  *why = OutcomeCode::kJobNotFound;
  if (job == nullptr) return nullptr;
  if (job->reserves == 0 || lease.token == LeaseToken() || lease.token > job->token) {
    *why = OutcomeCode::kLeaseInvalid;
    return nullptr;
  }
  if (job->is_cancelled) return nullptr;
  if (job->state == JobState::kReserved) {
    Use("earlier token ends a lease");
    EndLease(*job, Machine::EndedLease::Why::kDeleted);
  } else {
    job->holder = Holder();
  }
  *why = OutcomeCode::kOk;
  return job;
}

bool Oracle::WaitsForItsGroup(const Job& letter) const {
  const auto queue = std::ranges::find_if(
      queues_, [&letter](const auto& entry) { return entry.second.id == letter.queue; });
  const QueueOptions& options = queue->second.options;
  if (level_ < FeatureLevel(7) || !HasGroup(letter) || !options.group_runs ||
      queue->second.push != nullptr) {
    return false;
  }
  const bool stops = options.group_failure == GroupFailure::kStop;
  bool has_leases = false;
  for (const auto& [id, job] : jobs_) {
    if (job.queue != letter.queue || job.group != letter.group || id == letter.id) continue;
    if (!letter.awaits_outbox) return true;
    const bool is_earlier =
        std::tuple(job.priority, PlaceOf(job)) < std::tuple(letter.priority, letter.id.value());
    const bool will_run =
        (job.state == JobState::kReady && is_earlier) ||
        (job.state == JobState::kDelayed && (job.reserves > 0 || IsSetAside(job)));
    if ((job.state == JobState::kReserved && is_earlier) || (will_run && !stops) ||
        (job.awaits_outbox && id < letter.id)) {
      return true;
    }
    has_leases |= job.state == JobState::kReserved;
  }
  // It is open whether a later lease that is part of no run holds the letter back.
  if (!has_leases || !FindGroups(letter.queue)->HasOlderLeases(letter.group)) return false;
  return report_ == nullptr || !report_->departure_of ||
         report_->departure_of(letter.id) == LogTime::Never();
}

}  // namespace holdfast

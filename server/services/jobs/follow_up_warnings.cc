#include "server/services/jobs/follow_up_warnings.h"

#include <algorithm>
#include <utility>

#include "server/engine/warning_log.h"

namespace holdfast {
namespace {

constexpr size_t kFollowUpTargetsMax = 10'000;
constexpr size_t kSuspectFollowUpsMax = 32;
constexpr int64_t kTargetFreshMicros = 1'000'000;

}  // namespace

ExecuteDone FollowUpWarnings::Watch(const CompleteCommand& command, int64_t now_micros,
                                    ExecuteDone done) {
  std::vector<Suspect> suspects;
  for (const AddressedJob& job : command.follow_ups) {
    // A child needs no group, because its parent decides the order.
    const bool lacks_group = job.spec.group.empty() && job.role == JobRole::kPlain;
    if (!lacks_group && job.spec.delay == LogDuration()) continue;
    Suspect suspect = {std::string(job.queue), FirstWaitOf(job.spec), lacks_group};
    // Of follow-ups that differ only in their delays, the longest one decides.
    const auto twin = std::ranges::find_if(suspects, [&](const Suspect& one) {
      return one.queue == job.queue && one.wait.ttl == suspect.wait.ttl;
    });
    if (twin != suspects.end()) {
      twin->wait.delay = std::max(twin->wait.delay, suspect.wait.delay);
      twin->lacks_group |= lacks_group;
    } else if (suspects.size() < kSuspectFollowUpsMax) {
      Refresh(suspect.queue, now_micros);
      suspects.push_back(std::move(suspect));
    }
  }
  if (suspects.empty()) return done;
  return [self = shared_from_this(), suspects = std::move(suspects),
          done = std::move(done)](ExecuteResult&& result) mutable {
    if (result.status.ok() && result.outcome.code == OutcomeCode::kOk) {
      self->AddWarnings(suspects, &result.outcome);
    }
    std::move(done)(std::move(result));
  };
}

void FollowUpWarnings::Refresh(const std::string& queue, int64_t now_micros) {
  const auto needs_read = [now_micros](const Target& target) {
    return !target.is_being_read && target.stale_micros <= now_micros;
  };
  {
    absl::MutexLock lock(&mutex_);
    if (targets_.size() >= kFollowUpTargetsMax && now_micros >= next_sweep_micros_) {
      next_sweep_micros_ = now_micros + kTargetFreshMicros;
      absl::erase_if(targets_, [&](const auto& entry) { return needs_read(entry.second); });
    }
    if (targets_.size() >= kFollowUpTargetsMax && !targets_.contains(queue)) return;
    Target& target = targets_[queue];
    if (!needs_read(target)) return;
    target.is_being_read = true;
  }
  engine_->Ask(QueueQuery{.queue = queue, .stale = true},
               [self = shared_from_this(), queue, now_micros](const QueueResult& found) {
                 Target target;
                 target.stale_micros = now_micros + kTargetFreshMicros;
                 if (!found.queues.empty()) {
                   target.ttl = found.queues.front().options.ttl;
                   target.is_ordered = IsOrdered(found.queues.front().options);
                 }
                 FollowUpWarnings& owner = *self;
                 absl::MutexLock lock(&owner.mutex_);
                 owner.targets_[queue] = target;
               });
}

FollowUpWarnings::Target FollowUpWarnings::Find(const std::string& queue) {
  absl::MutexLock lock(&mutex_);
  const auto found = targets_.find(queue);
  return found == targets_.end() ? Target() : found->second;
}

void FollowUpWarnings::AddWarnings(const std::vector<Suspect>& suspects, Outcome* outcome) {
  for (const Suspect& suspect : suspects) {
    const auto warn = [&](WarningCause cause) {
      NoteWarning(*WarningKindOf(cause), suspect.queue);
      outcome->warnings.push_back({cause, suspect.queue});
    };
    const Target target = Find(suspect.queue);
    if (suspect.lacks_group && target.is_ordered) warn(WarningCause::kJobWithoutGroup);
    if (suspect.wait.OutlastsTtl(target.ttl)) warn(WarningCause::kDelayBeyondTtl);
  }
}

}  // namespace holdfast

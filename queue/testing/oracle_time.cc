// What passing time ends in the oracle, and whom it wakes.

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "queue/model/lost_jobs.h"
#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

std::vector<const Job*> Oracle::HeldBy(const Holder& holder) const {
  std::vector<const Job*> held;
  for (const auto& [id, job] : jobs_) {
    if (job.state == JobState::kReserved && job.holder == holder) held.push_back(&job);
  }
  return held;
}

void Oracle::TimeOut(Job* job) {
  SpendKey(job);
  const RetryPolicy retry = RetryOf(*job);
  const uint32_t ends = job->failures + job->losses + 1;
  const bool spared = job->last_try && left_holders_.contains(job->holder) &&
                      retry.max_attempts != 0 && ends >= retry.max_attempts &&
                      ends < uint64_t{retry.max_attempts} + 10;
  if (!spared) return Fail(job, std::nullopt);
  ++job->failures;
  const Company company = {left_holders_[job->holder], job->id.value() / shards_};
  MakeReadyOrDelayed(job, DelayOfSpared(retry, *job, company));
}

bool Oracle::ExpireTimed(Job* job) {
  if ((job->due <= now_ || HolderGone(job->holder)) && EndIfCancelled(*job)) {
    Use("cancelled job loses its lease");
    return true;
  }
  const bool is_gone = job->state == JobState::kReserved && HolderGone(job->holder);
  const bool is_reported = is_gone && IsReported(job->holder);
  const bool is_large = job->holder.has_slots() && job->payload_size_bytes > 4 * 1024 * 1024;
  const bool never_arrives =
      is_reported && job->token.value() >= job->reserves + (is_large ? 1 : 8);
  const auto lapse = [&] {
    if (level_ < FeatureLevel(10)) return;
    lapsed_[job->id] = job->token;
    if (job->holder.has_slots()) job->started = attempt_starts_.at(job->id);
    if (job->state == JobState::kBuried && job->holder.has_slots() &&
        !QueueOf(*job)->options.dead_letter_queue.empty() && job->keep_seconds < 86'400) {
      job->keep_seconds = 86'400;
    }
  };
  if (is_gone && !never_arrives) {
    EndLease(*job, Machine::EndedLease::Why::kHolderClosed);
    Return(job);
    if (!is_reported) lapse();
  } else if (job->state == JobState::kReserved && job->due <= now_ && awaited_.contains(job->id)) {
    SpendKey(job);
    MakeReadyOrDelayed(job, LogDuration());
  } else if (job->state == JobState::kReserved && job->due <= now_ && job->holder.is_abandoned() &&
             !is_gone) {
    Use("abandoned lease expires");
    EndLease(*job, Machine::EndedLease::Why::kHolderClosed);
    Return(job);
    lapse();
  } else if (never_arrives || (job->state == JobState::kReserved && job->due <= now_)) {
    EndLease(*job, Machine::EndedLease::Why::kExpired);
    ++job->timeouts;
    ++QueueOf(*job)->total_timeouts;
    Record(*job, FailureCause::kLeaseExpired);
    TimeOut(job);
    lapse();
  } else if (job->state == JobState::kDelayed && job->due <= now_) {
    MakeReadyOrDelayed(job, LogDuration());
  } else {
    return false;
  }
  return true;
}

bool Oracle::TtlEnded(const Job& job) const {
  const bool waits = job.state == JobState::kReady || job.state == JobState::kDelayed;
  return waits && !IsPending(job) && job.expires <= now_;
}

void Oracle::ExpireTtl(Job* job) {
  if (AwaitsReserve(*job)) return BuryJob(job, BuriedReason::kAttemptsExhausted);
  if (level_ >= FeatureLevel(7)) ++QueueOf(*job)->flow.Mutable().total_expired;
  if (QueueOf(*job)->options.on_expiry == ExpiryAction::kBury && job->kin.depth == 0) {
    BuryJob(job, BuriedReason::kExpired);
  } else {
    Finish(job->id, Ending::kExpired);
  }
}

Job* Oracle::Refreshed(JobId id) {
  while (Find(id) != nullptr && ExpireTimed(Find(id))) {
  }
  if (Find(id) != nullptr && TtlEnded(*Find(id))) ExpireTtl(Find(id));
  return Find(id);
}

bool Oracle::ExpireJobs(const QueueRecord* only) {
  bool moved = false;
  for (auto next = jobs_.begin(); next != jobs_.end();) {
    Job& job = (next++)->second;  // may finish
    // What a closed holder left is looked for by holder, unless its time is over too.
    if (only == nullptr || (job.queue == only->id && job.due <= now_)) moved |= ExpireTimed(&job);
  }
  return moved;
}

bool Oracle::ExpireTtls(const QueueRecord* only) {
  std::vector<JobId> ended;
  for (const auto& [id, job] : jobs_) {
    if ((only == nullptr || job.queue == only->id) && TtlEnded(job)) ended.push_back(id);
  }
  for (const JobId id : ended) ExpireTtl(Find(id));
  return !ended.empty();
}

void Oracle::EndPause(QueueRecord* queue) {
  if (queue->held_until != LogTime() && queue->held_until <= now_) {
    queue->held_until = LogTime();
    resumed_.insert(queue->id);
  }
  if (queue->paused_until == LogTime() || queue->paused_until > now_) return;
  queue->paused_until = LogTime();
  queue->pause = LogDuration();
  resumed_.insert(queue->id);
}

void Oracle::ExpireQueue(QueueRecord* queue) {
  EndPause(queue);
  while (ExpireJobs(queue) || ExpireTtls(queue)) {
  }
}

uint64_t Oracle::DueFor(const ReserveCommand& command, LogTime now) const {
  uint64_t due = 0;
  const auto is_named = [this, &command](QueueId id) {
    return std::any_of(command.queues.begin(), command.queues.end(), [&](std::string_view name) {
      const auto it = queues_.find(name);
      return it != queues_.end() && it->second.id == id;
    });
  };
  for (const auto& [id, job] : jobs_) {
    if (!is_named(job.queue)) continue;
    const bool timed = job.state == JobState::kReserved || job.state == JobState::kDelayed;
    due += timed && job.due <= now;
    due += job.expires <= now;
  }
  for (const auto& [key, dedup] : dedups_) due += dedup.expires <= now && is_named(key.first);
  return due;
}

void Oracle::ForgetSessions() {
  const LogTime now = now_;
  std::erase_if(sessions_, [now](const auto& entry) { return entry.second.expires <= now; });
}

void Oracle::ExpireRest() {
  const LogTime now = now_;
  std::erase_if(dedups_, [now](const auto& entry) { return entry.second.expires <= now; });
  std::erase_if(requests_, [now](const auto& entry) { return entry.second.expires <= now; });
  ForgetSessions();
  ForgetBatches();
  std::erase_if(travel_.lanes, [this](const auto& entry) {
    return HasLingered(entry.second, now_) && !IsKeptByUntold(entry.second);
  });
  for (auto& [name, queue] : queues_) {
    EndPause(&queue);
  }
  for (auto& [id, lane] : travel_.lanes) {
    if (lane.held_until > now_) continue;
    lane.held_until = LogTime();
    lane.fence = 0;
  }
  UpdateIdle();
  ExpireHistories();
  std::erase_if(queues_, [this](const auto& entry) {
    const QueueRecord& queue = entry.second;
    if (queue.has_options || IsPaused(queue) || CountAll(queue.id) != 0) return false;
    if (MachineHasGroups(queue.name) || HasOverrides(queue.id) || IsKeptByHistory(queue.name)) {
      return false;
    }
    for (const auto& [key, dedup] : dedups_) {
      if (key.first == queue.id) return false;
    }
    for (const auto& [key, schedule] : schedules_) {
      if (key.queue == queue.name) return false;
    }
    return queue.held_until <= now_ && queue.idle_since + settings_.idle_queue_linger <= now_;
  });
}

Outcome Oracle::Do(const ExpireCommand&) {
  ReleaseTimedOut();
  if (ExpireOrderShows(now_)) {
    // A cancel finds the jobs as time and closed holders have left them.
    for (const auto& [name, queue] : queues_) {
      while (ExpireJobs(&queue) || ExpireTtls(&queue)) {
      }
    }
    ForgetBatches();
    ExpireJobs(nullptr);
  }
  CollectMembers();
  while (ExpireJobs(nullptr) || ExpireTtls(nullptr)) {
  }
  ExpireRest();
  return Outcome();
}

LogTime Oracle::NextJobDeadline() const {
  LogTime next = NextRecordDeadline();
  for (const auto& [id, job] : jobs_) {
    if (IsPending(job)) {
      next = std::min(next, PendingUntil(job));
      continue;
    }
    if (job.state == JobState::kReserved || job.state == JobState::kDelayed) {
      next = std::min(next, job.due);
    }
    if (job.state == JobState::kReady || job.state == JobState::kDelayed) {
      next = std::min(next, job.expires);
    }
  }
  for (const auto& [name, queue] : queues_) {
    if (queue.paused_until != LogTime()) next = std::min(next, queue.paused_until);
    if (queue.held_until != LogTime()) next = std::min(next, queue.held_until);
  }
  for (const auto& [id, lane] : travel_.lanes) {
    if (lane.held_until != LogTime()) next = std::min(next, lane.held_until);
  }
  for (const auto& [id, batch] : travel_.batches) {
    if (batch.state == BatchState::kFinished) next = std::min(next, batch.ended + batch.keep);
  }
  return next;
}

void Oracle::UpdateIdle() {
  for (auto& [name, queue] : queues_) {
    if (CountAll(queue.id) != 0) {
      queue.idle_since = LogTime();
    } else if (queue.idle_since == LogTime()) {
      queue.idle_since = now_;
    }
  }
}

// --- What changed, for the shell.

std::vector<JobId> Oracle::ReadyJobs() const {
  std::vector<JobId> ready;
  for (const auto& [id, job] : jobs_) {
    if (job.state == JobState::kReady) ready.push_back(id);
  }
  return ready;
}

std::set<QueueId> Oracle::OpenQueues() const {
  std::set<QueueId> open;
  for (const auto& [name, queue] : queues_) {
    if (IsOpen(queue)) open.insert(queue.id);
  }
  return open;
}

void Oracle::CollectWakeups(const std::vector<JobId>& ready_before,
                            const std::set<QueueId>& open_before) {
  for (const auto& [name, queue] : queues_) {
    if (!IsOpen(queue)) continue;
    const bool opened = open_before.count(queue.id) == 0 || resumed_.count(queue.id) != 0;
    if (opened && std::ranges::any_of(Range(queue.id, JobState::kDelayed), IsSetAside)) {
      wakeups_.insert(name);
    }
    for (const Job& job : Range(queue.id, JobState::kReady)) {
      const bool new_ready = !std::binary_search(ready_before.begin(), ready_before.end(), job.id);
      if (opened || new_ready) wakeups_.insert(name);
    }
  }
}

std::set<std::string> Oracle::TakeWakeups() { return std::exchange(wakeups_, {}); }

std::vector<Machine::EndedLease> Oracle::TakeEndedLeases() { return std::exchange(ended_, {}); }

}  // namespace holdfast

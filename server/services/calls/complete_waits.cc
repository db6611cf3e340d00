#include "server/services/calls/complete_waits.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "base/disk_full.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/tables/outbox.h"
#include "server/api/outcome_table.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

constexpr size_t kWaitingCompletesMax = 10'000;
constexpr size_t kCompleteWaitsListedMax = 1000;
constexpr size_t kCompleteTargetsMax = 4;
// The libraries try again within 3 s.
constexpr absl::Duration kCompleteIsForgottenAfter = absl::Seconds(15);

// nullopt unless the Complete was rejected for lack of room.
std::optional<CompleteWait> WaitInResult(const ExecuteResult& result) {
  if (result.status.ok()) {
    if (result.outcome.code != OutcomeCode::kOutboxFull) return std::nullopt;
    return CompleteWait{.limit = CompleteLimit::kOutbox};
  }
  if (IsDiskFullError(result.status)) return CompleteWait{.limit = CompleteLimit::kDisk};
  std::string quota(result.status.GetPayload(kIdentityLimitPayload).value_or(absl::Cord()));
  if (!absl::StrContains(quota, " stored ")) return std::nullopt;
  return CompleteWait{.limit = CompleteLimit::kQuota, .quota = std::move(quota)};
}

std::vector<std::string> FirstTargetsOf(const CompleteCommand& command) {
  std::vector<std::string> targets;
  for (const AddressedJob& job : command.follow_ups) {
    std::string target =
        job.role != JobRole::kPlain ? ChildrenTarget(job.queue) : std::string(job.queue);
    if (std::ranges::count(targets, target) == 0) targets.push_back(std::move(target));
    if (targets.size() == kCompleteTargetsMax) break;
  }
  return targets;
}

}  // namespace

ExecuteDone CompleteWaits::Watch(Engine* engine, const Command& command, ExecuteDone done) {
  const auto& complete = std::get<CompleteCommand>(command.body);
  const bool of_workflow =
      complete.mode == CompleteMode::kSuspend || complete.mode == CompleteMode::kContinue;
  return [this, engine, of_workflow, held = complete.held, targets = FirstTargetsOf(complete),
          done = std::move(done)](ExecuteResult result) mutable {
    std::optional<CompleteWait> wait = WaitInResult(result);
    if (!wait.has_value()) {
      const OutcomeCode code = result.outcome.code;
      if (result.status.ok() && (code == OutcomeCode::kOk || code == OutcomeCode::kJobNotFound)) {
        Forget(held.job);
      }
      return std::move(done)(std::move(result));
    }
    wait->job = held.job;
    wait->of_workflow = of_workflow;
    wait->targets = std::move(targets);
    if (Note(*wait, MonotonicTime::Now())) return std::move(done)(std::move(result));
    // A disk or a quota rejects a Complete before anybody has checked its lease.
    engine->Ask(JobQuery{.job = held.job, .with_payload = false},
                [this, held, wait = *std::move(wait), result = std::move(result),
                 done = std::move(done)](const JobResult& found) mutable {
                  if (!found.jobs.empty() && found.jobs[0].job.state == JobState::kReserved &&
                      found.jobs[0].job.token == held.token) {
                    wait.queue = found.jobs[0].queue;
                    Note(std::move(wait), MonotonicTime::Now());
                  }
                  std::move(done)(std::move(result));
                });
  };
}

bool CompleteWaits::Note(CompleteWait wait, MonotonicTime now) {
  absl::MutexLock lock(&mutex_);
  const auto is_over = [now](const auto& entry) {
    return now - entry.second.last > kCompleteIsForgottenAfter;
  };
  if (now >= next_sweep_) {
    next_sweep_ = now + absl::Seconds(1);
    std::erase_if(entries_, is_over);
  }
  auto known = entries_.find(wait.job);
  if (known != entries_.end()) {
    wait.queue = known->second.wait.queue;
  } else if (entries_.size() == kWaitingCompletesMax) {
    return true;
  } else if (wait.queue.empty()) {
    return false;
  } else {
    known = entries_.emplace(wait.job, Entry{.wait = {}, .since = now, .last = now}).first;
  }
  known->second.wait = std::move(wait);
  known->second.last = now;
  is_empty_.store(false, std::memory_order_relaxed);
  return true;
}

void CompleteWaits::Forget(JobId job) {
  if (is_empty_.load(std::memory_order_relaxed)) return;
  absl::MutexLock lock(&mutex_);
  entries_.erase(job);
  const MonotonicTime now = MonotonicTime::Now();
  if (!entries_.empty() && now - entries_.begin()->second.last > kCompleteIsForgottenAfter) {
    entries_.erase(entries_.begin());
  }
  is_empty_.store(entries_.empty(), std::memory_order_relaxed);
}

std::vector<CompleteWait> CompleteWaits::List(const std::string& queue, JobId job,
                                              MonotonicTime now) const {
  std::map<std::pair<std::string, CompleteLimit>, CompleteWait> sums;
  absl::MutexLock lock(&mutex_);
  for (const auto& [id, entry] : entries_) {
    if (now - entry.last > kCompleteIsForgottenAfter || (job != JobId() && id != job) ||
        (!queue.empty() && entry.wait.queue != queue)) {
      continue;
    }
    CompleteWait& sum = sums[{entry.wait.queue, entry.wait.limit}];
    const uint32_t jobs = sum.jobs + 1;
    // Only a retry shows that the job still waits: its worker may have given it back.
    const LogDuration waited =
        LogDuration::Micros(absl::ToInt64Microseconds(entry.last - entry.since));
    if (jobs == 1 || waited > sum.waited) {
      sum = entry.wait;
      sum.waited = std::max(waited, LogDuration());
    }
    sum.jobs = jobs;
  }
  std::vector<CompleteWait> waits;
  for (auto& sum : sums) {
    if (waits.size() < kCompleteWaitsListedMax) waits.push_back(std::move(sum.second));
  }
  return waits;
}

}  // namespace holdfast

#include "server/services/manage/problems/stranded_watch.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "queue/model/workflow.h"
#include "server/engine/engine.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {
namespace {

// A recovery adds 2^32 to a shard's counter of ids, but may also take back what the shard has lost.
constexpr uint64_t kJumpOfIdsMin = uint64_t{1} << 31;
constexpr size_t kParentsKeptMax = 100'000;
constexpr size_t kRoundsBetweenPassesMin = 10;
constexpr size_t kParentsPerTurnMax = 100;
constexpr uint64_t kStepBytesPerTurnMax = 256 << 10;
constexpr size_t kQueuesWithStrandedJobsMax = 1000;
constexpr absl::Duration kStrandedWatchRestsAfter = absl::Milliseconds(100);
constexpr absl::Duration kStrandedWatchRestMax = absl::Seconds(10);
constexpr int64_t kStrandedWatchRestFactor = 9;

}  // namespace

std::vector<StrandedJobs> StrandedWatch::Find(const std::vector<std::string>& queues,
                                              absl::Duration patience) {
  absl::MutexLock lock(&mutex_);
  // One more round forgets the queues that no longer have suspended jobs.
  if (stopped_ || (queues.empty() && queues_.empty())) return {};
  const MonotonicTime now = MonotonicTime::Now();
  if (std::exchange(is_idle_, false)) {
    queues_ = queues;
    started_ = now;
    loop_.Post([this] { RunRound(); });
  }
  mutex_.AwaitWithTimeout(absl::Condition(&is_idle_), patience - (now - started_));
  return found_;
}

void StrandedWatch::Stop() {
  {
    absl::MutexLock lock(&mutex_);
    stopped_ = true;
  }
  loop_.Stop();
}

void StrandedWatch::RunRound() {
  busy_since_ = MonotonicTime::Now();
  for (bool has_more = BeginRound(); std::exchange(has_more, false);) {
    for (auto& [queue, pass] : passes_) {
      has_more = RestIfDue() && (TakeTurn(queue, &pass) || has_more);
    }
  }
  Publish();
  absl::MutexLock lock(&mutex_);
  is_idle_ = true;
}

bool StrandedWatch::BeginRound() {
  std::vector<std::string> queues;
  {
    absl::MutexLock lock(&mutex_);
    queues = queues_;
  }
  std::map<std::string, Pass> before = std::exchange(passes_, {});
  kept_ = 0;
  if (queues.empty()) return false;
  const TotalsResult all = engine_->Ask(TotalsQuery{.stale = true});
  const uint64_t ids = all.totals.enqueued;
  if (all.status.ok() &&
      std::max(ids, ids_at_jump_) - std::min(ids, ids_at_jump_) >= kJumpOfIdsMin) {
    ids_at_jump_ = ids;
    before.clear();
  }
  if (ids_at_jump_ == 0) return false;
  for (const std::string& queue : queues) {
    passes_.insert(before.extract(queue));
    Pass& pass = passes_[queue];
    if (pass.is_listed && --pass.rounds_to_repeat == 0) {
      pass.is_listed = false;
      pass.after.reset();
    }
    pass.has_failed = false;
    pass.kept_to_judge = pass.kept.size();
    kept_ += pass.kept.size();
  }
  return true;
}

bool StrandedWatch::TakeTurn(const std::string& queue, Pass* pass) {
  const auto may_list = [&] {
    return !pass->is_listed && !pass->has_failed && (kept_ < kParentsKeptMax || pass->kept.empty());
  };
  if (pass->listed.empty() && may_list()) ListPage(queue, pass);
  kept_ -= pass->kept.size();
  // Jobs that were resumed must not count until the end of a long pass.
  if (pass->kept_to_judge > 0 || !pass->listed.empty()) {
    pass->kept_to_judge -= std::min(JudgeFirst(&pass->kept, pass), pass->kept_to_judge);
  }
  JudgeFirst(&pass->listed, pass);
  kept_ += pass->kept.size();
  return pass->kept_to_judge > 0 || !pass->listed.empty() || may_list();
}

void StrandedWatch::BeginPass(const std::string& queue, Pass* pass) {
  const QueueResult read = engine_->Ask(QueueQuery{.queue = queue});
  pass->has_failed = !read.status.ok();
  if (pass->has_failed) return;
  // A follower's clock may be a little off the log's, so passes overlap.
  const bool is_repeat = pass->until != LogTime();
  if (is_repeat) pass->from = pass->until + LogDuration::Seconds(-20);
  pass->until = read.now + LogDuration::Seconds(10);
  if (!is_repeat) pass->recovered = pass->until;
  pass->rounds_to_repeat = kRoundsBetweenPassesMin;
  const LogTime first = is_repeat ? pass->from + kSuspensionSpan : SuspendedAreDueAfter(read.now);
  const bool has_timers = !read.queues.empty() && read.queues.front().flow->timed > 0;
  pass->after = {.key = has_timers ? 0 : first.micros(), .id = kJobIdEnd};
}

bool StrandedWatch::IsCandidate(const Job& job, const Pass& pass) {
  if (!IsSuspended(job) || job.kin.open_children == 0 || job.created > pass.recovered) return false;
  if (pass.from == LogTime()) return true;
  return job.flow.needs_waits != 0 && SuspendedSince(job) > pass.from &&
         std::ranges::none_of(pass.kept, [&job](const SuspendedParent& known) {
           return known.id == job.id && known.due == job.due;
         });
}

void StrandedWatch::ListPage(const std::string& queue, Pass* pass) {
  if (!pass->after.has_value()) BeginPass(queue, pass);
  if (pass->has_failed) return;
  ++pass->rounds_to_repeat;
  const LogTime last_due = pass->until + kSuspensionSpan;
  const JobListResult page = engine_->Ask(JobListQuery{.queue = queue,
                                                       .state = JobState::kDelayed,
                                                       .after = pass->after.value_or(SetKey()),
                                                       .limit = kParentsPerTurnMax});
  pass->has_failed = !page.status.ok();
  if (pass->has_failed) return;
  for (const JobView& view : page.jobs) {
    const Job& job = view.job;
    if (job.due > last_due || !IsCandidate(job, *pass)) continue;
    pass->listed.push_back({.id = job.id, .due = job.due, .step_bytes = job.kin.step_bytes});
  }
  pass->after = page.last;
  pass->is_listed = !page.more || page.jobs.empty() || page.jobs.back().job.due > last_due;
}

size_t StrandedWatch::JudgeFirst(std::deque<SuspendedParent>* from, Pass* pass) {
  std::vector<SuspendedParent> parents;
  for (uint64_t bytes = 0;
       !from->empty() && parents.size() < kParentsPerTurnMax && bytes < kStepBytesPerTurnMax;
       from->pop_front()) {
    bytes += parents.emplace_back(from->front()).step_bytes;
  }
  JudgeParents(engine_, parents);
  for (const SuspendedParent& parent : parents) {
    if (parent.fate != ParentFate::kResumes) pass->kept.push_back(parent);
  }
  return parents.size();
}

bool StrandedWatch::RestIfDue() {
  const absl::Duration busy = MonotonicTime::Now() - busy_since_;
  const bool is_due = busy >= kStrandedWatchRestsAfter;
  if (is_due) Publish();
  absl::MutexLock lock(&mutex_);
  if (!is_due) return !stopped_;
  mutex_.AwaitWithTimeout(absl::Condition(&stopped_),
                          std::min(busy * kStrandedWatchRestFactor, kStrandedWatchRestMax));
  busy_since_ = MonotonicTime::Now();
  return !stopped_;
}

void StrandedWatch::Publish() {
  std::vector<StrandedJobs> found;
  for (auto& [queue, pass] : passes_) {
    StrandedJobs stranded = {.queue = queue};
    for (const SuspendedParent& parent : pass.kept) {
      if (parent.fate != ParentFate::kStranded) continue;
      if (++stranded.jobs <= StrandedJobs::kIdsMax) stranded.ids.push_back(parent.id);
    }
    if (stranded.jobs == 0) pass.stranded_since.reset();
    if (stranded.jobs == 0 || found.size() == kQueuesWithStrandedJobsMax) continue;
    if (stranded.jobs > StrandedJobs::kIdsMax) stranded.ids.clear();
    std::ranges::sort(stranded.ids);
    stranded.may_be_more =
        !pass.is_listed || !pass.listed.empty() || stranded.jobs < pass.kept.size();
    stranded.since = pass.stranded_since.value_or(MonotonicTime::Now());
    pass.stranded_since = stranded.since;
    found.push_back(std::move(stranded));
  }
  absl::MutexLock lock(&mutex_);
  found_ = std::move(found);
}

}  // namespace holdfast

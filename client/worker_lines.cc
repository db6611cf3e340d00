// The worker's jobs before they start: which ones get a thread, wait in a run, or go back.

#include <algorithm>
#include <memory>
#include <utility>

#include "client/duration.h"
#include "client/worker.h"

namespace holdfast {
namespace {

constexpr int kLateLeasesPerRelease = 1000;
constexpr absl::Duration kRunsOptionWithin = absl::Seconds(3);

}  // namespace

void Worker::Receive(const v1::Job& job, MonotonicTime now) {
  const LeaseKey lease = KeyOf(job.lease());
  const absl::Duration remaining =
      FromProto(job.has_lease_remaining() ? job.lease_remaining() : job.lease_duration());
  // In a slow cluster, the job has been on its way for a while, and so will the touch be.
  const absl::Duration until_touch =
      std::min(remaining / 3, remaining - 2 * client_->latency_.Limit());
  Held held = {.item = std::make_shared<WorkItem>(job), .touch_at = now + until_touch};
  if (!unstarted_.emplace(lease, std::move(held)).second) return;
  last_job_ = now;
  ++taken_;
  // A worker that asks for one job at a time gets no runs.
  if (options_.parallel > 1) return runs_.Add(job, now);
  if (!stop_.load()) startable_.push_back(lease);
}

void Worker::FollowRuns() {
  if (ending_) return;  // ReturnLate takes all that is left.
  const Runs::Decisions decisions = runs_.TakeDecisions();
  for (const LeaseKey lease : decisions.start) {
    if (!stop_.load() && unstarted_.contains(lease)) startable_.push_back(lease);
  }
  for (const LeaseKey lease : decisions.give_back) ReturnUnstarted(lease);
}

void Worker::AskAboutRuns(MonotonicTime now) {
  runs_probes_.remove_if([](const RunsProbe& probe) { return probe.is_done(); });
  const auto link = links_.find(in_use_);
  if (link == links_.end()) return;
  for (const std::string& queue : runs_.TakeQuestions(now)) {
    runs_probes_.emplace_back(
        *link->second.connection, queue, client_->latency_.Limit(kRunsOptionWithin),
        [this, queue](const absl::StatusOr<bool>& has_runs) { OnRunsOption(queue, has_runs); });
  }
}

void Worker::OnRunsOption(const std::string& queue, const absl::StatusOr<bool>& has_runs) {
  const absl::MutexLock lock(&mutex_);
  if (ending_) return;
  runs_.Learn(queue, has_runs, MonotonicTime::Now());
  FollowRuns();
  AskForJobs();
  changed_.SignalAll();
}

bool Worker::ReturnUnstarted(LeaseKey lease) {
  const auto held = unstarted_.extract(lease);
  if (held.empty()) return false;
  std::erase(startable_, lease);
  runs_.Break(lease, MonotonicTime::Now());
  Settle(held.mapped().item->job(), Verdict::Snooze());
  return true;
}

void Worker::ReturnLate() {
  std::map<LeaseKey, Held> late;
  {
    const absl::MutexLock lock(&mutex_);
    late.swap(unstarted_);
    settlements_.CountReturned(late.size());
  }
  for (auto held = late.begin(); held != late.end();) {
    v1::ReleaseRequest release;
    release.set_mode(v1::RELEASE_MODE_RETURN);
    for (; held != late.end() && release.leases_size() < kLateLeasesPerRelease; ++held) {
      *release.add_leases() = held->second.item->job().lease();
    }
    // If this fails, the leases expire.
    if (!client_->Call(&v1::Holdfast::Stub::Release, release).ok()) return;
  }
}

}  // namespace holdfast

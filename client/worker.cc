#include "client/worker.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "client/duration.h"
#include "client/failure_reason.h"
#include "client/handler_warnings.h"
#include "client/hook.h"
#include "client/job_result.h"
#include "client/program_watch.h"

namespace holdfast {
namespace {

constexpr absl::Duration kLookEvery = absl::Milliseconds(50);
constexpr absl::Duration kWorkerRetryPause = absl::Milliseconds(200);
constexpr absl::Duration kStopWaitsForOutbox = absl::Seconds(10);
constexpr absl::Duration kStopWaitsForProxy = absl::Seconds(10);
constexpr absl::Duration kSendProgressEvery = absl::Seconds(1);
constexpr absl::Duration kSendJobLogEvery = absl::Seconds(2);
constexpr absl::Duration kPauseBetweenJobLogs = absl::Milliseconds(20);
// A program may start other services before it installs its signal handler.
constexpr absl::Duration kCheckSigtermAfter = absl::Seconds(2);
constexpr size_t kWorkItemLogBytesMax = 8192;
constexpr uint64_t kFollowersWithoutSlotMax = 1000;

}  // namespace

void WorkItem::SetProgress(std::optional<double> fraction, std::string_view text) const {
  const absl::MutexLock lock(&mutex_);
  fraction_ = fraction;
  text_ = text.substr(0, 2048);  // MakeProgress cuts it between characters.
  ++reports_;
}

void WorkItem::SetLog(std::string_view text) const {
  if (text.size() > kWorkItemLogBytesMax) text.remove_prefix(text.size() - kWorkItemLogBytesMax);
  const absl::MutexLock lock(&mutex_);
  if (text == log_) return;
  log_ = text;
  ++log_version_;
}

Worker::Worker(Client* client, Options options, Handler handler)
    : client_(client), options_(std::move(options)), handler_(std::move(handler)) {}

Worker::~Worker() {
  std::map<std::thread::id, std::thread> threads;
  {
    const absl::MutexLock lock(&mutex_);
    if (!stuck_.empty()) {
      std::fprintf(stderr, "holdfast: waiting for %zu stuck handlers\n", stuck_.size());
    }
    threads.swap(threads_);
  }
  for (auto& [id, thread] : threads) thread.join();
}

Worker::Counts Worker::counts() const {
  absl::MutexLock lock(&mutex_);
  return settlements_.counts();
}

std::vector<BlockedQueue> Worker::blocked() const {
  const absl::MutexLock lock(&mutex_);
  std::vector<BlockedQueue> all;
  for (const auto& [queue, each] : settlements_.blocked()) all.push_back(each);
  return all;
}

void Worker::ReportBlocked() {
  if (settlements_.blocked().empty() && blocked_log_.empty()) return;
  mutex_.Unlock();
  const auto changes = blocked_log_.Update(blocked(), MonotonicTime::Now(), stderr);
  for (const BlockedQueue& each : changes.begun) CallHook(options_.on_blocked, each);
  for (const std::string& queue : changes.ended) CallHook(options_.on_unblocked, queue);
  mutex_.Lock();
}

absl::Status Worker::Run() {
  if (!client_->status().ok()) return client_->status();
  if (options_.parallel == 0 || options_.job_timeout <= absl::ZeroDuration() || !handler_) {
    return absl::InvalidArgumentError(
        "a worker needs a handler, and parallel and job_timeout must be above zero");
  }
  std::optional<ProgramWatch> programs;
  if (!options_.handler_detects_service_stop) {
    programs.emplace(client_->warnings(), [this] {
      const absl::MutexLock lock(&mutex_);
      return !running_.empty();
    });
  }
  {
    absl::MutexLock lock(&mutex_);
    last_job_ = MonotonicTime::Now();
    // A worker that ends by itself is a script rather than a service.
    bool checks_sigterm = options_.jobs_max == 0 && options_.idle_exit == absl::InfiniteDuration();
    const MonotonicTime check_at = last_job_ + kCheckSigtermAfter;
    for (MonotonicTime now = last_job_; !ShouldEnd(now); now = MonotonicTime::Now()) {
      if (now >= check_at && std::exchange(checks_sigterm, false) && !stop_.load()) {
        WarnOfUnhandledSigterm(client_->warnings());
      }
      EnforceTimeouts(now);
      ReplaceThreads();
      if (MayConnect(now)) Connect(now);
      LookAfterLink(now);
      WatchSilence();
      SendReports();
      FollowLeader(now);
      AskAboutRuns(now);
      if (stop_.load()) settlements_.ReturnBlocked(now - kStopWaitsForOutbox);
      settlements_.SendDue(now, stream());
      const absl::Duration until_touch = TouchLeases(now) - now;
      changed_.WaitWithTimeout(&mutex_, std::min(until_touch, kLookEvery));
      ReportBlocked();
    }
    ending_ = true;
    changed_.SignalAll();
    for (auto& [number, link] : links_) link.stream->Close();
    while (serving_ > 0) changed_.Wait(&mutex_);
    ReplaceThreads();
  }
  probe_.reset();
  runs_probes_.clear();
  silence_watches_.clear();
  EndStreams();
  ReturnLate();
  FlushReports();
  absl::MutexLock lock(&mutex_);
  return failure_.ok() ? thread_error_ : failure_;
}

bool Worker::HasBeenIdle(MonotonicTime now) {
  return connected_since_ != MonotonicTime::InfiniteFuture() &&
         now - std::max(last_job_, connected_since_) >= options_.idle_exit;
}

bool Worker::IsIdle() { return unstarted_.empty() && running_.empty() && settlements_.empty(); }

absl::Status Worker::CheckPatience(MonotonicTime now) {
  if (stop_.load()) settling_since_ = std::min(settling_since_, now);
  const absl::Duration limit =
      outage_.has_proxy() ? kStopWaitsForProxy : std::max(options_.give_up, kDefaultGiveUp);
  if (settlements_.empty() || now - settling_since_ < limit) {
    const bool is_explicit = options_.give_up_is_explicit || options_.give_up != kDefaultGiveUp;
    return outage_.Check(is_explicit ? std::optional(options_.give_up) : std::nullopt, now);
  }
  return absl::UnavailableError(
      "the worker stopped before the server confirmed its last jobs; they may run again");
}

bool Worker::ShouldEnd(MonotonicTime now) {
  if (running_.empty()) {
    failure_.Update(CheckPatience(now));
    if (!failure_.ok()) return true;
  }
  while (stop_.load() && !unstarted_.empty()) ReturnUnstarted(unstarted_.begin()->first);
  if (!IsIdle()) return false;
  if (stop_.load()) return true;
  if (options_.jobs_max > 0 && settlements_.settled() >= options_.jobs_max) return true;
  return HasBeenIdle(now);
}

void Worker::OnResponse(uint64_t number, const v1::WorkResponse& response) {
  client_->warnings()->Log(response.warnings());
  absl::MutexLock lock(&mutex_);
  has_subscribed_ = true;
  const MonotonicTime now = MonotonicTime::Now();
  Link& link = links_.at(number);
  if (!link.answered) {
    link.key = response.window().stream_key();
    link.has_hints = link.stream->HasHint();
    link.node->Record(absl::OkStatus());
    client_->latency_.Observe(now - link.opened);
  }
  link.answered = true;
  link.heard = now;
  link.credits -= std::min<uint64_t>(link.credits, response.jobs_size());
  if (number == in_use_) {
    failures_in_a_row_ = 0;
    outage_.End();
    connected_since_ = std::min(connected_since_, now);
  }
  for (const v1::Job& job : response.jobs()) Receive(job, now);
  for (const v1::SettlementResult& result : response.results()) Take(result, now);
  for (const v1::CancelledLease& cancelled : response.cancelled()) TakeCancel(cancelled);
  FollowRuns();
  AskForJobs();
  // No job follows on the old stream, so the new one keeps their order and their number.
  if (response.pushing_stopped() && link.follows && !stop_.load()) MoveFrom(number, &link);
  if (response.has_drain()) {
    MoveFrom(number, &link);
    // The only node keeps the stream for the running jobs.
    if (number == in_use_ && IsIdle()) link.stream->Close();
  }
  changed_.SignalAll();
}

void Worker::TakeCancel(const v1::CancelledLease& cancelled) {
  const LeaseKey lease = KeyOf(cancelled.lease());
  if (ReturnUnstarted(lease)) return;
  if (cancelled.lease_continues()) {
    RequestCancel(lease);
  } else if (const auto running = running_.find(lease); running != running_.end()) {
    running->second.item->Cancel();
  }
}

void Worker::RequestCancel(LeaseKey lease) {
  const auto running = running_.find(lease);
  if (running == running_.end()) return settlements_.ReturnCancelled(lease);
  running->second.item->cancel_requested_.store(true);
}

void Worker::Take(const v1::SettlementResult& result, MonotonicTime now) {
  using Result = Settlements::Outcome::Result;
  const auto outcome = settlements_.Take(result, now, stream());
  if (!outcome.has_value()) return;
  const auto [what, lease, took] = *outcome;
  if (what == Result::kRejected) {
    // The job may have come on any of them. A list above the limit already prevents the report.
    for (auto& [number, link] : links_) {
      if (link.rejected.size() <= LeaseReports::kLeasesMax) link.rejected.push_back(lease);
    }
  }
  if (!result.has_error()) client_->latency_.Observe(took);
  if (what == Result::kDeleted) return runs_.Pass(lease);
  if (what == Result::kNotDeleted || what == Result::kRejected) return runs_.Break(lease, now);
  const bool must_end = what == Result::kCancelRequested || what == Result::kLeaseEnded;
  if (must_end && ReturnUnstarted(lease)) return;
  if (what == Result::kCancelRequested) RequestCancel(lease);
  std::map<LeaseKey, Held>& jobs = running_.contains(lease) ? running_ : unstarted_;
  const auto held = jobs.find(lease);
  if (held == jobs.end()) return;
  held->second.touching = false;
  if (what == Result::kLeaseEnded) {
    // The server's word of it may have been lost with an earlier stream.
    held->second.item->Cancel();
  } else if (what == Result::kNotNow) {
    held->second.touch_at = std::min(held->second.touch_at, now + kWorkerRetryPause);
    held->second.reports_sent = 0;
    held->second.log_version_sent = 0;
  }
}

void Worker::Settle(const v1::Job& job, const Verdict& verdict) {
  // The next job of its run will need the slot.
  const bool keeps_slot = runs_.HasFollower(KeyOf(job.lease()));
  settlements_.Settle(job, verdict, stream(),
                      keeps_slot ? Settlements::Slot::kKept : Settlements::Slot::kFreed);
  AskForJobs();
}

uint64_t Worker::FreeSlots(uint64_t at_limit) {
  const uint64_t parallel = options_.parallel;
  const uint64_t followers =
      std::min({runs_.followers(), parallel * (parallel - 1), kFollowersWithoutSlotMax});
  // A job with follow-ups keeps its slot until the server has responded.
  const uint64_t held =
      running_.size() + unstarted_.size() - followers + settlements_.slots_kept() - at_limit;
  const uint64_t free = parallel - std::min(parallel, held);
  if (options_.jobs_max == 0) return free;
  return std::min(free, options_.jobs_max - std::min(options_.jobs_max, taken_));
}

void Worker::AskForJobs() {
  const auto found = links_.find(in_use_);
  if (found == links_.end() || stop_.load()) return;
  Link& link = found->second;
  // Until its key has arrived, a stream that loses a job could not be reported.
  if (!link.answered) return;
  uint64_t at_limit = 0;
  std::vector<std::string> skipped;
  for (const auto& [queue, each] : settlements_.blocked()) {
    at_limit += each.jobs;
    if (each.jobs >= options_.parallel) skipped.push_back(queue);
  }
  if (skipped != link.skipped) link.stream->Skip(skipped);
  link.skipped = std::move(skipped);
  const uint64_t free = FreeSlots(at_limit);
  if (free <= link.credits) return;
  link.stream->AddCredits(static_cast<uint32_t>(free - link.credits));
  link.credits = free;
}

std::optional<v1::JobProgress> Worker::TakeProgress(MonotonicTime now, Held* held) {
  const WorkItem& item = *held->item;
  if (item.reports_.load() == held->reports_sent || held->touching || now < held->progress_at) {
    return std::nullopt;
  }
  const absl::MutexLock lock(&item.mutex_);
  held->reports_sent = item.reports_.load();
  held->progress_at = now + kSendProgressEvery;
  return MakeProgress(item.fraction_, item.text_);
}

MonotonicTime Worker::LogDue(const Held& held) {
  if (held.item->log_version_.load() == held.log_version_sent || held.touching) {
    return MonotonicTime::InfiniteFuture();
  }
  return std::max(held.started, held.log_sent_at) + kSendJobLogEvery;
}

void Worker::Touch(MonotonicTime now, const std::optional<v1::JobProgress>& progress,
                   std::string_view log, Held* held) {
  const v1::Job& job = held->item->job();
  settlements_.Touch(job, stream(), progress, log);
  held->touch_at = now + FromProto(job.lease_duration()) / 3;
  if (!std::exchange(held->touching, true)) held->touching_since = now;
}

void Worker::SendLog(MonotonicTime now, Held* held) {
  const WorkItem& item = *held->item;
  std::string log;
  {
    const absl::MutexLock lock(&item.mutex_);
    held->log_version_sent = item.log_version_.load();
    // Each invalid byte grows to three. The server cuts the start, whereas a limit cuts the end.
    log = ReportText(item.log_, 3 * kWorkItemLogBytesMax);
  }
  held->log_sent_at = now;
  next_log_ = now + kPauseBetweenJobLogs;
  Touch(now, TakeProgress(now, held), log, held);
}

bool Worker::TouchIfDue(MonotonicTime now, Held* held) {
  const std::optional<v1::JobProgress> progress = TakeProgress(now, held);
  const bool is_due = held->touch_at <= now || progress.has_value();
  if (!is_due && !held->touching) return true;
  if (is_due) Touch(now, progress, {}, held);
  const absl::Duration interval = FromProto(held->item->job().lease_duration()) / 3;
  return now - held->touching_since < client_->latency_.Limit(interval);
}

MonotonicTime Worker::TouchLeases(MonotonicTime now) {
  MonotonicTime next = MonotonicTime::InfiniteFuture();
  if (stream() == nullptr) return next;
  absl::Duration overdue;
  Held* first_log = nullptr;
  MonotonicTime log_due = MonotonicTime::InfiniteFuture();
  for (auto* jobs : {&running_, &unstarted_}) {
    for (auto& [lease, held] : *jobs) {
      if (held.item->cancelled_.load() && !held.item->timed_out()) continue;
      if (!TouchIfDue(now, &held)) overdue = std::max(overdue, now - held.touching_since);
      next = std::min(next, held.touch_at);
      if (const MonotonicTime due = LogDue(held); due < log_due) {
        first_log = &held;
        log_due = due;
      }
    }
  }
  if (first_log != nullptr) {
    if (std::max(log_due, next_log_) <= now) SendLog(now, first_log);
    next = std::min(next, std::max(log_due, next_log_));
  }
  if (overdue > absl::ZeroDuration()) SuspectLink(now, overdue);
  return next;
}

}  // namespace holdfast

#include "server/engine/shard/job_waits.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "base/mutant.h"
#include "queue/history_queries.h"
#include "queue/model/command.h"
#include "queue/model/job_news.h"
#include "queue/model/job_views.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

// The router's ids stay below it.
constexpr WaitId kFirstPeerWait(uint64_t{1} << 63);

bool EndsJobWait(const JobWait& wait, const JobView& view) {
  if (view.job.ending != Ending::kNone || view.job.state == JobState::kBuried) return true;
  return wait.known_progress.has_value() && view.note.has_value() && view.note->is_progress() &&
         ProgressVersionOf(*view.note) != *wait.known_progress;
}

absl::Status WaitEndedByStop() { return absl::UnavailableError("the node is stopping"); }

}  // namespace

absl::Status QueueHasTooManyWaits(std::string_view queue, size_t waits) {
  return absl::ResourceExhaustedError(
      absl::StrCat(waits, " calls are waiting for jobs of queue ", std::string(queue),
                   "; the remaining room is kept for other queues"));
}

void JobWaits::Add(WaitId id, JobWait wait, size_t queue_share, QueryDone done) {
  Resume(
      {.id = id, .request = std::move(wait), .queue_share = queue_share, .done = std::move(done)});
}

void JobWaits::Resume(MovingWait wait) {
  if (draining_ && wait.request.wait > absl::ZeroDuration()) {
    return std::move(wait.done)(FailedQuery(WaitEndedByStop()));
  }
  if (!wait.queue.empty()) ++by_queue_[wait.queue];
  Begin(std::move(wait), nullptr);
}

WaitId JobWaits::AddForPeer(MovingWait wait, OnSeen on_seen) {
  const WaitId id(kFirstPeerWait.value() + stays_);
  wait.id = id;
  Begin(std::move(wait), std::move(on_seen));
  return id;
}

void JobWaits::Begin(MovingWait wait, OnSeen on_seen) {
  CHECK(parts_.executor->IsCurrent());
  const WaitId id = wait.id;
  const uint64_t stay = ++stays_;
  const bool lasts = wait.request.wait > absl::ZeroDuration();
  const Ending ending = wait.queue.empty() ? Ending::kPurged : Ending::kUnknown;
  if (waits_.empty()) Listen(true);
  const int64_t deadline =
      parts_.executor->MonotonicMicros() + absl::ToInt64Microseconds(wait.request.wait);
  by_job_.emplace(wait.request.job, id);
  if (lasts) by_deadline_.emplace(deadline, id);
  waits_.emplace(id, Wait{.request = std::move(wait.request),
                          .done = std::move(wait.done),
                          .on_seen = std::move(on_seen),
                          .stay = stay,
                          .deadline_micros = deadline,
                          .queue_share = wait.queue_share,
                          .queue = std::move(wait.queue),
                          .ending = ending,
                          .is_late = !lasts});
  SetTimer();
  parts_.barriers->AfterBarrier(
      [this, id, stay](const absl::Status& status) { Confirmed(id, stay, status); });
}

std::vector<MovingWait> JobWaits::TakeOwn() {
  std::vector<MovingWait> taken;
  const int64_t now = parts_.executor->MonotonicMicros();
  while (!waits_.empty() && waits_.begin()->first < kFirstPeerWait) {
    const WaitId id = waits_.begin()->first;
    Wait wait = Remove(waits_.begin());
    wait.request.wait = absl::Microseconds(std::max<int64_t>(wait.deadline_micros - now, 0));
    taken.push_back({.id = id,
                     .request = std::move(wait.request),
                     .queue_share = wait.queue_share,
                     .queue = std::move(wait.queue),
                     .done = std::move(wait.done)});
  }
  return taken;
}

void JobWaits::Cancel(WaitId id) {
  CHECK(parts_.executor->IsCurrent());
  Fail(id, absl::CancelledError("the wait was cancelled"));
}

JobWaits::Wait* JobWaits::Find(WaitId id, uint64_t stay) {
  const auto it = waits_.find(id);
  return it != waits_.end() && it->second.stay == stay ? &it->second : nullptr;
}

void JobWaits::Confirmed(WaitId id, uint64_t stay, const absl::Status& status) {
  Wait* const wait = Find(id, stay);
  if (wait == nullptr) return;
  if (!status.ok()) return Fail(id, status);
  wait->phase = Phase::kIdle;
  Wake(id, wait);
}

// --- What wakes a wait.

// A caller waits for these answers, so the first reads of a turn of the loop start at once.
void JobWaits::ReadNews() {
  const bool has_backlog = reads_scheduled_;
  TakeNews();
  if (!has_backlog) StartReads();
}

void JobWaits::TakeNews() {
  for (const JobNews& news : JobNewsFeed(parts_.machine).Take()) {
    for (auto it = by_job_.lower_bound({news.job, WaitId()});
         it != by_job_.end() && it->first == news.job; ++it) {
      Wait& wait = waits_.at(it->second);
      if (news.kind == JobNews::Kind::kProgress && !wait.request.known_progress.has_value()) {
        continue;
      }
      if (news.kind == JobNews::Kind::kLeft && wait.end_time == LogTime()) {
        wait.ending = news.ending;
        wait.end_time = parts_.machine->now();
        wait.successor = news.successor;
      }
      Wake(it->second, &wait);
    }
  }
}

void JobWaits::Installed() {
  if (waits_.empty()) return;
  Listen(true);
  for (auto& [id, wait] : waits_) {
    if (wait.end_time == LogTime()) wait.ending = Ending::kUnknown;
    if (!MutantIs(Mutant::kWaiterMissesSnapshot)) Wake(id, &wait);
  }
}

void JobWaits::OnLeader(ReplicaId leader) {
  if (leader == ReplicaId()) {
    give_up_micros_ =
        std::min(give_up_micros_, parts_.executor->MonotonicMicros() + kLeaderlessMicrosMax);
    return SetTimer();
  }
  give_up_micros_ = INT64_MAX;
  const ReplicaId before = std::exchange(last_leader_, leader);
  if (MutantIs(Mutant::kWaiterLostInFailover) && before != ReplicaId() && before != leader) {
    by_job_.clear();
  }
}

void JobWaits::SetTimer() {
  if (by_deadline_.empty()) return;
  const int64_t next = std::min(by_deadline_.begin()->first, give_up_micros_);
  // A timer cannot be cancelled, so none is set while an earlier one will look again.
  if (!timers_.empty() && *timers_.begin() <= next) return;
  timers_.insert(next);
  parts_.executor->RunAt(next, [this, next] {
    timers_.erase(next);
    OnTimer();
  });
}

void JobWaits::OnTimer() {
  const int64_t now = parts_.executor->MonotonicMicros();
  if (now >= give_up_micros_) {
    FailLasting(WaitId(UINT64_MAX),
                absl::UnavailableError(
                    "this node knows no leader of the job's shard, so it may miss the job's end"));
  }
  while (!by_deadline_.empty() && by_deadline_.begin()->first <= now) {
    const WaitId id = by_deadline_.begin()->second;
    by_deadline_.erase(by_deadline_.begin());
    Wait& wait = waits_.at(id);
    wait.is_late = true;
    Wake(id, &wait);
  }
  SetTimer();
}

void JobWaits::Wake(WaitId id, Wait* wait) {
  if (wait->phase == Phase::kReading) wait->is_outdated = true;
  if (wait->phase != Phase::kIdle) return;
  wait->phase = Phase::kDue;
  due_.push_back(id);
  ScheduleReads();
}

// --- Reading.

void JobWaits::ScheduleReads() {
  if (due_.empty() || std::exchange(reads_scheduled_, true)) return;
  parts_.executor->Post([this] {
    reads_scheduled_ = false;
    StartReads();
  });
}

// Each read schedules the next ones when it ends.
void JobWaits::StartReads() {
  for (size_t room = kReadsMax - reads_; room > 0 && !due_.empty();) {
    const WaitId id = due_.front();
    due_.pop_front();
    const auto it = waits_.find(id);
    if (it == waits_.end() || it->second.phase != Phase::kDue) continue;
    Wait& wait = it->second;
    // A snapshot is being installed, and its end wakes all waits.
    if (parts_.applier->stopped() && !wait.is_late) {
      wait.phase = Phase::kIdle;
      continue;
    }
    wait.phase = Phase::kReading;
    --room;
    ++reads_;
    const JobQuery query = {.job = wait.request.job,
                            .stale = true,
                            .failures_max = 1,
                            .with_finished = true,
                            .with_note = true,
                            .with_payload = false};
    parts_.queries->Ask(query, [this, id, stay = wait.stay](QueryResult result) {
      if (parts_.executor->IsCurrent()) return OnRead(id, stay, std::move(result));
      parts_.executor->Post([this, id, stay, result = std::move(result)]() mutable {
        OnRead(id, stay, std::move(result));
      });
    });
  }
}

void JobWaits::OnRead(WaitId id, uint64_t stay, QueryResult result) {
  --reads_;
  ScheduleReads();
  const auto it = waits_.find(id);
  if (it == waits_.end() || it->second.stay != stay) return;
  // The read may have seen the first part of an entry.
  TakeNews();
  Wait& wait = it->second;
  if (std::optional<QueryResult> answer = Judge(id, &wait, std::move(result))) {
    return Answer(it, *std::move(answer));
  }
  wait.phase = Phase::kIdle;
  if (std::exchange(wait.is_outdated, false)) Wake(id, &wait);
}

std::optional<QueryResult> JobWaits::Judge(WaitId id, Wait* wait, QueryResult result) {
  if (!result.status.ok()) return result;
  if (result.jobs.empty()) {
    if (wait->is_outdated) return std::nullopt;
    if (wait->queue.empty()) return result;
    result.code = OutcomeCode::kOk;
    JobView& left = result.jobs.emplace_back();
    left.queue = wait->queue;
    left.job.id = wait->request.job;
    left.job.ending = wait->ending;
    AsFinished finished(left.job);
    finished.set_end_time(wait->end_time != LogTime() ? wait->end_time : parts_.machine->now());
    finished.ClearRecord();
    if (wait->successor != JobId()) left.note = JobNote{.successor = wait->successor};
    return result;
  }
  const JobView& view = result.jobs.front();
  if (!IsInScope(view.queue, wait->request.scope)) {
    result.jobs.clear();
    result.code = OutcomeCode::kJobNotFound;
    return result;
  }
  if (wait->is_late || EndsJobWait(wait->request, view)) return result;
  if (wait->queue.empty()) {
    if (const absl::Status room = EnterQueue(id, wait, view.queue); !room.ok())
      return FailedQuery(room);
  }
  // The job has outlasted any snapshot.
  if (!wait->is_outdated && wait->end_time == LogTime()) wait->ending = Ending::kPurged;
  return std::nullopt;
}

absl::Status JobWaits::EnterQueue(WaitId id, Wait* wait, const std::string& queue) {
  wait->queue = queue;
  // Another node counts its waits itself.
  if (id >= kFirstPeerWait) {
    std::move(wait->on_seen)(queue);
    return absl::OkStatus();
  }
  const size_t others = by_queue_[queue]++;
  if (others > 0 && others >= wait->queue_share) return QueueHasTooManyWaits(queue, others);
  return absl::OkStatus();
}

// --- Answering.

JobWaits::Wait JobWaits::Remove(Waits::iterator it) {
  const WaitId id = it->first;
  Wait wait = std::move(it->second);
  by_job_.erase({wait.request.job, id});
  by_deadline_.erase({wait.deadline_micros, id});
  const auto counted = id < kFirstPeerWait ? by_queue_.find(wait.queue) : by_queue_.end();
  if (counted != by_queue_.end() && --counted->second == 0) by_queue_.erase(counted);
  waits_.erase(it);
  if (waits_.empty()) Listen(false);
  return wait;
}

void JobWaits::Answer(Waits::iterator it, QueryResult result) {
  Remove(it).done(std::move(result));
}

void JobWaits::Fail(WaitId id, const absl::Status& why) {
  if (const auto it = waits_.find(id); it != waits_.end()) Answer(it, FailedQuery(why));
}

void JobWaits::FailLasting(WaitId end, const absl::Status& why) {
  std::vector<WaitId> failed;
  for (const auto& [deadline, id] : by_deadline_) {
    if (id < end) failed.push_back(id);
  }
  for (const WaitId id : failed) Fail(id, why);
}

void JobWaits::FailAll(const absl::Status& why) {
  std::vector<WaitId> failed;
  failed.reserve(waits_.size());
  for (const auto& [id, wait] : waits_) failed.push_back(id);
  for (const WaitId id : failed) Fail(id, why);
}

void JobWaits::Drain() {
  draining_ = true;
  FailLasting(kFirstPeerWait, WaitEndedByStop());
}

// Later waits fail at their barrier.
void JobWaits::Stop() {
  Drain();
  while (!waits_.empty()) Answer(waits_.begin(), FailedQuery(WaitEndedByStop()));
}

void JobWaits::Listen(bool on) {
  JobNewsFeed feed(parts_.machine);
  feed.Listen(on);
  if (!on) feed.Take();
  log_->WantCommitsAtOnce(on);
}

}  // namespace holdfast

#include "server/services/push/queue_pusher.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <memory>
#include <numeric>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutant.h"
#include "queue/group_queries.h"
#include "queue/history_queries.h"
#include "queue/machine.h"
#include "queue/model/command_warning.h"
#include "queue/model/ended_lease.h"
#include "queue/model/feature_level.h"
#include "queue/model/group_rules.h"
#include "queue/model/job_times.h"
#include "queue/model/retiming.h"
#include "queue/travel_queries.h"
#include "server/engine/codec/former_clusters.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/codec/unmatched_label.h"
#include "server/engine/shard/offer.h"
#include "server/engine/warning_log.h"
#include "server/services/push/answer_secrets.h"
#include "server/services/push/copy_delays.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

constexpr int64_t kPushReviewMicros = 100'000;
constexpr int64_t kResumeCheckMicros = 1'000'000;
constexpr int64_t kBackedUpMicrosMax = 1'000'000;
constexpr uint32_t kReadyJobsCompared = 8;
constexpr size_t kResumeWatchersMax = 32;
constexpr int64_t kTurnCheckMicros = 20'000;
constexpr int64_t kCopyOrderCheckMicros = 10'000'000;
constexpr int64_t kTakeOverMicrosMax = 10'000'000;
// After it has retired, or after its last answer: how long it repeats commands that fail.
constexpr int64_t kRetiredPatienceMicros = 5'000'000;
// By then, the leases of earlier leaders have ended.
constexpr int64_t kOldLeasesMicros = 30'000'000;
constexpr LogDuration kAfterGroupHold = LogDuration::Seconds(1);
constexpr LogDuration kHungJobRestMax = LogDuration::Seconds(60);
// A request begins only if the lease outlasts its timeout by this much.
constexpr LogDuration kPushLeaseLeftMin = LogDuration::Seconds(10);

uint64_t MeanJobBytesOf(const QueueRecord& queue) {
  const uint64_t jobs =
      std::accumulate(std::begin(queue.counts), std::end(queue.counts), uint64_t{0});
  return queue.bytes / std::max<uint64_t>(jobs, 1);
}

uint64_t PushJobsIn(JobState state, const QueueRecord& queue) {
  return queue.counts[static_cast<int>(state)];
}

// nullopt: this replica has seen no job finish.
std::optional<int64_t> MeanRunMicrosOf(const JobTimes* times) {
  if (times == nullptr) return std::nullopt;
  const auto& counts = times->run.counts;
  const uint64_t jobs = std::accumulate(counts.begin(), counts.end(), uint64_t{0});
  if (jobs == 0) return std::nullopt;
  return static_cast<int64_t>(times->run.sum_micros / static_cast<double>(jobs));
}

// Warns of copies without a group in an ordered queue. No call waits for a copy, so only the log
// and the metric show it.
void WarnOfUngroupedCopies(const PushRoute& route, int64_t now_micros, Engine* engine) {
  for (size_t place = 0; place < route.lines.size(); ++place) {
    PushLine& line = *route.lines[place];
    if (!std::exchange(line.has_ungrouped_copy, false) || now_micros < line.order_check_micros) {
      continue;
    }
    line.order_check_micros = now_micros + kCopyOrderCheckMicros;
    // Stale, because the queue's shard may have no quorum.
    engine->Ask(QueueQuery{.queue = route.settings->subscribers[place].queue, .stale = true},
                [](const QueueResult& found) {
                  if (found.queues.empty() || !IsOrdered(found.queues.front().options)) return;
                  NoteWarning(*WarningKindOf(WarningCause::kJobWithoutGroup),
                              found.queues.front().name);
                });
  }
}

}  // namespace

QueuePusher::QueuePusher(Parts parts, const QueueRecord& queue)
    : parts_(std::move(parts)),
      loop_(parts_.host->loop()),
      id_(queue.id),
      name_(queue.name),
      created_micros_(loop_->MonotonicMicros()),
      pauses_(queue.total_pauses),
      calls_(loop_, [this] { PumpSoon(); }),
      intake_({.loop = loop_,
               .engine = parts_.engine,
               .calls = &calls_,
               .queue = name_,
               .on_job = [this](TakenJob taken) { OnJob(std::move(taken)); },
               .may_pass_on = [this] { return KnowsCopyDelays(); }}),
      jobs_({.engine = parts_.engine,
             .calls = &calls_,
             .intake = &intake_,
             .shares = parts_.shares,
             .board = parts_.board,
             .moment = [this] { return Moment(); },
             .is_stopped = std::bind_front(&QueuePusher::IsStopped, this)}),
      waker_({.loop = loop_, .engine = parts_.engine, .calls = &calls_, .queue = name_}) {}

// --- Settings.

void QueuePusher::Configure(const PushRow& push) {
  if (route_ == nullptr) {
    OpenHolder();
  } else if (route_->version == push.version) {
    return;
  }
  // With settings that it cannot read, the jobs wait.
  auto route = std::make_shared<PushRoute>(
      PushRoute{.queue = name_,
                .version = push.version,
                .settings = std::make_shared<const PushSettings>(
                    DecodePushSettings(push.settings).value_or(PushSettings())),
                .reported_paths = parts_.reported_paths});
  for (const PushSubscriber& subscriber : route->settings->subscribers) {
    PushLine& line = *route->lines.emplace_back(LineFor(subscriber));
    if (subscriber.queue.empty()) {
      line.gate.Configure(route->settings->concurrency, route->settings->timeout,
                          route->settings->pace);
    } else {
      line.gate.Configure(PushLine::kCopiesMax);
    }
    parts_.board->Show(line.row, line.gate, nullptr);
  }
  // A subscriber that leaves takes its hold with it.
  const auto ends_hold = [&route, now = loop_->MonotonicMicros()](const auto& line) {
    return !line->gate.IsFlowing(now) && std::ranges::count(route->lines, line) == 0;
  };
  if (route_ != nullptr && std::ranges::any_of(route_->lines, ends_hold)) WakeJobs();
  const auto has_left = [&route](const PushSubscriber& old) {
    return std::ranges::count(route->settings->subscribers, old.name, &PushSubscriber::name) == 0;
  };
  if (route_ != nullptr && std::ranges::any_of(route_->settings->subscribers, has_left)) {
    waker_.Start(route->settings);
    jobs_.OutdateAll();
  }
  jobs_.CloseAll();
  HideLines(route.get());
  route_ = std::move(route);
  intake_.CancelWait();
  PumpSoon();
}

void QueuePusher::TakeOver() {
  const QueueRecord* const queue = FindRecord();
  if (queue == nullptr) return;
  const int64_t now = loop_->MonotonicMicros();
  old_holds_end_ = now + kHoldMax.micros();
  if (route_->settings->pace == PushPace::kFixed) return;
  // Then the leases and run times are those of accepted jobs. IronMQ's queues always allow a 202.
  const bool acks_later = route_->settings->ack_later && route_->settings->iron_project.empty();
  if (acks_later || PushJobsIn(JobState::kReserved, *queue) == 0) return;
  // The leases of a leader that has died end early, but its requests go on at the receiver.
  const int64_t longest = std::min(route_->settings->timeout.micros(), kTakeOverMicrosMax);
  const std::optional<int64_t> usual =
      MeanRunMicrosOf(HistoryQueries(parts_.host->machine()).FindTimes(id_));
  start_micros_ = now + std::min(usual.value_or(0), longest);
  start_micros_max_ = now + std::min(2 * usual.value_or(longest), longest);
}

void QueuePusher::OpenHolder() {
  auto ended = [loop = loop_, weak = weak_from_this()](const EndedLease& lease) {
    if (lease.why == EndedLease::Why::kCancelling) return;  // its next settlement ends the job
    loop->Post([weak, lease] {
      const std::shared_ptr<QueuePusher> self = weak.lock();
      if (self == nullptr) return;
      self->jobs_.LoseLease({lease.job, lease.token});
      self->PumpSoon();
    });
  };
  holder_ = parts_.engine->OpenHolder(LeasesAtClose::kRelease, std::move(ended));
}

std::shared_ptr<PushLine> QueuePusher::LineFor(const PushSubscriber& subscriber) {
  for (size_t place = 0; route_ != nullptr && place < route_->lines.size(); ++place) {
    const PushSubscriber& old = route_->settings->subscribers[place];
    if (old.name == subscriber.name && old.url == subscriber.url && old.queue == subscriber.queue) {
      return route_->lines[place];
    }
  }
  auto line = std::make_shared<PushLine>();
  if (!subscriber.queue.empty()) return line;
  line->server = parts_.servers->Find(subscriber.url);
  line->row = parts_.board->AddSubscriber(name_, SubscriberLabel(subscriber.name));
  return line;
}

void QueuePusher::HideLines(const PushRoute* next) {
  if (route_ == nullptr) return;
  for (const std::shared_ptr<PushLine>& line : route_->lines) {
    if (next == nullptr || std::ranges::count(next->lines, line) == 0) {
      parts_.board->RemoveSubscriber(line->row);
    }
  }
}

void QueuePusher::Retire() {
  is_retired_ = true;
  ExtendPatience();
  waker_.Stop();
  Watch(false);
  jobs_.CloseAll();
  HideLines(nullptr);
  intake_.CancelWait();
  PumpSoon();
}

void QueuePusher::ExtendPatience() {
  jobs_.set_patience_end(loop_->MonotonicMicros() + kRetiredPatienceMicros);
}

const QueueRecord* QueuePusher::FindRecord() const {
  return is_retired_ ? nullptr : parts_.host->machine().FindQueue(id_);
}

// Configure and Retire come a little later than the change.
bool QueuePusher::HasCurrentRoute() const {
  const QueueRecord* const queue = FindRecord();
  return queue != nullptr && queue->push != nullptr && queue->push->version == route_->version;
}

PushMoment QueuePusher::Moment() {
  moment_.now = parts_.host->Now();
  moment_.micros = loop_->MonotonicMicros();
  moment_.is_crowded = parts_.shares->IsCrowded(jobs_.load());
  moment_.outbox = nullptr;
  if (const QueueRecord* const queue = FindRecord()) {
    const QueueOptions& options = queue->options;
    moment_.retry = PolicyOr(options.retry, parts_.host->machine().default_retry());
    moment_.has_rate = !options.max_rate.none() || HasGroupRates(*queue);
    // The label goes with the push settings, but jobs may still be held then.
    if (queue->push != nullptr) moment_.keeps_unmatched = KeepsUnmatchedJobs(options);
    moment_.keeps_record = options.keep_finished > LogDuration();
    moment_.is_paused = std::max(queue->paused_until, queue->held_until) > moment_.now;
    moment_.held_groups = queue->groups->waiting[static_cast<size_t>(GroupWait::kHold)];
    moment_.outbox = &TravelQueries(parts_.host->machine()).outbox();
  }
  return moment_;
}

bool QueuePusher::KnowsCopyDelays() {
  if (is_retired_) return true;
  const auto on_read = [weak = weak_from_this()] {
    if (const std::shared_ptr<QueuePusher> self = weak.lock()) self->PumpSoon();
  };
  const int64_t until =
      RefreshCopyDelays(*route_, {.loop = loop_, .engine = parts_.engine, .on_read = on_read});
  if (until != 0) PumpAt(until);
  return until == 0;
}

void QueuePusher::OnJob(TakenJob taken) {
  // The queue may have been deleted, and another may have its name.
  if (!HasCurrentRoute() || taken.job.queue != id_) return intake_.GiveBack(taken.job);
  last_job_micros_ = loop_->MonotonicMicros();
  jobs_.Add(std::move(taken), route_);
}

// --- The pump.

void QueuePusher::PumpSoon() {
  if (std::exchange(is_pump_posted_, true)) return;
  loop_->Post([weak = weak_from_this()] {
    const std::shared_ptr<QueuePusher> self = weak.lock();
    if (self == nullptr) return;
    self->is_pump_posted_ = false;
    self->Pump();
  });
}

void QueuePusher::PumpAt(int64_t micros) {
  timer_.Set(loop_, micros, weak_from_this(), [this] { Pump(); });
}

void QueuePusher::Pump() {
  if (is_finished_) return;
  intake_.PassOn();
  const PushMoment at = Moment();
  if (at.micros >= review_micros_) {
    review_micros_ = at.micros + kPushReviewMicros;
    MakeWay(at);
    jobs_.Review();
  }
  FollowResume(at);
  waker_.Pump();
  PassTurns(at);
  for (size_t place = 0; place < route_->lines.size(); ++place) Dispatch(place, at);
  Reserve(at);
  WarnOfUngroupedCopies(*route_, at.micros, parts_.engine);
  const bool has_work = jobs_.load().jobs > 0 || !calls_.idle() ||
                        (intake_.has_returns() && at.micros < jobs_.patience_end());
  if (!is_retired_ || has_work) return SetTimer(at);
  is_finished_ = true;
  // This also frees the jobs of a reserve whose outcome is unknown.
  parts_.engine->CloseHolder(holder_, LeasesAtClose::kRelease);
  parts_.on_finished();
}

void QueuePusher::NoteResume() {
  const QueueRecord* const queue = FindRecord();
  if (queue == nullptr || std::exchange(pauses_, queue->total_pauses) == queue->total_pauses ||
      queue->pause != LogDuration()) {
    return;
  }
  is_resumed_ = true;
  PumpSoon();
}

void QueuePusher::Watch(bool is_waiting) {
  if (is_waiting == is_watching_) return;
  if (!is_waiting) {
    std::erase(*parts_.watchers, this);
  } else if (parts_.watchers->size() < kResumeWatchersMax) {
    parts_.watchers->push_back(this);
  } else {
    return;
  }
  is_watching_ = is_waiting;
}

void QueuePusher::FollowResume(const PushMoment& at) {
  NoteResume();
  const QueueRecord* const queue = FindRecord();
  if (!std::exchange(is_resumed_, false) || queue == nullptr) return;
  for (const std::shared_ptr<PushLine>& line : route_->lines) {
    line->gate.Resume(at.micros);
    parts_.board->Show(line->row, line->gate, nullptr);
  }
  if (PushJobsIn(JobState::kDelayed, *queue) > 0 || jobs_.load().jobs > 0) WakeJobs();
}

void QueuePusher::WakeJobs() {
  if (MutantIs(Mutant::kResumeLeavesJobs)) return;
  waker_.Start();
}

bool QueuePusher::AwaitsLastLeader(const QueueRecord& queue, const PushMoment& at) {
  if (at.micros >= start_micros_max_) return false;
  if (at.micros >= start_micros_ && PushJobsIn(JobState::kReserved, queue) == 0) {
    start_micros_max_ = 0;
    return false;
  }
  PumpAt(std::max(start_micros_, std::min(at.micros + kTurnCheckMicros, start_micros_max_)));
  return true;
}

// While all lines are backed up, nothing is reserved. If a ready job would pass those in a line,
// they are closed, and the review sends them back.
void QueuePusher::MakeWay(const PushMoment& at) {
  if (FindRecord() == nullptr || at.micros - last_job_micros_ <= kBackedUpMicrosMax ||
      route_->Demand(at) > 0 || !route_->IsBackedUp(at)) {
    return;
  }
  const Machine& machine = parts_.host->machine();
  const Offer offer = OfferNow(machine, {name_}, kReadyJobsCompared, at.now);
  for (const Offer::Head& head : offer.heads) {
    const Job* const ready = head.job == JobId() ? nullptr : machine.FindHotJob(head.job);
    for (const std::shared_ptr<PushLine>& line : route_->lines) {
      if (ready == nullptr || !line->waiting.WouldPass(*ready)) continue;
      while (!line->waiting.empty()) line->waiting.front()->Close();
    }
  }
}

void QueuePusher::PassTurns(const PushMoment& at) {
  const bool is_settled = at.micros >= created_micros_ + kOldLeasesMicros;
  jobs_.PassTurns({.machine = &parts_.host->machine(),
                   .queue = FindRecord(),
                   .route = route_.get(),
                   .holder = holder_,
                   .is_paused = at.is_paused,
                   .trusts_cold_jobs = route_->settings->ack_later && is_settled},
                  at);
}

uint64_t QueuePusher::Demand(const QueueRecord& queue, const PushMoment& at) const {
  uint64_t jobs = route_->Demand(at);
  jobs -= std::min(jobs, jobs_.awaiting_turn());
  const GroupTotals& groups = *queue.groups;
  const bool had_hold =
      groups.held_until != LogTime() && at.now < groups.held_until + kAfterGroupHold;
  if (!had_hold || !route_->OrdersCopies()) return jobs;
  // One job of a group is enough to find out whether there is room again.
  return std::min(jobs, std::max<uint64_t>(groups.turns, 1) + PushJobsIn(JobState::kReady, queue) -
                            groups.ready);
}

void QueuePusher::Reserve(const PushMoment& at) {
  const QueueRecord* const queue = FindRecord();
  if (queue == nullptr || queue->push == nullptr || AwaitsLastLeader(*queue, at)) {
    return intake_.Pump({});
  }
  const uint64_t room = parts_.shares->Room(jobs_.load(), MeanJobBytesOf(*queue));
  intake_.Pump({.jobs = std::min(Demand(*queue, at), room),
                .available = PushableJobs(parts_.host->machine(), name_),
                .one_by_one = queue->options.group_runs,
                .holder = holder_,
                .lease = route_->settings->timeout + HeldJobs::kLeaseMargin});
}

void QueuePusher::SetTimer(const PushMoment& at) {
  if (jobs_.load().jobs > 0) PumpAt(review_micros_);
  if (intake_.rest_until() != 0) PumpAt(intake_.rest_until());
  const QueueRecord* const queue = FindRecord();
  const bool may_be_resumed = at.micros < old_holds_end_ && route_->PutsJobsAside() &&
                              queue != nullptr && PushJobsIn(JobState::kDelayed, *queue) > 0;
  if (may_be_resumed || waker_.is_active()) PumpAt(at.micros + kResumeCheckMicros);
  bool is_waiting = false;
  for (const std::shared_ptr<PushLine>& line : route_->lines) {
    const int64_t wait = line->gate.Wait(at.micros);
    is_waiting |= wait > 0;
    if (wait > 0) PumpAt(at.micros + std::min(wait, kResumeCheckMicros));
  }
  Watch(is_waiting && !is_retired_);
}

// --- Requests.

void QueuePusher::Displace(size_t place, const PushMoment& at) {
  PushLine& line = *route_->lines[place];
  for (uint32_t left = std::exchange(line.displaced, 0); left > 0 && !line.waiting.empty();
       --left) {
    const std::shared_ptr<HeldJob> job = line.waiting.back()->shared_from_this();
    job->LeaveLine(place);
    jobs_.Advance(job.get(), at);
    PumpSoon();
  }
}

void QueuePusher::Dispatch(size_t place, const PushMoment& at) {
  PushLine& line = *route_->lines[place];
  if (line.server != nullptr) line.gate.Age(at.micros);
  Displace(place, at);
  while (!line.waiting.empty()) {
    const bool has_slot = line.gate.Slots(at.micros) > 0;
    if (!has_slot && line.gate.IsFlowing(at.micros)) return;
    const std::shared_ptr<HeldJob> job = line.waiting.front()->shared_from_this();
    if (!has_slot) {
      job->LeaveLine(place);
    } else if (MaySend(*job, at)) {
      if (!TakeTurn(&line, at)) return PumpAt(at.micros + kTurnCheckMicros);
      Send(job, place, at);
      continue;
    } else {
      job->Close();
    }
    // It may join a line that has had its turn.
    jobs_.Advance(job.get(), at);
    PumpSoon();
  }
}

bool QueuePusher::TakeTurn(PushLine* line, const PushMoment& at) {
  const bool has_turn = line->server->TryBegin({.id = line,
                                                .in_flight = line->gate.in_flight(),
                                                .timeout = route_->settings->timeout.micros(),
                                                .latency = line->gate.latency(),
                                                .never_waits = !line->gate.adapts()},
                                               at.micros);
  if (std::exchange(line->awaits_turn, !has_turn) == has_turn) {
    parts_.board->ShowTurn(line->row, !has_turn);
  }
  return has_turn;
}

bool QueuePusher::IsStopped(const HeldJob& job, const PushMoment& at) const {
  const QueueRecord* const queue = FindRecord();
  if (queue == nullptr) return true;
  const Machine& machine = parts_.host->machine();
  const Job* const hot = machine.FindHotJob(job.job().id);
  const Job& row = hot != nullptr && !IsHidden(*hot) ? *hot : job.job();
  bool has_expired = ExpiryOf(row, *queue) <= at.now;
  if (MutantIs(Mutant::kHeldJobIgnoresTtl)) has_expired = false;
  if (has_expired) return true;
  if (MutantIs(Mutant::kHeldJobIgnoresPause)) {
    if (!job.IsUntouched()) return false;
  }
  if (at.is_paused) return true;
  if (!HasGroup(row) || queue->groups->overridden.paused == 0) return false;
  // A cold group may be paused. The next reserve finds out.
  const GroupRecord* const group = GroupQueries(machine).FindHot(row.group);
  return group == nullptr || group->state.overrides->paused;
}

// News of a lease's end comes a little late, so this asks the machine.
bool QueuePusher::MaySend(const HeldJob& job, const PushMoment& at) const {
  if (!HasCurrentRoute() || IsStopped(job, at)) return false;
  const Job& held = job.job();
  if (held.due < at.now + route_->settings->timeout + kPushLeaseLeftMin) return false;
  const Machine& machine = parts_.host->machine();
  const Job* const hot = machine.FindHotJob(held.id);
  if (hot == nullptr) return !machine.IsJobKnown(held.id) && machine.IsAlive(held);
  return hot->token == held.token && !hot->is_cancelled && hot->state == JobState::kReserved &&
         machine.IsAlive(*hot);
}

void QueuePusher::Send(const std::shared_ptr<HeldJob>& job, size_t place, const PushMoment& at) {
  PushLine& line = *route_->lines[place];
  PushAttempt attempt = job->BeginRequest(place, at);
  attempt.queue = name_;
  attempt.former_cluster =
      ClusterOfJob(parts_.host->machine().catalog().rows(), attempt.job.id, "");
  const SubscriberGate::Ticket ticket = line.gate.Begin(at.micros, job->NextTryAt(place, at));
  auto answered = [this, job, place, ticket](PushAnswer answer) {
    OnAnswer(job.get(), place, ticket, std::move(answer));
  };
  parts_.board->Show(line.row, line.gate, nullptr);
  parts_.sender->Send(std::move(attempt), calls_.Await(std::move(answered)));
}

bool QueuePusher::HasOtherJobs(const PushLine& line) const {
  const QueueRecord* const queue = FindRecord();
  return !line.waiting.empty() || (queue != nullptr && PushJobsIn(JobState::kReady, *queue) > 0);
}

void QueuePusher::OnAnswer(HeldJob* job, size_t place, const SubscriberGate::Ticket& ticket,
                           PushAnswer answer) {
  if (!IsPushSuccess(answer)) {
    HideSubscriberSecrets(job->route().settings->subscribers[place], &answer);
  }
  const PushMoment at = Moment();
  PushLine& line = *job->route().lines[place];
  const ReceiverPace::Result result = line.gate.ResultOf(ticket, answer, at.micros);
  line.server->End(ticket.pace.micros, result == ReceiverPace::Result::kServed, at.micros);
  LogDuration rest = line.gate.End(ticket, answer, at.micros);
  // The retries of a few jobs that hang would otherwise keep the few slots.
  const bool has_hung = result == ReceiverPace::Result::kTimedOut && answer.status_code == 0;
  if (has_hung && line.gate.is_cold() && HasOtherJobs(line)) {
    const LogDuration timeout = job->route().settings->timeout;
    rest = std::max(rest, std::min(timeout + timeout, kHungJobRestMax));
  }
  parts_.board->Show(line.row, line.gate, &answer);
  if (is_retired_) ExtendPatience();
  job->EndRequest(place, std::move(answer), rest, at);
  jobs_.Advance(job, at);
}

}  // namespace holdfast

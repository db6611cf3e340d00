#include "queue/testing/oracle.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "queue/model/lost_jobs.h"
#include "queue/model/retry_delay.h"
#include "queue/model/workflow.h"

namespace holdfast {
namespace {

constexpr LogDuration kDay = LogDuration::Seconds(86'400);
constexpr uint32_t kUrgentBelow = 1024;

// min(backoff_max, backoff_min * multiplier^(n-1)) for the n-th failure.
LogDuration Backoff(const RetryPolicy& retry, uint32_t n) {
  LogDuration most = kDay;
  if (retry.backoff_max > LogDuration()) most = retry.backoff_max;
  unsigned __int128 wait = static_cast<uint64_t>(retry.backoff_min.micros());
  for (uint32_t i = 1; i < n; ++i) {
    wait = wait * retry.multiplier_percent / 100;
    if (wait >= static_cast<uint64_t>(most.micros())) return most;
  }
  return std::min(most, LogDuration::Micros(static_cast<int64_t>(wait)));
}

}  // namespace

// --- Outcomes.

Outcome Oracle::Just(OutcomeCode code) {
  Outcome outcome;
  outcome.code = code;
  return outcome;
}

Outcome Oracle::Summed(Outcome outcome) {
  for (const ItemOutcome& item : outcome.items) {
    if (item.code != outcome.items[0].code) {
      outcome.code = OutcomeCode::kPartial;
      return outcome;
    }
    outcome.code = item.code;
  }
  return outcome;
}

ItemOutcome Oracle::Refused(JobId job, OutcomeCode code) {
  ItemOutcome item;
  item.code = code;
  item.job = job;
  return item;
}

ItemOutcome Oracle::Done(const Job& job) {
  ItemOutcome item;
  item.job = job.id;
  item.state = job.state;
  if (job.state == JobState::kDelayed || job.state == JobState::kReserved) item.due = job.due;
  return item;
}

// --- Looking things up.

const Job* Oracle::FindJob(JobId id) const {
  const auto it = jobs_.find(id);
  return it == jobs_.end() ? nullptr : &it->second;
}

std::vector<FailureRecord> Oracle::Failures(JobId id) const {
  const auto it = failures_.find(id);
  return it == failures_.end() ? std::vector<FailureRecord>() : it->second;
}

Job* Oracle::Find(JobId id) { return const_cast<Job*>(FindJob(id)); }

QueueRecord* Oracle::Queue(std::string_view name) {
  const auto it = queues_.find(name);
  return it == queues_.end() ? nullptr : &it->second;
}

QueueRecord* Oracle::QueueOf(const Job& job) {
  for (auto& [name, queue] : queues_) {
    if (queue.id == job.queue) return &queue;
  }
  CHECK(false);
  return nullptr;
}

const std::string& Oracle::QueueNameOf(const Job& job) const {
  return const_cast<Oracle*>(this)->QueueOf(job)->name;
}

RetryPolicy Oracle::RetryOf(const Job& job) {
  const RetryPolicy own = QueueOf(job)->options.retry;
  return own == RetryPolicy() ? default_retry_ : own;
}

QueueRecord* Oracle::QueueOrNew(std::string_view name) {
  if (QueueRecord* queue = Queue(name)) return queue;
  if (queues_.size() >= settings_.queues_max) return nullptr;
  QueueRecord& queue = queues_[std::string(name)];
  queue.id = DrawQueueId();
  queue.name = std::string(name);
  queue.created = now_;
  return &queue;
}

uint64_t Oracle::Count(QueueId queue, JobState state) const {
  uint64_t n = 0;
  for (const auto& [id, job] : jobs_) n += job.queue == queue && job.state == state;
  return n;
}

uint64_t Oracle::CountAll(QueueId queue) const {
  uint64_t n = 0;
  for (const auto& [id, job] : jobs_) n += job.queue == queue;
  return n;
}

std::vector<Job> Oracle::Range(QueueId queue, JobState state) const {
  std::vector<Job> range;
  for (const auto& [id, job] : jobs_) {
    if (job.queue == queue && job.state == state) range.push_back(job);
  }
  const auto since = [](const Job& job) {
    return job.awaits_outbox && HasGroup(job) ? LogTime() : job.due;
  };
  std::stable_sort(range.begin(), range.end(), [&](const Job& a, const Job& b) {
    return state == JobState::kReady ? GoesBefore(a, b) : since(a) < since(b);
  });
  return range;
}

bool Oracle::FindQueue(std::string_view name, QueueRecord* record) const {
  const auto it = queues_.find(name);
  if (it == queues_.end()) return false;
  *record = it->second;
  for (const auto& [id, job] : jobs_) {
    if (job.queue != record->id) continue;
    ++record->counts[static_cast<int>(job.state)];
    record->bytes += BytesOfJob(job);
    if (job.is_oversized) record->flow.Mutable().oversized_bytes += BytesOfJob(job);
    if (job.awaits_outbox) ++record->flow.Mutable().waiting_letters;
    if (IsSuspended(job)) ++record->flow.Mutable().suspended;
    if (HasWakeTime(job)) ++record->flow.Mutable().timed;
    if (IsSetAside(job)) ++record->flow.Mutable().set_aside;
    if (IsPending(job)) ++record->flow.Mutable().pending;
    const bool waits = job.state == JobState::kReady || job.state == JobState::kDelayed;
    record->ttl_count += waits && !IsPending(job) && job.expires != LogTime::Never();
    record->urgent += job.state == JobState::kReady && job.priority < kUrgentBelow;
  }
  for (const auto& [key, dedup] : dedups_) record->dedup_count += key.first == record->id;
  return true;
}

std::vector<std::string> Oracle::QueueNames() const {
  std::vector<std::string> names;
  for (const auto& [name, queue] : queues_) names.push_back(name);
  return names;
}

bool Oracle::HolderGone(const Holder& holder) const {
  if (holder.none()) return false;
  const auto end = closed_holders_.end();
  if (std::find(closed_holders_.begin(), end, holder) != end) return true;
  const auto lost = lost_incarnations_.find(holder.node);
  return lost != lost_incarnations_.end() && holder.incarnation <= lost->second;
}

Job* Oracle::Leased(const LeaseRef& lease, OutcomeCode* why) {
  Job* job = Find(Scoped(lease.job));
  if (job == nullptr) {
    *why = OutcomeCode::kJobNotFound;
    return nullptr;
  }
  *why = OutcomeCode::kLeaseInvalid;
  if (job->state != JobState::kReserved || job->token != lease.token) return nullptr;
  if (now_ >= job->due || HolderGone(job->holder)) return nullptr;
  *why = OutcomeCode::kOk;
  return job;
}

bool Oracle::IsOpen(const QueueRecord& queue) const {
  if (IsPaused(queue) || !RateAllows(queue)) return false;
  const uint64_t cap = queue.options.max_reserved;
  return cap == 0 || Count(queue.id, JobState::kReserved) < cap;
}

// --- Moves of one job.

void Oracle::EndHandOut(Job* job) {
  if (job->state != JobState::kReserved) return;
  job->undelivered = 0;
  lapsed_.erase(job->id);
}

void Oracle::MakeReadyOrDelayed(Job* job, LogDuration delay, bool may_go_back) {
  EndHandOut(job);
  job->last_try = job->has_arrived = false;
  job->buried_reason = BuriedReason::kNone;
  job->flow.is_suspended = 0;
  job->state = delay > LogDuration() ? JobState::kDelayed : JobState::kReady;
  job->due = delay > LogDuration() ? now_ + delay : LogTime();
  if (may_go_back && job->state == JobState::kReady) SendBack(job);
}

void Oracle::BuryJob(Job* job, BuriedReason reason) {
  EndHandOut(job);
  job->last_try = job->has_arrived = false;
  job->state = JobState::kBuried;
  job->flow.is_suspended = 0;
  job->buried_reason = reason;
  job->due = now_;
  ++job->buries;
  QueueOf(*job)->total_buried += level_ >= FeatureLevel(5);
  FailInBatch(job);
  news_.push_back({job->id, JobNews::Kind::kBuried});
  bool is_letter = !IsInWorkflow(*job) && reason != BuriedReason::kByWorker;
  const bool stops = HasGroup(*job) && QueueOf(*job)->options.group_failure == GroupFailure::kStop;
  if (is_letter && stops && level_ >= FeatureLevel(10)) {
    if (!QueueOf(*job)->options.dead_letter_queue.empty()) Use("stopped group keeps its job");
    is_letter = false;
  }
  const bool fails =
      (IsChild(*job) || job->flow.has_on_abort != 0) && job->kin.stays_buried == 0 && !stops;
  const bool awaits_kick =
      level_ >= FeatureLevel(IsInWorkflow(*job) ? 9 : 10) && job->key_scope == DedupScope::kDone;
  if (!IsChild(*job) && !IsNamedByKey(*job) && !(fails && KeepsKeyForCleanup(*job)) && !awaits_kick)
    FreeKey(job);
  if (IsChild(*job) && !fails) Use("child stays buried");
  if (is_letter || fails) given_up_.push_back(job->id);
}

void Oracle::Fail(Job* job, const std::optional<LogDuration>& delay) {
  ++job->failures;
  if (AwaitsReserve(*job)) return MakeReadyOrDelayed(job, LogDuration());
  const RetryPolicy retry = RetryOf(*job);
  if (retry.max_attempts != 0 && job->failures + job->losses >= retry.max_attempts) {
    BuryJob(job, BuriedReason::kAttemptsExhausted);
    return;
  }
  LogDuration backoff = Backoff(retry, job->failures);
  if (level_ >= FeatureLevel(2)) backoff = SpreadDelay(backoff, job->id, job->failures);
  MakeReadyOrDelayed(job, delay.value_or(backoff));
}

void Oracle::Record(const Job& job, FailureCause cause, const FailureText& text) {
  if (level_ < FeatureLevel(4)) return;
  std::vector<FailureRecord>& records = failures_[job.id];
  const uint32_t number = records.empty() ? 1 : records.back().number + 1;
  records.push_back({number, cause, now_, job.attempts, job.holder.node});
  records.back().SetText(text);
  if (records.size() > 5) records.erase(records.begin() + 1);
}

void Oracle::Return(Job* job) {
  if (IsReported(job->holder)) {
    Use(job->holder.has_slots() ? "takeover returns a job" : "unreported job is undelivered");
    return GiveBack(job);
  }
  SpendKey(job);
  const auto lost = lost_holders_.find(job->holder);
  LogDuration delay;
  const bool abandoned = job->holder.is_abandoned();
  if (abandoned || lost != lost_holders_.end()) {
    ++job->losses;
    Record(*job, FailureCause::kWorkerLost);
    const RetryPolicy retry = RetryOf(*job);
    const uint32_t most = retry.max_attempts;
    if (job->last_try && most != 0 && job->failures + job->losses >= most) {
      const auto left = left_holders_.find(job->holder);
      const uint64_t together = !abandoned                    ? lost->second
                                : left == left_holders_.end() ? 1
                                                              : left->second;
      if (together == 1 && (!abandoned || job->has_arrived || job->losses >= 5)) {
        return BuryJob(job, BuriedReason::kAttemptsExhausted);
      }
      if (together != 1) delay = DelayApart(retry, *job, together);
    }
  }
  MakeReadyOrDelayed(job, delay);
}

void Oracle::EndLease(const Job& job, Machine::EndedLease::Why why) {
  ended_.push_back({job.id, job.token, job.holder, why});
}

void Oracle::Settled(const Job& job) {
  if (job.holder.hears_all_ends()) EndLease(job, Machine::EndedLease::Why::kSettled);
}

Grant Oracle::Lease(Job* job, const Holder& holder, LogDuration lease) {
  if (left_holders_.contains(holder) && HeldBy(holder).empty()) left_holders_.erase(holder);
  if (job->state == JobState::kBuried) Unbury(job);
  StartAttempt(job);
  job->state = JobState::kReserved;
  job->flow.is_suspended = 0;
  job->buried_reason = BuriedReason::kNone;
  job->token = LeaseToken(job->token.value() + 1);
  ++job->attempts;
  ++job->reserves;
  job->holder = holder;
  job->defers_letter = false;
  const uint32_t most = RetryOf(*job).max_attempts;
  job->last_try = level_ >= FeatureLevel(2) && !holder.none() && most != 0 &&
                  job->failures + job->losses + 1 >= most;
  job->current_lease = lease > LogDuration() ? lease : job->lease;
  job->due = now_ + job->current_lease;
  if (level_ < FeatureLevel(6)) SpendKey(job);
  const QueueOptions& options = QueueOf(*job)->options;
  const bool charged = (level_ >= FeatureLevel(6) && !options.max_rate.none()) ||
                       (HasGroup(*job) && !GroupsOf(job->queue)->RateOf(job->group).none());
  job->charged = charged ? now_ : LogTime();
  Refill(QueueOf(*job));
  QueueOf(*job)->bucket.level -= QueueOf(*job)->options.max_rate.period.micros();
  const BatchRow* const batch = FindBatch(BatchOf(*job));
  return Grant{*job, QueueOf(*job)->name, batch == nullptr ? "" : batch->name};
}

// --- Applying.

Outcome Oracle::Apply(const Command& command, LogTime now, const Report* report) {
  CHECK_GE(now, now_);
  now_ = now;
  scope_ = command.scope;
  in_series_ = command.request.in_series();
  guards_ = command.rejects;
  report_ = report;
  pushed_ = JobId();
  const std::vector<JobId> ready_before = ReadyJobs();
  const std::set<QueueId> open_before = OpenQueues();
  const uint64_t first_id = next_sequence_ * shards_ + shard_.value();
  is_order_open_ = std::holds_alternative<ExpireCommand>(command.body) ||
                   std::holds_alternative<ReserveCommand>(command.body);
  Outcome outcome = ApplyOnce(command);
  AdoptPlaces(first_id);
  SendLetters();
  EndBatches();
  UpdateIdle();
  UpdateHistoryTimes();
  auto visited = GroupModel::Visited::kChanged;
  if (std::holds_alternative<PurgeQueueCommand>(command.body)) visited = GroupModel::Visited::kNone;
  if (std::holds_alternative<ExpireCommand>(command.body)) visited = GroupModel::Visited::kAll;
  for (const auto& [name, queue] : queues_) UpdateGroups(queue, visited);
  CollectWakeups(ready_before, open_before);
  resumed_.clear();
  return outcome;
}

Outcome Oracle::Execute(const CommandBody& body) {
  return std::visit([this](const auto& command) { return Do(command); }, body);
}

bool Oracle::ExceedsReserveBytes(const Outcome& so_far, const Job& next) const {
  uint64_t bytes = next.payload_size_bytes;
  for (const Grant& grant : so_far.grants) bytes += grant.job.payload_size_bytes;
  return level_ >= FeatureLevel(6) && !so_far.grants.empty() && bytes > 3'145'728;
}

Grant Oracle::LeaseFor(const ReserveCommand& command, Job* job) {
  if (job->flow.needs_waits != 0 && !command.knows_waits) {
    broken_rule_ += "job " + std::to_string(job->id.value()) + " is not set aside\n";
  }
  Grant grant = Lease(job, command.holder, command.lease);
  job->defers_letter = grant.job.defers_letter = command.defers_letters;
  if (!command.notes_start) return grant;
  job->started = now_;
  if (job->first_started == LogTime()) job->first_started = now_;
  grant.job = *job;
  return grant;
}

Outcome Oracle::Do(const ReserveCommand& command) {
  if (command.max > kItemsPerCommandMax || command.queues.size() > kQueuesPerReserveMax) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  for (const std::string_view name : command.queues) {
    if (!MeetsRevision(Queue(name), command.revision)) return Just(OutcomeCode::kQueueChanged);
  }
  if (HolderGone(command.holder)) return Just(OutcomeCode::kHolderGone);
  if (const std::optional<Outcome> outcome = ReserveSetAside(command)) return *outcome;
  const std::set<std::string_view> names(command.queues.begin(), command.queues.end());
  bool follows_machine = false;
  for (const std::string_view name : names) {
    QueueRecord* queue = Queue(name);
    if (queue == nullptr) continue;
    if (MachineHasGroups(name)) {
      follows_machine = true;
    } else {
      ExpireQueue(queue);
      UpdateGroups(*queue, GroupModel::Visited::kAll);
    }
    if (GroupModel* groups = GroupsOf(queue->id)) groups->BeginReserve(now_);
  }
  PassFirstJobs(names, command);
  std::vector<std::string_view> turns = TurnsOf(command);
  Outcome outcome;
  while (outcome.grants.size() < command.max) {
    Job* job = turns.empty() ? BestReady(names) : BestInTurn(turns);
    if (follows_machine) job = ReportedChoice(names, outcome);
    if (job == nullptr || ExceedsReserveBytes(outcome, *job)) break;
    if (!turns.empty()) TakeTurn(*job, &turns);
    GroupModel* groups = GroupsOf(job->queue);
    if (const char* rule = groups == nullptr ? nullptr : groups->HandOut(*job)) {
      broken_rule_ += "job " + std::to_string(job->id.value()) + " breaks: " + rule + "\n";
    }
    outcome.grants.push_back(LeaseFor(command, job));
    if (groups != nullptr && command.holder.has_slots()) groups->BeginReserve(now_);
    if (outcome.grants.size() == command.max) continue;
    // A run ends before a job that this worker must not get.
    const Job next = groups == nullptr ? Job() : groups->Next().value_or(Job());
    const bool is_passed = (next.flow.needs_waits != 0 && !command.knows_waits) ||
                           (next.defers_letter && AwaitsReserve(next));
    if (is_passed && next.group == job->group) groups->BeginReserve(now_);
    PassFirstJobs(names, command);
  }
  if (outcome.grants.empty()) outcome.code = OutcomeCode::kNothingReady;
  return outcome;
}

Outcome Oracle::Do(const ReserveJobCommand& command) {
  if (HolderGone(command.holder)) return Just(OutcomeCode::kHolderGone);
  Job* job = Refreshed(Scoped(command.job));
  if (job == nullptr) return Just(OutcomeCode::kJobNotFound);
  if (job->state == JobState::kReserved) return Just(OutcomeCode::kReserved);
  if (job->flow.needs_waits != 0 || IsPending(*job)) return Just(OutcomeCode::kJobNotFound);
  const uint64_t cap = QueueOf(*job)->options.max_reserved;
  if (cap != 0 && Count(job->queue, JobState::kReserved) >= cap) {
    return Just(OutcomeCode::kReservedCap);
  }
  if (!RateAllows(*QueueOf(*job))) return Just(OutcomeCode::kRateLimited);
  if (const OutcomeCode code = ChargeGroup(*job); code != OutcomeCode::kOk) return Just(code);
  Outcome outcome;
  outcome.grants.push_back(Lease(job, command.holder, command.lease));
  return outcome;
}

Outcome Oracle::Do(const DeleteCommand& command) {
  const std::vector<ResultView>& results = command.results;
  if (!results.empty() && results.size() != command.leases.size()) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  Outcome outcome;
  for (const LeaseRef& lease : command.leases) {
    OutcomeCode why;
    const bool may_lapse = command.accepts_lapsed && command.rule != LeaseRule::kIssued;
    Job* job = may_lapse ? LeasedOrLapsed(lease, &why) : nullptr;
    if (job != nullptr && IsBuried(*job) && !IsAwaitedByBatch(*job)) Unbury(job);
    if (job == nullptr || job->state == JobState::kReserved) {
      job = Settling(command.rule, lease, &why);
    }
    if (job != nullptr) {
      if (job->state != JobState::kReserved || job->token == lease.token) Settled(*job);
      const ResultView result = results.empty() ? ResultView() : results[outcome.items.size()];
      Finish(lease.job, Ending::kDone,
             NoteOfResult(*job, result, {.worker = std::string(command.worker)}));
    }
    outcome.items.push_back(Refused(lease.job, why));
  }
  return Summed(std::move(outcome));
}

Outcome Oracle::Do(const DeleteJobCommand& command) {
  if (command.keep_seconds > 90 * 86'400 ||
      (command.result.has_value() && command.reserved != ReservedJobs::kRefuse)) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  Outcome outcome;
  for (const JobId id : command.jobs) {
    Job* job = Refreshed(Scoped(id));
    ItemOutcome& item = outcome.items.emplace_back(Refused(id, OutcomeCode::kOk));
    if (job == nullptr) {
      item.code = OutcomeCode::kJobNotFound;
    } else if (job->state == JobState::kReserved && command.reserved == ReservedJobs::kRefuse) {
      item.code = OutcomeCode::kReserved;
    } else if (command.result.has_value()) {
      if (IsChild(*job)) Use("child is finished by its id");
      Finish(id, Ending::kDone, NoteOfResult(*job, *command.result, {}));
    } else {
      if (job->keep_seconds < command.keep_seconds) job->keep_seconds = command.keep_seconds;
      item.is_cancelled = !Cancel(job);
    }
  }
  return Summed(std::move(outcome));
}

ItemOutcome Oracle::ReleaseOne(const ReleaseCommand& command, const LeaseRef& lease) {
  Disown(lease);
  OutcomeCode why;
  Job* job = Settling(command.rule, lease, &why);
  if (job == nullptr) return Refused(lease.job, why);
  Settled(*job);
  const bool is_late = job->state != JobState::kReserved;
  if (!is_late) SpendKey(job);
  job->priority = command.priority.value_or(job->priority);
  job->delay = command.delay.value_or(job->delay);
  ++job->releases;
  LogTime& held = QueueOf(*job)->held_until;
  if (command.hold > LogDuration()) held = std::max(held, now_ + command.hold);
  if (command.mode == ReleaseMode::kFail && !is_late) {
    Record(*job, FailureCause::kFailed, command.failure);
    QueueOf(*job)->total_failed += level_ >= FeatureLevel(5);
    Fail(job, command.delay);
  } else if (command.mode == ReleaseMode::kReturn || command.delay.has_value()) {
    const int64_t costly = int64_t{job->attempts} - job->failures - job->losses - 2;
    LogDuration backoff;
    if (command.backs_off && !is_late && costly > 0) {
      backoff = Backoff(RetryOf(*job), static_cast<uint32_t>(costly));
      if (backoff > LogDuration() && !command.delay.has_value()) Use("release backs off");
    }
    MakeReadyOrDelayed(job, command.delay.value_or(backoff));
  }
  HoldGroup(command.hold_group, job);
  return Done(*job);
}

Outcome Oracle::Do(const ReleaseCommand& command) {
  Outcome outcome;
  for (const LeaseRef& lease : command.leases) {
    outcome.items.push_back(ReleaseOne(command, lease));
  }
  return Summed(std::move(outcome));
}

Outcome Oracle::Do(const TouchCommand& command) {
  const std::optional<ProgressView>& progress = command.progress;
  if (progress.has_value() && (progress->millionths > 1'000'001 || command.new_token)) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  Outcome outcome;
  for (const LeaseRef& lease : command.leases) {
    OutcomeCode why;
    Job* job = LeasedUnder(command.rule, lease, &why);
    if (job != nullptr && job->state != JobState::kReserved) why = Resume(job, command.lease);
    if (job == nullptr || why != OutcomeCode::kOk) {
      outcome.items.push_back(Refused(lease.job, why));
      continue;
    }
    // A worker that renews its only job has outlived the company.
    if (HeldBy(job->holder).size() == 1) left_holders_.erase(job->holder);
    if (level_ >= FeatureLevel(6)) job->started = attempt_starts_.at(job->id);
    if (command.new_token) {
      Settled(*job);
      job->token = LeaseToken(job->token.value() + 1);
      EndHandOut(job);
      ++job->reserves;
    }
    if (progress.has_value() && QueueOf(*job)->push == nullptr) {
      PutNote(
          job,
          {.time = now_, .millionths = progress->millionths, .value = std::string(progress->text)});
      news_.push_back({job->id, JobNews::Kind::kProgress});
    }
    const LogTime before = job->due;
    job->due = now_ + (command.lease > LogDuration() ? command.lease : job->current_lease);
    if (progress.has_value() && command.lease == LogDuration() && job->due < before) {
      job->due = before;
    }
    // Below level 6, a renewal hides when the lease began.
    if (job->started == LogTime())
      attempt_starts_[job->id] = job->due + (LogDuration() - job->current_lease);
    outcome.items.emplace_back(Done(*job)).is_cancelled = job->is_cancelled;
  }
  return Summed(std::move(outcome));
}

Outcome Oracle::Do(const BuryCommand& command) {
  Outcome outcome;
  for (const LeaseRef& lease : command.leases) {
    Disown(lease);
    OutcomeCode why;
    Job* job = Settling(command.rule, lease, &why);
    if (job == nullptr) {
      outcome.items.push_back(Refused(lease.job, why));
      continue;
    }
    Settled(*job);
    job->priority = command.priority.value_or(job->priority);
    if (command.is_exhausted && job->state == JobState::kReserved) {
      Use("worker marks its last attempt");
      ++job->failures;
      ++QueueOf(*job)->total_failed;
      Record(*job, FailureCause::kFailed, command.failure);
    } else if (!command.failure.empty()) {
      Record(*job, FailureCause::kBuried, command.failure);
    }
    BuryJob(job, command.is_exhausted ? BuriedReason::kAttemptsExhausted : BuriedReason::kByWorker);
    outcome.items.push_back(Done(*job));
  }
  return Summed(std::move(outcome));
}

void Oracle::Refund(Job* job) {
  if (job->attempts > 0) --job->attempts;
  if (job->reserves > 0) --job->reserves;
  job->started = LogTime();
  if (job->reserves == 0) job->first_started = LogTime();
  Credit(*job);
  if (HasGroup(*job) && job->charged != LogTime()) {
    GroupsOf(job->queue)->ReturnToken(job->group, job->charged);
  }
}

Outcome Oracle::Do(const ReturnUndeliveredCommand& command) {
  Outcome outcome;
  for (const LeaseRef& lease : command.leases) {
    OutcomeCode why;
    Job* job = Settling(LeaseRule::kValid, lease, &why);
    if (job == nullptr) {
      outcome.items.push_back(Refused(lease.job, why));
      continue;
    }
    Settled(*job);
    GiveBack(job);
    outcome.items.push_back(Done(*job));
  }
  return Summed(std::move(outcome));
}

Outcome Oracle::Do(const CloseHolderCommand& command) {
  if (HolderGone(command.holder)) return Outcome();
  uint64_t last_tries = 0;
  for (const Job* job : HeldBy(command.holder)) last_tries += job->last_try;
  if (left_holders_.contains(command.holder)) last_tries = left_holders_[command.holder];
  if (command.end == HolderEnd::kLeft) {
    if (last_tries > 1) left_holders_[command.holder] = last_tries;
    return Outcome();
  }
  closed_holders_.push_back(command.holder);
  lost_holders_.erase(command.holder);
  if (command.end == HolderEnd::kOrderly) left_holders_.erase(command.holder);
  if (command.end == HolderEnd::kLost) lost_holders_[command.holder] = last_tries;
  const auto holds = [this](const Holder& holder) { return !HeldBy(holder).empty(); };
  std::vector<Holder> idle;
  for (const Holder& holder : closed_holders_) {
    if (closed_holders_.size() > kClosedHoldersMax && !holds(holder)) idle.push_back(holder);
  }
  if (idle.size() > kClosedHoldersMax) std::erase(closed_holders_, idle.front());
  return Outcome();
}

Outcome Oracle::Do(const NodeLostCommand& command) {
  if (command.incarnation >= kNeverLost) return Just(OutcomeCode::kInvalidArgument);
  uint64_t& lost = lost_incarnations_[command.node];
  lost = std::max(lost, command.incarnation);
  std::erase_if(closed_holders_, [&command](const Holder& holder) {
    return holder.node == command.node && holder.incarnation <= command.incarnation;
  });
  return Outcome();
}

Outcome Oracle::Do(const OpenSessionCommand& command) {
  if (command.idle_limit < LogDuration::Seconds(1) ||
      command.idle_limit > LogDuration::Seconds(3600)) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  ForgetSessions();
  if (sessions_.size() >= settings_.sessions_max) return Just(OutcomeCode::kSessionTableFull);
  Outcome outcome;
  outcome.session = SessionId(next_session_++);
  sessions_[outcome.session] = {command.idle_limit, now_ + command.idle_limit, 0, {}};
  return outcome;
}

Outcome Oracle::Do(const CloseSessionCommand& command) {
  ForgetSessions();
  return Just(sessions_.erase(command.session) != 0 ? OutcomeCode::kOk
                                                    : OutcomeCode::kSessionExpired);
}

Outcome Oracle::Do(const PutClusterRecordCommand& command) {
  const bool changes = command.record != cluster_record_.record;
  Outcome outcome;
  outcome.number = OutcomeNumber::OfVersion(cluster_record_.version);
  if (command.version != cluster_record_.version) {
    outcome.code = OutcomeCode::kRecordChanged;
  } else if (changes) {
    outcome.number = OutcomeNumber::OfVersion(++cluster_record_.version);
    cluster_record_.record = std::string(command.record);
  }
  return outcome;
}

Outcome Oracle::Do(const RaiseLevelCommand& command) {
  if (level_ == kFirstLevel && command.level > level_) default_retry_ = command.default_retry;
  level_ = std::max(level_, command.level);
  Outcome outcome;
  outcome.number = OutcomeNumber::OfLevel(level_);
  return outcome;
}

Outcome Oracle::Do(const PutSettingsCommand& command) {
  settings_ = command.settings;
  return Outcome();
}

}  // namespace holdfast

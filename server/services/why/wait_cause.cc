#include "server/services/why/wait_cause.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/shell_command.h"
#include "queue/model/batch_record.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/job_views.h"
#include "queue/model/pending.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/services/why/child_causes.h"
#include "server/services/why/contact_causes.h"
#include "server/services/why/ready_causes.h"
#include "server/services/why/repeat_causes.h"
#include "server/services/why/transit_causes.h"
#include "server/services/why/wait_facts.h"
#include "server/services/why/wait_remedies.h"
#include "server/services/why/wait_words.h"

namespace holdfast {
namespace {

constexpr size_t kWaitCausesMax = 32;
constexpr const char* kWaitStateNames[kJobStates] = {"ready", "delayed", "reserved", "buried"};
// In the order of WaitKind.
constexpr std::string_view kWaitKindNames[] = {"no_leader",
                                               "paused",
                                               "held",
                                               "rate",
                                               "max_reserved",
                                               "delay",
                                               "backoff",
                                               "buried",
                                               "dead_letter_waits",
                                               "group_buried",
                                               "group_retry",
                                               "group_held",
                                               "group_limit",
                                               "group_run",
                                               "group_rate",
                                               "group_paused",
                                               "subscriber_down",
                                               "subscriber_held",
                                               "subscriber_behind",
                                               "complete_waits",
                                               "no_worker",
                                               "workers_busy",
                                               "jobs_ahead",
                                               "running",
                                               "cancelling",
                                               "awaits_ack",
                                               "target_full",
                                               "too_large",
                                               "target_refuses",
                                               "in_transit",
                                               "batch_open",
                                               "children",
                                               "child_missing",
                                               "sleep",
                                               "group_suspended",
                                               "standby_slow",
                                               "timer",
                                               "message",
                                               "answer",
                                               "workers_too_old",
                                               "descendants",
                                               "pending",
                                               "group_full",
                                               "job_returns",
                                               "subscriber_failing",
                                               "topic",
                                               "no_contact"};
static_assert(std::size(kWaitKindNames) == static_cast<size_t>(WaitKind::kNoContact) + 1);

WaitCause CauseOfDelay(const Job& job) {
  WaitCause cause = {.kind = WaitKind::kDelay,
                     .message = "it becomes ready when its delay ends",
                     .remedy = KickRemedy(job.id, job.state),
                     .until = job.due,
                     .job = job.id};
  if (IsSleeping(job)) {
    cause.kind = WaitKind::kSleep;
    cause.message = "its handler is sleeping, and resumes when the sleep ends";
    cause.since = job.due + (LogDuration() - job.delay);
  } else if (WaitsForRetry(job)) {
    cause.kind = WaitKind::kBackoff;
    const uint64_t failures = uint64_t{job.failures} + job.losses;
    cause.message = "it gets another attempt";
    if (failures > 0) cause.message += " after " + CountOf(failures, "failure");
  } else {
    cause.since = job.created;
  }
  cause.is_late = job.expires < job.due;
  if (cause.is_late) cause.message = "its ttl ends before its delay does";
  return cause;
}

// The end of its delay does not end this wait.
WaitCause CauseOfSkippedPatch(const Job& job) {
  return {.kind = WaitKind::kBackoff,
          .message =
              "it has entered a patch that its last worker's code lacks, and waits for a worker "
              "that has it. After an hour of that, it is buried",
          .job = job.id};
}

WaitCause CauseOfPending(const Job& job) {
  return {.kind = WaitKind::kPending,
          .message =
              "it waits for its producer's transaction to commit. If the producer stops renewing "
              "it, a timeout releases it",
          .since = job.created,
          .until = PendingUntil(job),
          .job = job.id};
}

WaitCause CauseOfBurial(const Job& job, const WaitFacts& facts) {
  const char* why = "a worker has set it aside";
  if (job.buried_reason == BuriedReason::kAttemptsExhausted) {
    why = !facts.queue.has_value() || facts.queue->push == nullptr
              ? "it has run out of attempts"
              : "a subscriber's last attempt has failed, or its failure is one that is not retried";
  }
  if (job.buried_reason == BuriedReason::kExpired) why = "its ttl has ended";
  if (job.buried_reason == BuriedReason::kByWorker && job.buries == 0) {
    why = job.is_oversized ? "it is larger than the queue's max_bytes" : "it arrived buried";
  }
  const bool stops_group = HasGroup(job) && facts.queue.has_value() &&
                           facts.queue->options.group_failure == GroupFailure::kStop;
  return {.kind = WaitKind::kBuried,
          .message =
              absl::StrCat("a kick would run it again: ", why,
                           stops_group ? ". Its group is stopped while it stays buried" : "",
                           IsChild(job) ? ". Its parent waits until it is kicked or deleted" : ""),
          .remedy = KickRemedy(job.id, job.state),
          .since = job.due,
          .needs_action = true,
          .job = job.id};
}

WaitCause CauseOfLease(const Job& job) {
  WaitCause cause = {
      .kind = WaitKind::kRunning,
      .message = "its worker has not finished it, and may renew its lease",
      .remedy = {absl::StrCat("holdfast release ", job.id.value(), ":", job.token.value()),
                 "The job starts a second time, while its handler may still be running."},
      .since = StartOfLease(job),
      .until = job.due,
      .job = job.id};
  if (job.is_cancelled) {
    cause.kind = WaitKind::kCancelling;
    cause.message = "it is cancelled, and ends when its handler has stopped or its lease ends";
    cause.remedy = EndCancelledRemedy(job);
  } else if (AsReserved(job).awaits_ack()) {
    cause.kind = WaitKind::kAwaitsAck;
    cause.message = "a subscriber that accepted it has not acknowledged it yet";
    // The header Holdfast-Ack without a subscriber's mark (push/push_calls.h).
    cause.remedy.command =
        absl::StrCat("holdfast push ack ", absl::Hex(job.id.value(), absl::kZeroPad16),
                     absl::Hex(job.token.value(), absl::kZeroPad16));
    cause.remedy.cost = "The job counts as delivered, even if the subscriber never finishes it.";
  }
  return cause;
}

// While it has pending jobs, nothing waits for its close yet.
void AddCausesOfBatches(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  size_t left = kWaitDetailsMax;
  for (const BatchRow& batch : facts.batches) {
    if (batch.state != BatchState::kOpen || batch.counts.pending() > 0) continue;
    causes->push_back({.kind = WaitKind::kBatchOpen,
                       .message = "the batch " + batch.name +
                                  " has no pending jobs but is still open, so its follow-ups wait "
                                  "until its producer has added all jobs and closes it",
                       .remedy = {CloseBatchCommand(batch),
                                  "The batch sends its follow-ups now, and accepts no more jobs."},
                       .since = batch.created,
                       .needs_action = true,
                       .batch = batch.name});
    if (--left == 0) return;
  }
}

// For a pushed job that no failure and no other subscriber explains.
void AddCausesOfFullSubscribers(const WaitFacts& facts, const MayInspectFn& may_inspect,
                                std::vector<WaitCause>* causes) {
  if (!facts.queue.has_value() || facts.queue->push == nullptr) return;
  for (const LaneFacts& lane : facts.lanes) {
    if (lane.view.source != facts.queue_name || EndsOf(lane.view).kind() != LaneKind::kJobs)
      continue;
    WaitCause cause = CauseOfTransit(lane, facts, may_inspect);
    if (cause.kind == WaitKind::kInTransit && !cause.needs_action) continue;
    cause.message.insert(0, "a subscribing queue is behind: ");
    causes->push_back(std::move(cause));
  }
}

void AddCausesOfJob(const WaitFacts& facts, const MayInspectFn& may_inspect,
                    std::vector<WaitCause>* causes) {
  const Job& job = facts.job->job;
  if (IsOutboxEntry(job)) {
    // Its lane may be beyond those that a list returns, or the job may just have arrived.
    const LaneEnds ends = ParseLaneName(facts.job->queue).value_or(LaneEnds());
    const LaneFacts unknown = {.view = {.target = std::string(ends.target)}};
    causes->push_back(
        CauseOfLane(facts.lanes.empty() ? unknown : facts.lanes.front(), facts.now, may_inspect));
    if (ends.target == kStoppingTarget &&
        facts.now >= AsOutboxEntry(job).departure() + kStoppingKickableAfter) {
      causes->back().message += ". If one is lost, a kick ends the wait";
      causes->back().remedy = {
          absl::StrCat("holdfast jobs kick ", job.id.value()),
          "Its parent or its cleanup goes on, even if a descendant still runs."};
    }
  } else if (job.ending != Ending::kNone) {
    AddCausesOfBatches(facts, causes);
  } else if (IsPending(job)) {
    causes->push_back(CauseOfPending(job));
    AddCausesOfStop(facts, causes);
    AddCauseOfGroupPause(facts, causes);
  } else if (IsSuspended(job)) {
    AddCausesOfSuspension(facts, may_inspect, causes);
  } else if (IsSetAside(job)) {
    AddCausesOfStop(facts, causes);
    AddCauseOfGroupPause(facts, causes);
    AddCausesOfSetAside(facts, causes);
  } else if (job.state == JobState::kReady) {
    AddCausesOfStop(facts, causes);
    AddCausesOfReady(facts, may_inspect, causes);
    if (!facts.groups.empty() && facts.groups.front().view.wait == GroupWait::kHold) {
      AddCausesOfFullSubscribers(facts, may_inspect, causes);
    }
  } else if (job.state == JobState::kDelayed) {
    if (job.note_bytes > 0) AddCausesOfSubscribers(facts, causes);
    AddCausesOfLag(facts, causes);
    if (job.note_bytes > 0 && job.failures == 0 && causes->empty()) {
      AddCausesOfFullSubscribers(facts, may_inspect, causes);
    }
    causes->push_back(facts.has_skipped_patch ? CauseOfSkippedPatch(job) : CauseOfDelay(job));
    AddCausesOfStop(facts, causes);
    AddCauseOfGroupPause(facts, causes);
  } else if (job.state == JobState::kBuried) {
    causes->push_back(job.awaits_outbox ? CauseOfLetters(facts, may_inspect)
                                        : CauseOfBurial(job, facts));
  } else if (facts.workers.completes.empty() || job.is_cancelled) {
    if (!job.is_cancelled) AddCausesOfLag(facts, causes);
    causes->push_back(CauseOfLease(job));
  } else {
    causes->push_back(CauseOfCompletes(facts.workers.completes.front(), facts, may_inspect));
  }
}

void AddCauseOfDelayedJobs(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  const QueueRecord& queue = *facts.queue;
  const uint64_t delayed = queue.counts[static_cast<int>(JobState::kDelayed)] -
                           queue.flow->suspended - queue.flow->set_aside - queue.flow->pending;
  if (delayed == 0 || !facts.first_delayed.has_value()) return;
  const WaitRemedy retry = RetryAllRemedy(queue.name, JobState::kDelayed);
  if (IsSuspended(*facts.first_delayed) || IsSetAside(*facts.first_delayed) ||
      IsPending(*facts.first_delayed)) {
    causes->push_back({.kind = WaitKind::kDelay,
                       .message = CountOf(delayed, "delayed job") + " will become ready later",
                       .remedy = retry});
    return;
  }
  WaitCause& cause = causes->emplace_back(CauseOfDelay(*facts.first_delayed));
  const bool sleeps = cause.kind == WaitKind::kSleep;
  cause.message = absl::StrCat("job ", cause.job.value(), sleeps ? " is sleeping" : " is delayed");
  if (delayed > 1) absl::StrAppend(&cause.message, ", the first of ", delayed, " to become ready");
  if (!sleeps) cause.remedy = retry;  // which skips sleeping jobs
  cause.is_late = false;              // one job is no reason to run them all
}

void AddCausesOfQueue(const WaitFacts& facts, const MayInspectFn& may_inspect,
                      std::vector<WaitCause>* causes) {
  const QueueRecord& queue = *facts.queue;
  const auto count = [&queue](JobState state) { return queue.counts[static_cast<int>(state)]; };
  AddCausesOfStop(facts, causes);
  if (count(JobState::kReady) > 0) {
    AddCausesOfReady(facts, may_inspect, causes);
  } else {
    if (facts.first_delayed.has_value()) AddCausesOfSubscribers(facts, causes);
    for (const CompleteWait& wait : facts.workers.completes) {
      causes->push_back(CauseOfCompletes(wait, facts, may_inspect));
    }
  }
  AddCausesOfLag(facts, causes);
  if (queue.flow->set_aside > 0) AddCausesOfSetAside(facts, causes);
  if (queue.flow->waiting_letters > 0) causes->push_back(CauseOfLetters(facts, may_inspect));
  if (const uint64_t buried = count(JobState::kBuried) - queue.flow->waiting_letters; buried > 0) {
    causes->push_back({.kind = WaitKind::kBuried,
                       .message = CountOf(buried, "buried job") + " will not run without a retry",
                       .remedy = RetryAllRemedy(queue.name, JobState::kBuried),
                       .since = facts.first_buried.value_or(Job()).due,
                       .needs_action = true,
                       .job = facts.first_buried.value_or(Job()).id});
  }
  if (queue.flow->suspended > 0) causes->push_back(CauseOfSuspendedJobs(facts));
  if (queue.flow->pending > 0) {
    causes->push_back({.kind = WaitKind::kPending,
                       .message = CountOf(queue.flow->pending, "pending job") +
                                  " must wait for a producer's transaction to commit"});
  }
  AddCauseOfDelayedJobs(facts, causes);
  AddCausesOfFullGroups(facts, causes);
  AddCausesOfBatches(facts, causes);
}

void AddCauseOfSlowStandby(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  const auto transit = std::ranges::find(*causes, WaitKind::kInTransit, &WaitCause::kind);
  if (facts.slow_standby == NodeId() || transit == causes->end()) return;
  causes->insert(transit + 1,
                 WaitCause{.kind = WaitKind::kStandbySlow,
                           .message = absl::StrCat(
                               "each delivery between two shards waits for standby ",
                               facts.slow_standby.value(), ", which was recently ",
                               facts.standby_lag.micros() / 1000,
                               " ms behind. Check its disk, and the link between the regions")});
}

// The subscribers get the jobs, so this is only what the workers wait for.
void AddCauseOfTopic(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  if (!facts.is_closed_topic || facts.workers.active == 0) return;
  causes->push_back(
      {.kind = WaitKind::kTopic,
       .message = absl::StrCat("the queue has subscribers, so its ",
                               CountOf(facts.workers.active, "worker"),
                               " will get no jobs. Subscribe another queue, and work on that one"),
       .remedy = {"holdfast push subscribe " + ShellWord(facts.queue_name) + " queue:NAME",
                  "NAME gets a copy of each job that the topic has not delivered yet."},
       .needs_action = true});
}

WaitCause CauseOfFailingSubscriber(const SubscriberFailures& subscriber) {
  const FailingSubscriberWords words = {
      .failed_requests =
          subscriber.in_a_row > 0 ? absl::StrCat("its last ", subscriber.in_a_row) : "",
      .missed_jobs = subscriber.missed_jobs,
      .is_estimate = subscriber.is_estimate,
      .reason = subscriber.reason};
  const std::string message = "the subscriber " + subscriber.name + FailingSubscriberText(words);
  return {.kind = WaitKind::kSubscriberFailing, .message = message, .needs_action = true};
}

// They go before the waits that failures cause, and after those that stop the whole queue.
void AddCausesOfFailingSubscribers(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  constexpr WaitKind kEffects[] = {
      WaitKind::kWorkersBusy, WaitKind::kSubscriberBehind, WaitKind::kBuried, WaitKind::kBackoff,
      WaitKind::kDelay,       WaitKind::kGroupRetry,       WaitKind::kRunning};
  auto place = std::ranges::find_first_of(*causes, kEffects, {}, &WaitCause::kind);
  for (const SubscriberFailures& subscriber : facts.failing) {
    place = causes->insert(place, CauseOfFailingSubscriber(subscriber)) + 1;
  }
}

// They take the place of the claim that a job is running.
void AddCausesOfLostContacts(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  std::vector<WaitCause> lost = CausesOfLostContacts(facts.lost_contacts);
  if (lost.empty()) return;
  lost.resize(std::min(lost.size(), kWaitDetailsMax));
  std::erase_if(*causes, [](const WaitCause& cause) { return cause.kind == WaitKind::kRunning; });
  causes->insert(causes->end(), lost.begin(), lost.end());
}

std::string SummaryOfJob(const WaitFacts& facts, const MayInspectFn& may_inspect) {
  std::string text = absl::StrCat("Job ", facts.subject.job.value());
  if (!facts.status.ok()) {
    return text + (facts.queue_name.empty() ? "" : " in " + facts.queue_name) + " may be waiting";
  }
  const Job& job = facts.job->job;
  if (IsOutboxEntry(job)) {
    const LaneEnds ends = ParseLaneName(facts.job->queue).value_or(LaneEnds());
    if (ends.kind() == LaneKind::kChildren) return text + " is in transit to " + facts.queue_name;
    if (ends.kind() != LaneKind::kJobs) return text + " in " + facts.queue_name + " has ended";
    const std::string_view target = ends.target;
    return absl::StrCat(text, " is in transit from ", facts.queue_name, " to ",
                        may_inspect(target) ? std::string(target) : "another queue");
  }
  constexpr const char* kEndings[] = {
      "",          "is done",      "was cancelled", "has expired", "has become a dead letter",
      "was moved", "was replaced", "was purged",    "has ended",   "has failed"};
  static_assert(std::size(kEndings) == static_cast<size_t>(Ending::kFailed) + 1);
  text += " in " + facts.queue_name;
  if (job.ending != Ending::kNone) return text + " " + kEndings[static_cast<int>(job.ending)];
  if (IsPending(job)) return text + " is pending";
  if (IsSetAside(job)) return text + " is set aside";
  if (IsSuspended(job)) return text + " is suspended";
  return text + " is " + kWaitStateNames[static_cast<int>(job.state)];
}

}  // namespace

std::string_view NameOf(WaitKind kind) { return kWaitKindNames[static_cast<size_t>(kind)]; }

std::string CloseBatchCommand(const BatchRow& batch) {
  return absl::StrCat("holdfast batch close ", batch.name.starts_with('-') ? "-- " : "",
                      ShellWord(batch.queue), " ", ShellWord(batch.name));
}

std::string RetrySuspendedCommand(const std::string& queue, std::span<const JobId> ids) {
  std::string command =
      absl::StrCat("holdfast jobs retry --queue ", ShellWord(queue), " --state suspended");
  for (const JobId id : ids) absl::StrAppend(&command, " --id ", id.value());
  return command;
}

bool HasSubject(const WaitFacts& facts) {
  if (!facts.status.ok() || facts.job.has_value()) return true;
  return facts.subject.job == JobId() && (facts.queue.has_value() || !facts.lanes.empty());
}

std::string SummaryOf(const WaitFacts& facts, const MayInspectFn& may_inspect) {
  if (facts.subject.job != JobId()) return SummaryOfJob(facts, may_inspect);
  const std::string name = "Queue " + facts.queue_name;
  if (!facts.status.ok()) return name + " may have jobs";
  if (!facts.queue.has_value()) return name + " does not exist";
  std::string counts;
  uint64_t jobs = 0;
  const auto add = [&](uint64_t count, const char* state) {
    if (count > 0) absl::StrAppend(&counts, jobs == 0 ? "" : ", ", count, " ", state);
    jobs += count;
  };
  const uint64_t suspended = facts.queue->flow->suspended;
  const uint64_t pending = facts.queue->flow->pending;
  const uint64_t set_aside = facts.queue->flow->set_aside;
  for (int state = 0; state < kJobStates; ++state) {
    const bool is_delayed = state == static_cast<int>(JobState::kDelayed);
    add(facts.queue->counts[state] - (is_delayed ? pending + suspended + set_aside : 0),
        kWaitStateNames[state]);
  }
  add(pending, "pending");
  add(suspended, "suspended");
  add(set_aside, "set aside");
  return jobs == 0 ? name + " is empty"
                   : absl::StrCat(name, " has ", CountOf(jobs, "job"), " (", counts, ")");
}

std::vector<WaitCause> CausesOf(const WaitFacts& facts, const MayInspectFn& may_inspect) {
  if (!facts.status.ok()) {
    return {{.kind = WaitKind::kNoLeader,
             .message = "its shard has no leader, or this node cannot reach it. Start the nodes "
                        "that holdfast cluster status shows as down",
             .needs_action = true}};
  }
  std::vector<WaitCause> causes;
  if (facts.job.has_value()) {
    AddCausesOfJob(facts, may_inspect, &causes);
  } else {
    if (facts.queue.has_value()) AddCausesOfQueue(facts, may_inspect, &causes);
    for (const LaneFacts& lane : facts.lanes) {
      if (lane.view.source != facts.queue_name &&
          EndsOf(lane.view).target_queue() != facts.queue_name)
        continue;
      causes.push_back(CauseOfTransit(lane, facts, may_inspect));
    }
  }
  AddCausesOfLostContacts(facts, &causes);
  AddCausesOfRepeats(facts, &causes);
  AddCausesOfFailingSubscribers(facts, &causes);
  AddCauseOfSlowStandby(facts, &causes);
  AddCauseOfTopic(facts, &causes);
  causes.resize(std::min(causes.size(), kWaitCausesMax));
  return causes;
}

}  // namespace holdfast

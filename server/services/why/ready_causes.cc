#include "server/services/why/ready_causes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/shell_command.h"
#include "queue/model/group_record.h"
#include "queue/model/group_rules.h"
#include "queue/model/hand_out_limits.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/model/retiming.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/why/approvals.h"
#include "server/services/why/transit_causes.h"
#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"
#include "server/services/why/wait_remedies.h"
#include "server/services/why/wait_words.h"

namespace holdfast {
namespace {

constexpr char kCostOfNoRate[] =
    "The limit is gone until you set it again, so the jobs may overload the services that they "
    "call.";
constexpr char kCostOfMoreJobs[] =
    "From then on, more jobs run at once and load the services that they call.";
constexpr char kCostOfLostOrder[] =
    "From then on, jobs of one group run at the same time, and can finish out of order.";

uint64_t JobsOfQueueIn(JobState state, const WaitFacts& facts) {
  return facts.queue->counts[static_cast<int>(state)];
}

std::string RateText(const RateLimit& rate) {
  return absl::StrCat(CountOf(rate.jobs, "job"), " in ", rate.period.micros() / 1'000'000, " s");
}

// 0 for a job that has been handed out before, which does not know when it came back.
LogTime ReadyTimeOfSubject(const WaitFacts& facts) {
  if (!facts.job.has_value() && facts.ready.empty()) return {};
  const Job& job = facts.job.has_value() ? facts.job->job : facts.ready.front();
  return job.reserves == 0 && job.kicks == 0 ? job.created + job.delay : LogTime();
}

// Replaces a remedy that would raise the limit, because the job only has to stop.
void NoteCancelledHolder(const Job& job, WaitCause* cause) {
  absl::StrAppend(&cause->message, ". Job ", job.id.value(),
                  " is cancelled, but keeps its place until its handler stops or its lease ends");
  cause->remedy = EndCancelledRemedy(job);
}

void AddCausesOfLimits(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  const QueueRecord& queue = *facts.queue;
  const QueueOptions& options = queue.options;
  // At a high rate, a few tokens collect until the planned wake.
  const bool is_throttled = queue.bucket.wake > facts.now ||
                            (queue.held_until <= facts.now &&
                             RateRoom(queue, std::max(facts.now, queue.bucket.time)) == 0);
  if (is_throttled) {
    causes->push_back(
        {.kind = WaitKind::kRate,
         .message = "the queue's max_rate allows only " + RateText(options.max_rate),
         .remedy = {SetOptionCommand(queue.name, "--max-rate none"), kCostOfNoRate},
         .since = queue.bucket.time,
         .until = queue.bucket.wake > facts.now ? queue.bucket.wake : LogTime::Never()});
  }
  const uint64_t reserved = JobsOfQueueIn(JobState::kReserved, facts);
  if (options.max_reserved != 0 && reserved >= options.max_reserved) {
    causes->push_back(
        {.kind = WaitKind::kMaxReserved,
         .message = absl::StrCat("the queue has ", CountOf(reserved, "reserved job"),
                                 ", and its max_reserved is ", options.max_reserved),
         .remedy = {SetOptionCommand(queue.name, absl::StrCat("--max-reserved ", 2 * reserved)),
                    options.max_reserved == 1
                        ? "From then on, jobs run at the same time, and can finish out of order."
                        : kCostOfMoreJobs}});
    const auto cancelled =
        std::ranges::find_if(facts.reserved, [](const Job& job) { return job.is_cancelled; });
    if (cancelled != facts.reserved.end()) NoteCancelledHolder(*cancelled, &causes->back());
  }
}

// `flags` is empty, or begins with a space.
std::string CommandForGroup(const char* verb, const JobGroupView& group, const WaitFacts& facts,
                            const std::string& flags = "") {
  const std::string names =
      absl::StrCat(" ", ShellWord(facts.queue_name), " ", ShellWord(group.name));
  return absl::StrCat("holdfast queue group ", verb,
                      group.name.starts_with('-') ? flags + " --" + names : names + flags);
}

// Ends this wait for all groups of the queue that have no overrides. Empty for a pause.
WaitRemedy RemedyForAllGroups(GroupWait wait, const WaitFacts& facts) {
  const std::string& queue = facts.queue_name;
  if (wait == GroupWait::kPaused) return {};
  if (wait == GroupWait::kBuried) return RetryAllRemedy(queue, JobState::kBuried);
  if (wait == GroupWait::kRetry) return RetryAllRemedy(queue, JobState::kDelayed);
  if (wait == GroupWait::kHold) return ResumeRemedy(queue);
  if (wait == GroupWait::kRate) {
    return {SetOptionCommand(queue, "--group-max-rate none"), kCostOfNoRate};
  }
  if (wait == GroupWait::kRun)
    return {SetOptionCommand(queue, "--no-group-runs"), kCostOfLostOrder};
  const uint64_t limit = facts.queue->options.group_max_reserved;
  return {SetOptionCommand(queue, absl::StrCat("--group-max-reserved ", limit + 1)),
          limit == 1 ? kCostOfLostOrder : kCostOfMoreJobs};
}

// REQUIRES: the group waits.
WaitRemedy RemedyForGroup(const JobGroupView& group, const WaitFacts& facts) {
  const GroupOverrides& own = group.overrides;
  if (group.wait == GroupWait::kPaused) {
    return {CommandForGroup("resume", group, facts),
            "The group's jobs start, even if the reason for its pause still applies."};
  }
  if (group.wait == GroupWait::kBuried &&
      group.counts[static_cast<size_t>(JobState::kBuried)] > 1) {
    return {absl::StrCat("holdfast jobs retry --queue ", ShellWord(facts.queue_name),
                         " --group=", ShellWord(group.name)),
            "All buried jobs of the group run again, and may repeat work that they have done."};
  }
  if (group.wait == GroupWait::kBuried) return KickRemedy(group.holding_job, JobState::kBuried);
  if (group.wait == GroupWait::kRetry) return KickRemedy(group.holding_job, JobState::kDelayed);
  if (group.wait == GroupWait::kRate && own.max_rate.has_value()) {
    return {CommandForGroup("set", group, facts, " --max-rate none"), kCostOfNoRate};
  }
  if (group.wait != GroupWait::kLimit) return RemedyForAllGroups(group.wait, facts);
  const uint64_t more = group.counts[static_cast<size_t>(JobState::kReserved)] + 1;
  return {own.max_reserved.has_value()
              ? CommandForGroup("set", group, facts, absl::StrCat(" --max-reserved ", more))
              : SetOptionCommand(facts.queue_name, absl::StrCat("--group-max-reserved ", more)),
          MaxReservedOf(own, facts.queue->options) == 1 ? kCostOfLostOrder : kCostOfMoreJobs};
}

// REQUIRES: the group waits.
WaitCause CauseOfGroup(const GroupFacts& group, const WaitFacts& facts) {
  const JobGroupView& view = group.view;
  const QueueRecord& queue = *facts.queue;
  const uint64_t holding = view.holding_job.value();
  WaitCause cause = {.message = (facts.job.has_value() ? "its group " : "the group ") + view.name,
                     .remedy = RemedyForGroup(view, facts),
                     .until = view.wait_end,
                     .job = view.holding_job,
                     .group = view.name};
  const auto say = [&cause](WaitKind kind, const std::string& text) {
    cause.kind = kind;
    cause.message += text;
  };
  const GroupOverrides& own = view.overrides;
  if (view.wait == GroupWait::kPaused) {
    say(WaitKind::kGroupPaused, " is paused");
    cause.needs_action = true;
    cause.since = own.paused_since;
  } else if (view.wait == GroupWait::kBuried) {
    say(WaitKind::kGroupBuried, absl::StrCat(" waits for the buried job ", holding));
    if (const uint64_t buried = view.counts[static_cast<size_t>(JobState::kBuried)]; buried > 1) {
      absl::StrAppend(&cause.message, " and ", buried - 1, " more");
    }
    cause.needs_action = !group.holding.value_or(Job()).awaits_outbox;
    cause.since = group.holding.value_or(Job()).due;
  } else if (view.wait == GroupWait::kRetry && IsSuspended(group.holding.value_or(Job()))) {
    say(WaitKind::kGroupSuspended, absl::StrCat(" waits for the suspended job ", holding,
                                                " (see holdfast why ", holding, ")"));
    cause.remedy = {};
    cause.since = SuspendedSince(*group.holding);
    cause.until = LogTime::Never();
  } else if (view.wait == GroupWait::kRetry && IsSetAside(group.holding.value_or(Job()))) {
    say(WaitKind::kGroupSuspended,
        absl::StrCat(" waits for job ", holding, ", which is set aside (see holdfast why ", holding,
                     ")"));
    cause.remedy = {};
  } else if (view.wait == GroupWait::kRetry && IsSleeping(group.holding.value_or(Job()))) {
    say(WaitKind::kGroupSuspended, absl::StrCat(" waits for the sleeping job ", holding));
  } else if (view.wait == GroupWait::kRetry) {
    say(WaitKind::kGroupRetry, absl::StrCat(" waits for the retry of job ", holding));
  } else if (view.wait == GroupWait::kHold) {
    say(WaitKind::kGroupHeld,
        queue.push == nullptr ? " was put on hold by a worker"
                              : " is on hold until its first job can go to all subscribing queues");
  } else if (view.wait == GroupWait::kRate) {
    say(WaitKind::kGroupRate, " may run only " + RateText(MaxRateOf(own, queue.options)));
  } else if (view.wait == GroupWait::kRun) {
    say(WaitKind::kGroupRun, absl::StrCat(" waits for the running job ", holding));
  } else {
    say(WaitKind::kGroupLimit,
        absl::StrCat(" is at its ", own.max_reserved.has_value() ? "own " : "", "limit of ",
                     CountOf(MaxReservedOf(own, queue.options), "running job"),
                     " and waits for job ", holding));
  }
  if (group.holding.has_value() && group.holding->state == JobState::kReserved) {
    cause.since = StartOfLease(*group.holding);
    cause.until = LogTime::Never();  // a worker can renew its lease
    const bool is_in_the_way = view.wait == GroupWait::kLimit || view.wait == GroupWait::kRun;
    if (is_in_the_way && group.holding->is_cancelled) NoteCancelledHolder(*group.holding, &cause);
  }
  return cause;
}

// For waiting groups that a bounded search has not reached.
void AddCauseOfUnseenGroups(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  const auto& waiting = facts.queue->groups->waiting;
  for (size_t wait = 1; wait < waiting.size(); ++wait) {
    const auto is_seen = [wait](const GroupFacts& group) {
      return static_cast<size_t>(group.view.wait) == wait;
    };
    if (waiting[wait] == 0 || std::ranges::any_of(facts.groups, is_seen)) continue;
    static_assert(static_cast<int>(WaitKind::kGroupPaused) -
                      static_cast<int>(WaitKind::kGroupBuried) ==
                  static_cast<int>(GroupWait::kPaused) - static_cast<int>(GroupWait::kBuried));
    const auto reason = static_cast<GroupWait>(wait);
    // The queue's options would not change a group's own limit.
    const bool may_be_own = facts.queue->groups->overridden.groups > 0 &&
                            (reason == GroupWait::kLimit || reason == GroupWait::kRate);
    causes->push_back(
        {.kind = static_cast<WaitKind>(static_cast<size_t>(WaitKind::kGroupBuried) + wait - 1),
         .message = absl::StrCat(CountOf(waiting[wait], "group"), " must wait (see holdfast ",
                                 "queue groups ", ShellWord(facts.queue_name), " --waiting)"),
         .remedy = may_be_own ? WaitRemedy() : RemedyForAllGroups(reason, facts),
         .needs_action = reason == GroupWait::kBuried || reason == GroupWait::kPaused});
    if (reason == GroupWait::kRetry &&
        facts.queue->flow->suspended + facts.queue->flow->set_aside + facts.queue->flow->pending ==
            JobsOfQueueIn(JobState::kDelayed, facts)) {
      causes->back().kind = WaitKind::kGroupSuspended;
      causes->back().remedy = {};
    }
  }
}

WaitCause CauseOfSubscriber(const SubscriberWait& subscriber, const WaitFacts& facts) {
  WaitCause cause = {.kind = WaitKind::kSubscriberHeld,
                     .message = "the subscriber " + subscriber.name,
                     .remedy = ResumeRemedy(facts.queue_name)};
  if (subscriber.down_for.has_value()) {
    cause.kind = WaitKind::kSubscriberDown;
    cause.message += " is down, and gets only probes until it responds";
    cause.since = facts.now + (LogDuration() - *subscriber.down_for);
    cause.needs_action = true;
  } else {
    cause.message += " has asked for a pause";
    cause.until = facts.now + subscriber.hold_left;
  }
  if (!subscriber.reason.empty()) absl::StrAppend(&cause.message, " (", subscriber.reason, ")");
  return cause;
}

WaitRemedy FixedPaceRemedy(const WaitFacts& facts) {
  return {SetOptionCommand(facts.queue_name, "--push-pace fixed"),
          "From then on, each subscriber gets the whole concurrency at once, even if that "
          "overloads it."};
}

WaitRemedy ConcurrencyRemedy(const WaitFacts& facts) {
  return {SetOptionCommand(facts.queue_name, "--push-concurrency REQUESTS"),
          "From then on, each subscriber gets more requests at once."};
}

// Follows the name of a subscriber that is slowed.
std::string ClauseOfPace(const SubscriberPace& pace) {
  const std::string limit = pace.in_flight == 0
                                ? " waits until its server has finished earlier requests"
                                : " is limited to " + CountOf(pace.limit, "request") +
                                      " at a time until it responds faster";
  return limit + ", unless you set --push-pace fixed";
}

// More requests at once would only add to its trouble.
bool RejectsRequests(const SubscriberPace& pace) { return pace.is_throttled || pace.is_failing(); }

// Follows the name of such a subscriber.
std::string ClauseOfRejections(const SubscriberPace& pace) {
  return absl::StrCat(pace.is_throttled ? " has recently asked for a pause" : " is failing", " (",
                      pace.reason, "), so more requests would not help");
}

void AddLimitOfSubscribers(const WaitFacts& facts, WaitCause* cause) {
  cause->remedy = ConcurrencyRemedy(facts);
  // A subscriber that keeps up may have a low limit too, which holds nothing back.
  const auto find = [&facts](const auto& applies) {
    return std::ranges::find_if(facts.workers.paces, [&](const SubscriberPace& pace) {
      return applies(pace) &&
             (facts.lagging.empty() || facts.lagging.front().pace.name == pace.name);
    });
  };
  const auto none = facts.workers.paces.end();
  if (const auto rejecting = find(RejectsRequests); rejecting != none) {
    absl::StrAppend(&cause->message, ", and ", rejecting->name, ClauseOfRejections(*rejecting));
    cause->remedy = {};
  } else if (const auto slowed = find(std::mem_fn(&SubscriberPace::is_slowed)); slowed != none) {
    absl::StrAppend(&cause->message, ", and ", slowed->name, ClauseOfPace(*slowed));
    cause->remedy = FixedPaceRemedy(facts);
  }
}

bool LacksSubscribers(const PushRow& push) {
  const auto settings = DecodePushSettings(push.settings);
  return settings.ok() && settings->subscribers.empty();
}

// `subject` and its verb begin the clause.
WaitCause CauseOfOldWorkers(const std::string& subject, const WaitFacts& facts) {
  const bool is_missing = facts.workers.knowing_waits == 0;
  return {.kind = is_missing ? WaitKind::kWorkersTooOld : WaitKind::kWorkersBusy,
          .message = absl::StrCat(
              subject, " a worker with a workflow library of version 0.4.0 or later, and ",
              is_missing ? "none is connected" : "those are busy"),
          .needs_action = is_missing};
}

WaitCause CauseOfApproval(const Job& job, const WaitFacts& facts) {
  return {
      .kind = WaitKind::kAnswer,
      .message = absl::StrCat(facts.job.has_value() ? "it" : absl::StrCat("job ", job.id.value()),
                              " waits for an answer until its ttl ends. If it is not an approval, "
                              "start a worker for the queue"),
      .remedy = {absl::StrCat("holdfast jobs finish ", job.id.value(), " --result ANSWER"),
                 "The job ends as done without running, and its parent gets ANSWER."},
      .since = ReadyTimeOfSubject(facts),
      .until = job.expires,
      .needs_action = true,
      .job = job.id};
}

// Ends a message. Empty if all workers have credits.
std::string ClauseOfCredits(const WorkerFacts& workers) {
  if (workers.lacking_credits == 0) return "";
  return absl::StrCat(". ", CountOf(workers.lacking_credits, "Work stream"),
                      workers.lacking_credits == 1 ? " has" : " have",
                      " no credits, and must set max_held_jobs or send add_credits");
}

// Ends a message.
std::string ClauseOfSilence(const WorkerFacts& workers) {
  if (workers.silent == 0) return "";
  return absl::StrCat(". ", CountOf(workers.silent, "worker"),
                      workers.silent == 1 ? " has" : " have",
                      " not responded to a ping (see holdfast workers)");
}

// Ends a message. A basic worker gets no job in the place of one that it has not settled.
std::string ClauseOfLingering(const WorkerFacts& workers) {
  if (workers.lingering_handlers == 0) return "";
  return absl::StrCat(". The worker at ", workers.lingering_address, " still runs ",
                      CountOf(workers.lingering_handlers, "job"), " whose lease has ended");
}

// Pollers without a name are not listed, but their leases show them.
WaitCause CauseOfWorkers(const WaitFacts& facts) {
  const uint64_t reserved = JobsOfQueueIn(JobState::kReserved, facts);
  const WorkerFacts& workers = facts.workers;
  const Job first = facts.job.has_value() ? facts.job->job
                    : facts.ready.empty() ? Job()
                                          : facts.ready.front();
  if (workers.active + workers.gone == 0 && MayHoldApprovals(*facts.queue) &&
      MayBeApproval(first)) {
    return CauseOfApproval(first, facts);
  }
  if (facts.job.has_value() && first.flow.needs_waits != 0 && workers.active > 0 &&
      workers.knowing_waits == 0) {
    return CauseOfOldWorkers("it needs", facts);
  }
  const uint32_t unable = workers.lacking_credits + workers.silent;
  const std::string why_unable = ClauseOfCredits(workers) + ClauseOfSilence(workers);
  WaitCause cause = {
      .kind = WaitKind::kWorkersBusy,
      .remedy = {"holdfast work " + ShellWord(facts.queue_name) + " -- COMMAND",
                 "COMMAND gets the real jobs, and each is done once it exits with 0."},
      .since = ReadyTimeOfSubject(facts)};
  if (facts.queue->push != nullptr && LacksSubscribers(*facts.queue->push)) {
    cause.kind = WaitKind::kNoWorker;
    cause.message = "the queue pushes its jobs, but has no subscribers";
    cause.remedy = {"holdfast push subscribe " + ShellWord(facts.queue_name) + " queue:NAME",
                    "NAME gets all waiting jobs, so later subscribers miss them."};
    cause.needs_action = true;
  } else if (facts.queue->push != nullptr) {
    cause.message = "the subscribers are busy with " + CountOf(reserved, "job");
    AddLimitOfSubscribers(facts, &cause);
  } else if (workers.active == unable &&
             reserved <= std::max<uint64_t>(workers.abandoned_jobs, facts.lost_contacts.size())) {
    cause.kind = WaitKind::kNoWorker;
    cause.message = "no worker is taking jobs from the queue" + why_unable;
    cause.needs_action = true;
    if (first.is_letter) {
      const std::string queue = ShellWord(facts.queue_name);
      cause.message = "the queue holds dead letters, and no worker is taking them";
      cause.remedy = {"holdfast jobs move --queue " + queue + " --to-origin",
                      "They run again, so first see their errors: holdfast failures " + queue};
    }
  } else {
    cause.message = unable > 0            ? "some workers are"
                    : workers.active == 0 ? "the queue's workers are"
                    : workers.active == 1 ? "the queue's only worker is"
                                          : absl::StrCat("all ", workers.active, " workers are");
    cause.message +=
        reserved == 0 ? " busy with other work" : " busy with " + CountOf(reserved, "job");
    cause.message += why_unable + ClauseOfLingering(workers);
  }
  if (first.flow.needs_waits != 0) cause.remedy = {};  // holdfast work would not get it
  return cause;
}

// A clause that says why the job's group lets others go first. Empty if it does not.
std::string ClauseOfBalance(const WaitFacts& facts) {
  const QueueRecord& queue = *facts.queue;
  const uint64_t balance = queue.options.group_balance;
  const bool has_rivals =
      queue.groups->turns > 1 || JobsOfQueueIn(JobState::kReady, facts) > queue.groups->ready;
  if (balance == 0 || facts.groups.empty() || !has_rivals) return "";
  const uint64_t own = facts.groups.front().view.counts[static_cast<size_t>(JobState::kReserved)];
  if (own < balance) return "";
  return absl::StrCat("its group has ", CountOf(own, "running job"),
                      ", so less busy groups go first (group_balance is ", balance, ")");
}

// The turns of groups give no exact place, so only the job's own group counts there.
void AddCauseOfJobsAhead(const WaitFacts& facts, const WaitRemedy& remedy,
                         std::vector<WaitCause>* causes) {
  const JobId id = facts.job->job.id;
  WaitCause cause = {
      .kind = WaitKind::kJobsAhead, .remedy = remedy, .since = ReadyTimeOfSubject(facts)};
  const std::string balance = ClauseOfBalance(facts);
  if (!facts.groups.empty() && facts.groups.front().view.next_job != id) {
    cause.job = facts.groups.front().view.next_job;
    cause.group = facts.job->group;
    cause.message = absl::StrCat("job ", cause.job.value(), " of its group comes first",
                                 balance.empty() ? "" : ", and ", balance);
  } else if (!balance.empty()) {
    cause.group = facts.job->group;
    cause.message = balance;
  } else if (!facts.ready.empty() && facts.ready.front().id != id) {
    const auto ahead =
        static_cast<uint64_t>(std::ranges::find(facts.ready, id, &Job::id) - facts.ready.begin());
    cause.job = facts.ready.front().id;
    cause.message =
        absl::StrCat(ahead == kJobsAheadCountedMax ? "at least " : "", CountOf(ahead, "job"),
                     ahead == 1 ? " is" : " are", " ahead of it");
  } else if (const uint64_t turns = facts.queue->groups->turns;
             turns > (HasGroup(facts.job->job) ? 1 : 0)) {
    cause.message = "it takes turns with the jobs of " + CountOf(turns, "group");
  } else {
    return;
  }
  causes->push_back(std::move(cause));
}

// Jobs that no group holds back and that still wait show that the workers are the bottleneck. A
// higher limit for a group would not help then. A group's pause is deliberate, so it comes last.
int RankOfReadyCause(const WaitCause& cause) {
  if (cause.kind == WaitKind::kCompleteWaits || cause.kind == WaitKind::kNoWorker) return 0;
  if (cause.kind == WaitKind::kGroupBuried) return 1;
  if (cause.kind == WaitKind::kWorkersBusy) return 2;
  return cause.kind == WaitKind::kGroupPaused ? 4 : 3;
}

bool IsSubjectLate(const WaitFacts& facts) {
  const LogDuration limit = facts.queue->options.alert_age;
  const LogTime since = ReadyTimeOfSubject(facts);
  // A queue's first job may be old only because its group is paused.
  if (!facts.job.has_value() && facts.queue->groups->overridden.paused_jobs > 0) return false;
  if (limit == LogDuration()) return false;
  if (!facts.lagging.empty() && facts.lagging.front().lag > limit) return true;
  return since != LogTime() && since + limit < facts.now;
}

}  // namespace

void AddCausesOfStop(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  const QueueRecord& queue = *facts.queue;
  if (facts.now < queue.paused_until) {
    const std::string reason = queue.pause_reason.empty() ? "" : ": " + queue.pause_reason;
    causes->push_back({.kind = WaitKind::kPaused,
                       .message = "the queue is paused" + reason,
                       .remedy = ResumeRemedy(facts.queue_name),
                       .since = queue.paused_since,
                       .until = queue.paused_until,
                       .needs_action = queue.paused_until == LogTime::Never()});
  }
  if (facts.now < queue.held_until) {
    causes->push_back({.kind = WaitKind::kHeld,
                       .message = "a worker has put the queue on hold",
                       .remedy = ResumeRemedy(facts.queue_name),
                       .until = queue.held_until});
  }
  if (AwaitsNewDelay(queue)) {
    causes->push_back({.kind = WaitKind::kHeld,
                       .message = "the queue is on hold until its new delay has reached all jobs"});
  }
}

void AddCauseOfGroupPause(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  if (facts.groups.empty() || facts.groups.front().view.wait != GroupWait::kPaused) return;
  causes->push_back(CauseOfGroup(facts.groups.front(), facts));
}

void AddCausesOfFullGroups(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  for (const JobGroupView& group : facts.full_groups) {
    causes->push_back(
        {.kind = WaitKind::kGroupFull,
         .message =
             absl::StrCat("the group ", group.name, " has ", CountOf(group.jobs(), "job"),
                          " and a limit of ", MaxJobsOf(group.overrides, facts.queue->options),
                          ", so its producers and schedules cannot add more"),
         .remedy = {CommandForGroup("set", group, facts,
                                    absl::StrCat(" --max-jobs ", 2 * group.jobs())),
                    "The higher limit stays, and lets this group take more of the queue's room."},
         .group = group.name});
  }
}

void AddCausesOfSubscribers(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  if (facts.workers.is_drill && facts.queue.has_value() && facts.queue->push != nullptr) {
    causes->push_back({.kind = WaitKind::kHeld,
                       .message = "the cluster runs as a drill, so it pushes no jobs (see holdfast "
                                  "cluster status)",
                       .needs_action = true});
  }
  for (const SubscriberWait& subscriber : facts.workers.subscribers) {
    causes->push_back(CauseOfSubscriber(subscriber, facts));
  }
}

void AddCausesOfLag(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  // An earlier cause, such as a pause or an outage, explains the backlog and has the remedy.
  const bool is_explained = std::ranges::any_of(*causes, [](const WaitCause& cause) {
    return cause.kind <= WaitKind::kMaxReserved || cause.kind == WaitKind::kWorkersBusy;
  });
  for (const SubscriberLag& each : facts.lagging) {
    const SubscriberPace& pace = each.pace;
    WaitCause& cause = causes->emplace_back(WaitCause{
        .kind = WaitKind::kSubscriberBehind,
        .message =
            absl::StrCat("the subscriber ", pace.name, " is ", each.is_estimate ? "about " : "",
                         CountOf(each.jobs, "job"), " behind"),
        .since = facts.now + (LogDuration() - each.lag)});
    if (is_explained ||
        std::ranges::count(facts.workers.subscribers, pace.name, &SubscriberWait::name) > 0)
      continue;
    if (RejectsRequests(pace)) {
      cause.message += ", and" + ClauseOfRejections(pace);
    } else if (pace.is_paced) {
      cause.message += ", and" + ClauseOfPace(pace);
      cause.remedy = FixedPaceRemedy(facts);
    } else if (pace.in_flight >= pace.limit) {
      cause.message += ", and uses its whole concurrency of " + CountOf(pace.limit, "request");
      cause.remedy = ConcurrencyRemedy(facts);
    }
    const LogDuration limit = facts.queue->options.alert_age;
    cause.is_late = limit > LogDuration() && each.lag > limit;
  }
}

void AddCausesOfSetAside(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  // A queue with ready jobs has these causes already.
  if (facts.job.has_value() || JobsOfQueueIn(JobState::kReady, facts) == 0) {
    AddCausesOfLimits(facts, causes);
  }
  const uint64_t jobs = facts.queue->flow->set_aside;
  causes->push_back(CauseOfOldWorkers(
      facts.job.has_value() ? "it needs" : CountOf(jobs, "job") + (jobs == 1 ? " needs" : " need"),
      facts));
}

void AddCausesOfReady(const WaitFacts& facts, const MayInspectFn& may_inspect,
                      std::vector<WaitCause>* causes) {
  AddCausesOfLimits(facts, causes);
  AddCausesOfSubscribers(facts, causes);
  const size_t of_queue = causes->size();
  for (const GroupFacts& group : facts.groups) {
    if (group.view.wait != GroupWait::kNone) causes->push_back(CauseOfGroup(group, facts));
  }
  if (!facts.job.has_value()) AddCauseOfUnseenGroups(facts, causes);
  const bool groups_stop_all =
      causes->size() > of_queue && (facts.job.has_value() || OfferedJobs(*facts.queue) == 0);
  // A worker whose Completes wait takes no more jobs from the queue.
  for (const CompleteWait& wait : facts.workers.completes) {
    causes->push_back(CauseOfCompletes(wait, facts, may_inspect));
  }
  if (of_queue == 0 && !groups_stop_all) {
    const WaitCause of_workers = CauseOfWorkers(facts);
    if (facts.workers.completes.empty() || of_workers.kind == WaitKind::kNoWorker) {
      causes->push_back(of_workers);
      if (facts.job.has_value() && of_workers.kind != WaitKind::kAnswer) {
        AddCauseOfJobsAhead(facts, of_workers.remedy, causes);
      }
    }
  }
  std::ranges::stable_sort(causes->begin() + static_cast<ptrdiff_t>(of_queue), causes->end(), {},
                           RankOfReadyCause);
  // The other causes' commands would not help before the first one has ended.
  causes->front().is_late = IsSubjectLate(facts);
}

}  // namespace holdfast

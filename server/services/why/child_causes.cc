#include "server/services/why/child_causes.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/shell_command.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/services/why/transit_causes.h"
#include "server/services/why/wait_words.h"

namespace holdfast {
namespace {

WaitCause CauseOfOpenCall(const WaitFacts& facts, const MayInspectFn& may_inspect) {
  const Job& job = facts.job->job;
  const CallFacts& awaited = facts.awaited;
  const uint32_t open = job.kin.open_children;
  WaitCause cause = {.kind = WaitKind::kChildren,
                     .message = open == 1 ? "it resumes when its child has ended"
                                          : absl::StrCat("it resumes when its ", open,
                                                         " open children have ended"),
                     .since = SuspendedSince(job),
                     .open_children = open};
  if (RowsUntilWake(job) != 0) {
    cause.message =
        open == 1 ? "it has an open child" : absl::StrCat("it has ", open, " open children");
  }
  const char* lead = awaited.is_missing ? ". One is " : ". The oldest is ";
  if (open == 1) lead = ". That is ";
  if (!awaited.call.queue.empty() && !may_inspect(awaited.call.queue)) {
    // The step stays hidden too, because an unnamed one has the name of its queue.
    absl::StrAppend(&cause.message, lead, "in another queue");
  } else if (!awaited.call.queue.empty()) {
    cause.step = awaited.call.name;
    cause.other_queue = awaited.call.queue;
    if (awaited.child != nullptr) cause.job = awaited.child->subject.job;
    absl::StrAppend(&cause.message, lead, "the step ", ShellWord(cause.step),
                    cause.job == JobId() ? "" : absl::StrCat(", job ", cause.job.value()), " in ",
                    cause.other_queue);
  }
  if (!awaited.is_missing) return cause;
  cause.kind = WaitKind::kChildMissing;
  cause.needs_action = true;
  // A purge reports its children in the background, and so does a child that cancels its own.
  cause.message +=
      ". The child is neither in its queue nor in transit. Unless it was just purged or cancelled, "
      "a failover, recovery or restore has lost it, and a retry of the parent sends it again";
  cause.remedy = {RetrySuspendedCommand(facts.queue_name, {&job.id, 1}),
                  "If only its result was lost, the child runs a second time."};
  return cause;
}

WaitCause CauseOfTravellingChild(const LaneView& lane, LogTime now,
                                 const MayInspectFn& may_inspect) {
  WaitCause cause = CauseOfLane({.view = lane}, now, may_inspect);
  cause.message.insert(0, EndsOf(lane).kind() == LaneKind::kResults
                              ? "the child's result may be in transit, and "
                              : "the child may be in transit, and ");
  return cause;
}

WaitCause CauseOfMessage(const WaitFacts& facts) {
  const Job& job = facts.job->job;
  const std::vector<std::string>& names = facts.awaited_messages;
  WaitCause cause = {
      .kind = WaitKind::kMessage,
      .message = names.empty() ? "it waits for a message" : "it waits for the message ",
      .remedy = {absl::StrCat("holdfast jobs send ", job.id.value(), " --name=",
                              names.empty() ? "NAME" : ShellWord(names.front()), " --data DATA"),
                 "The handler acts on it as if its usual sender had sent it."},
      .since = SuspendedSince(job),
      .job = job.id};
  for (const std::string& name : names) {
    absl::StrAppend(&cause.message, &name == &names.front() ? "" : " or ", ShellWord(name));
  }
  if (!HasRoomForMessage(job, kResultBytesMax)) {
    absl::StrAppend(&cause.message,
                    ", but its steps are at their limit, so senders can get TOO_MANY_MESSAGES");
    cause.needs_action = true;
    cause.remedy = {RetrySuspendedCommand(facts.queue_name, {&job.id, 1}),
                    "First deploy a handler that restarts the job before it waits again."};
  }
  // This is how a misspelled name shows.
  if (job.flow.unread_messages > 0) {
    absl::StrAppend(&cause.message, ", and has ",
                    CountOf(job.flow.unread_messages, "other message"),
                    " that it has not asked for (see holdfast jobs tree ", job.id.value(), ")");
  }
  return cause;
}

// No command fires a timer.
WaitCause CauseOfTimer(const WaitFacts& facts) {
  const Job& job = facts.job->job;
  const std::string timer =
      facts.awaited_timer.empty() ? "its timer" : "its timer " + ShellWord(facts.awaited_timer);
  const bool expires = job.expires < job.due;
  return {.kind = WaitKind::kTimer,
          .message =
              absl::StrCat(expires ? "its ttl ends before " : "it resumes when ", timer, " fires"),
          .since = SuspendedSince(job),
          .until = expires ? job.expires : job.due,
          .is_late = expires,
          .job = job.id};
}

}  // namespace

void AddCausesOfSuspension(const WaitFacts& facts, const MayInspectFn& may_inspect,
                           std::vector<WaitCause>* causes) {
  const Job& job = facts.job->job;
  const bool has_children = job.kin.open_children != 0;
  const bool names_messages = RowsUntilWake(job) != 0 && !facts.awaited_messages.empty();
  if (names_messages || (!has_children && !HasWakeTime(job)))
    causes->push_back(CauseOfMessage(facts));
  if (HasWakeTime(job)) causes->push_back(CauseOfTimer(facts));
  if (!has_children) return;
  causes->push_back(CauseOfOpenCall(facts, may_inspect));
  const CallFacts& awaited = facts.awaited;
  if (!may_inspect(awaited.call.queue)) return;
  if (awaited.lane.has_value()) {
    return causes->push_back(CauseOfTravellingChild(*awaited.lane, facts.now, may_inspect));
  }
  if (awaited.child == nullptr || !HasSubject(*awaited.child)) return;
  const WaitFacts& child = *awaited.child;
  std::vector<WaitCause> below = CausesOf(child, may_inspect);
  if (below.empty()) return;
  std::string summary = SummaryOf(child, may_inspect);
  summary[0] = absl::ascii_tolower(static_cast<unsigned char>(summary[0]));
  below.front().message.insert(0, summary + ", but ");
  for (WaitCause& cause : below) {
    // The causes from further down have their own job and queue, or hide them.
    if (!child.job.has_value() || !IsSuspended(child.job->job)) {
      if (cause.job == JobId()) cause.job = child.subject.job;
      if (cause.other_queue.empty()) cause.other_queue = awaited.call.queue;
      if (cause.kind == WaitKind::kNoWorker) {
        absl::StrAppend(&cause.message,
                        ". If it is an approval, this ends it as done without running it: holdfast "
                        "jobs finish ",
                        child.subject.job.value());
      }
    }
    causes->push_back(std::move(cause));
  }
}

WaitCause CauseOfSuspendedJobs(const WaitFacts& facts) {
  const uint64_t jobs = facts.queue->flow->suspended;
  const bool has_timers = facts.queue->flow->timed > 0;
  const Job first = facts.first_suspended.value_or(facts.first_delayed.value_or(Job()));
  WaitCause cause = {.kind = WaitKind::kChildren,
                     .message = CountOf(jobs, "suspended job") +
                                (jobs == 1 ? " waits for its" : " wait for their") + " children"};
  if (has_timers || first.flow.needs_waits != 0) cause.message += ", timers or messages";
  if (!IsSuspended(first)) return cause;
  cause.job = first.id;
  cause.since = SuspendedSince(first);
  // Jobs with timers are in the order of those.
  const char* const which = has_timers ? "for one of them, " : "for the oldest, ";
  absl::StrAppend(&cause.message, " (", jobs == 1 ? "" : which, "see holdfast why ",
                  cause.job.value(), ")");
  return cause;
}

}  // namespace holdfast

#include "server/services/why/child_causes.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/shell_command.h"
#include "queue/model/job.h"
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

}  // namespace

void AddCausesOfChildren(const WaitFacts& facts, const MayInspectFn& may_inspect,
                         std::vector<WaitCause>* causes) {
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
  WaitCause cause = {.kind = WaitKind::kChildren,
                     .message = CountOf(jobs, "suspended job") +
                                (jobs == 1 ? " waits for its" : " wait for their") + " children"};
  if (!facts.first_suspended.has_value() || !IsSuspended(*facts.first_suspended)) return cause;
  cause.job = facts.first_suspended->id;
  cause.since = SuspendedSince(*facts.first_suspended);
  absl::StrAppend(&cause.message, " (", jobs == 1 ? "" : "for the oldest, ", "see holdfast why ",
                  cause.job.value(), ")");
  return cause;
}

}  // namespace holdfast

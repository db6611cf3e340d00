#include "tests/sim/workflows/workflow_judge.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <string_view>
#include <utility>

#include "queue/model/outcome.h"
#include "queue/model/queue_options.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/payload_codec.h"
#include "tests/sim/ledger.h"

namespace holdfast::sim {
namespace {

constexpr char kOneChild[] = "each step has one child";
constexpr char kOneEnd[] = "each step has one end";
constexpr char kValidLease[] = "only a valid lease adds steps";
constexpr char kSequentialResult[] = "a result equals a sequential evaluation";
constexpr char kOneCleanup[] = "only an aborted job adds its cleanup, and once";
constexpr char kDescendantsFirst[] = "an awaited descendant stops first";
constexpr char kNoDescendant[] = "no descendant is left behind";

// nullptr unless the command says that the job is done.
const ResultView* ResultFor(JobId job, const AppliedCommand& command) {
  if (const auto* const complete = AppliedBody<CompleteCommand>(command)) {
    const bool is_done = complete->held.job == job && complete->mode == CompleteMode::kDelete;
    return is_done ? &complete->result : nullptr;
  }
  const auto* const finish = AppliedBody<DeleteJobCommand>(command);
  return finish != nullptr && finish->result.has_value() && finish->jobs[0] == job
             ? &*finish->result
             : nullptr;
}

}  // namespace

void WorkflowJudge::Expect(bool holds, const char* rule, const Member& member) const {
  member.Expect(holds, rule, *client_);
}

bool WorkflowJudge::IsOrphan(const Member& member) const {
  if (member.parent == JobId()) return false;
  const Member& parent = members_.at(member.parent);
  return !parent.is_queued() || IsOrphan(parent);
}

void WorkflowJudge::Judge(const AppliedCommand& command, const Machine& machine) {
  NoteAddressedJobs(command);
  const auto* const complete = AppliedBody<CompleteCommand>(command);
  if (complete != nullptr) JudgeComplete(command, *complete);
  wakes_.Before(command);
  std::set<JobId> new_children;
  for (const AppliedCommand::JobChange& change : command.jobs) {
    if (!change.after.has_value() || members_.contains(change.id)) continue;
    AddMember(command, *change.after);
    if (IsChild(*change.after)) new_children.insert(change.id);
  }
  for (const AppliedCommand::NewStep& step : command.steps) {
    if (!new_children.contains(step.job)) JudgeStep(command, step);
  }
  for (const AppliedCommand::JobChange& change : command.jobs) TakeChange(command, change, machine);
  leases_.Follow(command);
  mail_.After(command);
  wakes_.After(command, machine);
  const bool purges = AppliedBody<PurgeQueueCommand>(command) != nullptr ||
                      AppliedBody<DeleteQueueCommand>(command) != nullptr;
  for (auto& [id, member] : members_) {
    if (!member.is_queued() || machine.FindHotJob(id) == nullptr) continue;
    member.is_purged = purges && !machine.IsAlive(member.row);
    if (member.is_purged) continue;
    JudgeQueuedJob(&member);
    wakes_.JudgeJob(member, command.now, machine);
  }
}

void WorkflowJudge::NoteAddressedJobs(const AppliedCommand& command) {
  const auto origin_of = [this](std::string_view payload) {
    const std::string_view body = DecodePayload(payload).value().body;
    return Origin{.routine = &plan_->routines.at(LeadingNumber(body)),
                  .aborted = JobId(LeadingNumber(SecondWord(body)))};
  };
  const auto note = [&](const AddressedJob& job) {
    Origin origin = job.role == JobRole::kCancel ? Origin() : origin_of(job.payload);
    origin.parent = ParentInKey(job.spec.dedup_key);
    payloads_[job.digest] = payloads_[job.spec.payload_digest] = origin;
  };
  for (const std::string_view payload : command.decoded.payloads) {
    payloads_[PayloadDigest(payload)] = origin_of(payload);
  }
  if (const auto* const complete = AppliedBody<CompleteCommand>(command)) {
    std::ranges::for_each(complete->follow_ups, note);
  } else if (const auto* const send = AppliedBody<SendCommand>(command)) {
    std::ranges::for_each(send->follow_ups, note);
  } else if (const auto* const cancel = EffectiveBody<CancelChildrenCommand>(command)) {
    client_->stats().awaited_descendants += cancel->waits.size();
    for (size_t i = 0; i < cancel->follow_ups.size(); ++i) {
      const AddressedJob& job = cancel->follow_ups[i];
      note(job);
      if (job.role == JobRole::kCancel) NoteCancel(job, command.outcome.items[i]);
    }
  } else if (const auto* const deliver = AppliedBody<DeliverCommand>(command)) {
    for (const Arrival& arrival : deliver->arrivals) {
      if (arrival.parent != JobId()) continue;
      note(arrival.job);
      if (arrival.job.role == JobRole::kCancel &&
          std::ranges::count(command.outcome.items, arrival.entry.job, &ItemOutcome::job) > 0) {
        NoteArrivedCancel(arrival);
      }
    }
  }
}

void WorkflowJudge::NoteCancel(const AddressedJob& cancel, const ItemOutcome& item) {
  const Member& parent = members_.at(ParentInKey(cancel.spec.dedup_key));
  Expect(item.is_outbox_entry, "a cancel reaches its child", parent);
  // A handler's own cancel is awaited, but not that of the strays before a restart.
  calls_[std::string(cancel.spec.dedup_key)].cancels[item.job] =
      (parent.is_queued() && cancel.spec.priority == kAwaitedCancelPriority) ||
      ((parent.is_below_cleanup || (parent.awaits_descendants && !parent.is_done)) &&
       !parent.fold.open().empty());
}

void WorkflowJudge::NoteArrivedCancel(const Arrival& arrival) {
  Call& call = calls_[std::string(arrival.job.spec.dedup_key)];
  const auto cancel = call.cancels.find(arrival.entry.job);
  if (cancel == call.cancels.end()) return;
  call.has_cancel_arrived = true;
  for (const JobId id : call.children) {
    Member& child = members_.at(id);
    child.awaits_descendants |= cancel->second && child.is_queued();
  }
}

void WorkflowJudge::JudgeComplete(const AppliedCommand& command, const CompleteCommand& complete) {
  const Member& member = members_.at(complete.held.job);
  RunStats& stats = client_->stats();
  if (command.outcome.code == OutcomeCode::kOutboxFull) ++stats.outbox_refusals;
  const bool is_valid = member.is_queued() && member.row.state == JobState::kReserved &&
                        member.row.token == complete.held.token && command.now < member.row.due;
  if (!is_valid && !command.outcome.replayed && !complete.steps.empty()) ++stats.late_steps;
  Expect(!is_valid || command.outcome.code != OutcomeCode::kInvalidArgument,
         "a correct Complete is accepted", member);
  if (command.steps.empty() && EffectiveBody<CompleteCommand>(command) == nullptr) return;
  const bool finishes_late = complete.mode == CompleteMode::kDelete && command.steps.empty() &&
                             leases_.MayFinish(complete.held);
  Expect(is_valid || finishes_late, kValidLease, member);
  const bool is_checked = complete.mode == CompleteMode::kSuspend || complete.unread.has_value();
  const bool is_void =
      is_checked && complete.seen_steps != member.steps.size() && !complete.wait.has_value();
  Expect(std::ranges::equal(command.steps, is_void ? decltype(complete.steps)() : complete.steps,
                            {}, &AppliedCommand::NewStep::step),
         "a Complete adds its steps, unless it has missed some", member);
  if (is_void && complete.mode == CompleteMode::kDelete) ++stats.missed_messages;
  if (is_void) return;
  if (complete.mode != CompleteMode::kDelete) return NoteCalls(command, complete);
  if (complete.result.kind == ResultKind::kLost) {
    ++stats.lost_results;
    return Expect(plan_->full_shards != 0, kSequentialResult, member);
  }
  Expect(complete.result.value == member.current().ResultOf(Evaluate(member)), kSequentialResult,
         member);
  if (member.parent == JobId()) ++stats.evaluated_roots;
}

uint64_t WorkflowJudge::Evaluate(const Member& member) const {
  const Routine& routine = member.current();
  uint64_t value = routine.number;
  for (const Routine::Statement& statement : routine.statements) {
    if (statement.kind == Routine::Kind::kStep) value = Mix(value, routine.ValueOfStep(statement));
    if (statement.kind == Routine::Kind::kRace) {
      const StepFold::Decision* const choice = member.fold.Find(statement.name);
      if (choice == nullptr) return 0;
      const StepFold::Decision* const end = member.fold.Find(choice->winner);
      const bool is_result =
          end != nullptr && end->child != JobId() && choice->value != kCaughtValue;
      value = Mix(value, is_result ? Evaluate(members_.at(end->child)) : choice->value);
      continue;
    }
    for (const Routine* const called : statement.children) {
      const StepFold::Decision* const end = member.fold.Find(called->step);
      Expect(end != nullptr && (!end->has_failed || statement.catches), kSequentialResult, member);
      if (end == nullptr) return 0;
      if (end->has_failed) ++client_->stats().caught_failures;
      value = Mix(value, end->has_failed ? kCaughtValue : Evaluate(members_.at(end->child)));
    }
  }
  return value;
}

void WorkflowJudge::NoteCalls(const AppliedCommand& command, const CompleteCommand& complete) {
  Member& parent = members_.at(complete.held.job);
  RunStats& stats = client_->stats();
  const bool continues = complete.mode == CompleteMode::kContinue;
  Expect(
      !continues || command.outcome.number.steps() == parent.steps.size() + complete.steps.size(),
      "a job counts its steps", parent);
  // A stale wait drops the children that it sends again.
  const bool drops = complete.wait.has_value() && complete.seen_steps != parent.steps.size();
  for (size_t i = drops ? complete.wait->resent : 0; i < complete.follow_ups.size(); ++i) {
    const AddressedJob& job = complete.follow_ups[i];
    if (job.role == JobRole::kCancel) {
      ++stats.cancelled_losers;
      NoteCancel(job, command.outcome.items.at(i + 1));
      continue;
    }
    Call& call = calls_[std::string(job.spec.dedup_key)];
    // An earlier child of this call may still be in transit.
    call.is_below_cleanup &= parent.is_below_cleanup || parent.fold.has_cleanup();
    ++call.sent;
    call.cancels.clear();
    call.has_cancel_arrived = false;
    if (continues) ++stats.early_children;
    if (!parent.fold.open().contains(payloads_.at(job.digest).routine->step)) continue;
    ++stats.resent_children;
    parent.has_resent = true;
  }
}

void WorkflowJudge::AddMember(const AppliedCommand& command, const Job& row) {
  const Origin& origin = payloads_.at(row.payload_digest);
  Member& member = members_[row.id] = {.routine = origin.routine, .parent = origin.parent};
  member.row.id = row.id;
  if (origin.aborted != JobId() && !IsHidden(row)) {
    Member& aborted = members_.at(origin.aborted);
    ++client_->stats().cleanups;
    Expect(!aborted.is_queued() && !aborted.is_done && (++aborted.cleanups == 1 || is_recovered_),
           kOneCleanup, aborted);
    Expect(aborted.fold.open().empty() || is_recovered_, kDescendantsFirst, aborted);
  }
  if (!IsChild(row)) return;
  member.parent = ParentOf(row);
  Call& call = calls_[ChildKey(member.parent, member.routine->step)];
  for (const JobId id : call.children) {
    const Member& earlier = members_.at(id);
    if (!earlier.IsStopping()) continue;
    const bool has_queue =
        !ParseLaneName(earlier.queue).value_or(LaneEnds()).source_queue().empty();
    // The same command may have ended its wait.
    Expect(!has_queue || is_recovered_ ||
               std::ranges::count(command.jobs, id, &AppliedCommand::JobChange::id) > 0,
           kOneChild, earlier);
  }
  call.children.push_back(row.id);
  member.is_below_cleanup = call.is_below_cleanup && !is_recovered_;
  ++client_->stats().children;
  for (const AppliedCommand::NewStep& step : command.steps) {
    if (step.job != row.id) continue;
    member.fold.Add(DecodeStep(member.steps.emplace_back(step.step)).value());
  }
  mail_.NoteInherited(member);
  JudgeInheritance(member);
}

void WorkflowJudge::JudgeInheritance(const Member& child) const {
  constexpr char kRule[] = "a repeated child keeps its steps";
  client_->stats().inherited_steps += child.steps.size();
  Expect(child.fold.open().empty(), kRule, child);
  const Member& parent = members_.at(child.parent);
  // Otherwise the leader may have read other steps than the parent has now.
  if (!parent.is_queued() || parent.has_resent || is_recovered_) return;
  const auto last = members_.find(parent.fold.LastChildOf(child.routine->step));
  // A cleanup has undone the steps of its job.
  if (last == members_.end() || last->second.is_done || last->second.fold.has_cleanup()) {
    return Expect(child.steps.empty(), kRule, child);
  }
  const std::vector<std::string>& kept = last->second.steps;
  Expect(std::ranges::mismatch(kept, child.steps).in1 == kept.end(), kRule, child);
}

void WorkflowJudge::JudgeCleanups() const {
  if (is_recovered_) return;
  for (const auto& [id, member] : members_) {
    Expect(!member.fold.has_cleanup() || member.is_done || member.cleanups == 1, kOneCleanup,
           member);
  }
}

void WorkflowJudge::JudgeStep(const AppliedCommand& command, const AppliedCommand::NewStep& added) {
  Member& member = members_.at(added.job);
  StepView step = DecodeStep(added.step).value();
  step.time = command.now;
  if (step.kind == StepKind::kEnd) {
    JudgeEnd(step, &member);
  } else if (const auto* const kick = EffectiveBody<KickJobsCommand>(command)) {
    ++client_->stats().kicked_steps;
    Expect(kick->token == member.row.token, "a kick resets no step of a later run", member);
  } else if (step.kind != StepKind::kMessage) {
    const auto* const complete = AppliedBody<CompleteCommand>(command);
    Expect(complete != nullptr && complete->held.job == added.job, kValidLease, member);
    if (step.kind == StepKind::kReset) ++client_->stats().resets;
  }
  if (step.kind == StepKind::kRestart) {
    ++client_->stats().workflow_restarts;
    member.steps_before_restart = std::exchange(member.steps, {});
    member.fold = {};
  }
  member.steps.push_back(added.step);
  member.fold.Add(step);
}

void WorkflowJudge::JudgeEnd(const StepView& end, Member* parent) {
  Member& child = members_.at(end.child);
  const Ending ending = child.row.ending == Ending::kPurged ? Ending::kCancelled : child.row.ending;
  const bool listens = !parent->is_over() && parent->row.travel != Travel::kResult;
  Expect(listens && child.parent == parent->row.id && child.routine->step == end.name &&
             end.ending == ending && end.result.kind == child.result_kind &&
             end.result.value == child.result,
         "an end is that of the step's child", child);
  Expect(!std::exchange(child.has_reported, true) || is_recovered_, kOneEnd, child);
  if (parent->fold.open().contains(child.routine->step)) return;
  // Only a call that was sent again has a second child, whose end the parent counts too.
  ++client_->stats().stray_ends;
  parent->may_run_early = true;
}

void WorkflowJudge::TakeChange(const AppliedCommand& command,
                               const AppliedCommand::JobChange& change, const Machine& machine) {
  Member& member = members_[change.id];
  if (!member.is_over()) ++changes_;
  // A root without a record leaves without an ending.
  const bool leaves = !change.after.has_value() || IsHidden(*change.after);
  if (leaves && !member.queue.empty() && !IsHidden(member.row)) {
    const QueueRecord* const queue = machine.FindQueue(member.row.queue);
    const bool waits = queue != nullptr && queue->options.cancel_mode == CancelMode::kWait;
    member.awaits_descendants |= member.fold.has_cleanup() || (waits && IsChild(member.row));
    member.is_done =
        ResultFor(change.id, command) != nullptr && command.outcome.code == OutcomeCode::kOk;
  }
  if (!change.after.has_value()) {
    member.is_gone = true;
    return JudgeDeparture(member);
  }
  const Job& row = *change.after;
  const bool ends = member.row.ending == Ending::kNone && row.ending != Ending::kNone;
  member.row = row;
  member.queue = change.queue;
  if (ends && row.ending == Ending::kDone) {
    const ResultView* const result = ResultFor(row.id, command);
    if (result == nullptr) return Expect(false, kSequentialResult, member);
    member.result_kind = result->kind;
    member.result = result->value;
    if (member.routine->queue == plan_->approvals) ++client_->stats().approvals;
  }
  if (ends && row.ending == Ending::kCancelled && AppliedBody<DeliverCommand>(command) != nullptr) {
    ++client_->stats().cancelled_children;
  }
  if (IsHidden(row) && row.travel != Travel::kEnding) JudgeDeparture(member);
}

// The job has ended, and no longer waits for its cancels to be sent.
void WorkflowJudge::JudgeDeparture(const Member& member) {
  if (is_recovered_) return;
  for (const std::string& step : member.fold.open()) {
    Expect(!calls_[ChildKey(member.row.id, step)].cancels.empty(), kNoDescendant, member);
    Expect(!member.is_below_cleanup && (!member.awaits_descendants || member.is_done),
           kDescendantsFirst, member);
  }
  if (!member.is_over() || !IsChild(member.row)) return;
  Expect(member.has_reported || !members_.at(member.parent).is_queued(), kOneEnd, member);
}

void WorkflowJudge::JudgeQueuedJob(Member* member) {
  const bool is_child = member->parent != JobId();
  Expect(member->row.kin.steps == member->steps.size(), "a job counts its steps", *member);
  if (is_child) JudgeChildren(calls_[ChildKey(member->parent, member->routine->step)]);
  if (member->row.state != JobState::kBuried) return;
  member->may_run_early = true;
  const bool stops = !member->routine->group.empty() &&
                     plan_->queues.at(member->queue).group_failure == GroupFailure::kStop;
  Expect(stops || (is_child ? member->routine->waits_on_failure : !member->fold.has_cleanup()),
         "a failed job ends if it has a parent or a cleanup", *member);
}

void WorkflowJudge::JudgeChildren(const Call& call) const {
  size_t running = 0;
  for (const JobId id : call.children) {
    const Member& child = members_.at(id);
    Expect(call.children.size() <= call.sent || is_recovered_, kOneChild, child);
    if (!child.is_queued() || child.row.is_cancelled) continue;
    Expect(++running == 1, kOneChild, child);
    Expect(!call.has_cancel_arrived || is_recovered_, kNoDescendant, child);
  }
}

}  // namespace holdfast::sim

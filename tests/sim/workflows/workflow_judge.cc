#include "tests/sim/workflows/workflow_judge.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <tuple>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/outcome.h"
#include "queue/model/queue_options.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/payload_codec.h"
#include "tests/sim/ledger.h"

namespace holdfast::sim {
namespace {

constexpr char kOneChild[] = "each step has one child";
constexpr char kOneEnd[] = "each step has one end";
constexpr char kValidLease[] = "only a valid lease adds steps";
constexpr char kSequentialResult[] = "a result equals a sequential evaluation";
constexpr char kNotEarly[] = "no parent runs early";
constexpr char kOnlyOpenCalls[] = "a parent waits only for open calls";
constexpr char kNoDescendant[] = "no descendant is left behind";

template <class Body>
const Body* BodyOf(const AppliedCommand& command) {
  return std::get_if<Body>(&command.decoded.command.body);
}

bool TookEffect(const AppliedCommand& command) {
  return !command.outcome.replayed && command.outcome.code == OutcomeCode::kOk;
}

// nullptr unless the command says that the job is done.
const ResultView* ResultFor(JobId job, const AppliedCommand& command) {
  if (const auto* const complete = BodyOf<CompleteCommand>(command)) {
    const bool is_done = complete->held.job == job && complete->mode == CompleteMode::kDelete;
    return is_done ? &complete->result : nullptr;
  }
  const auto* const finish = BodyOf<DeleteJobCommand>(command);
  return finish != nullptr && finish->result.has_value() && finish->jobs[0] == job
             ? &*finish->result
             : nullptr;
}

}  // namespace

std::string WorkflowJudge::Member::Name() const {
  return absl::StrCat("job ", row.id.value(), " in state ", static_cast<int>(row.state), " of ",
                      queue, ", with the parent ", parent.value(), " and ", fold.open().size(),
                      " open calls");
}

void WorkflowJudge::Expect(bool holds, const char* rule, const Member& member) const {
  if (!holds) client_->Expect(false, rule, member.Name());
}

bool WorkflowJudge::IsOrphan(const Member& member) const {
  if (member.parent == JobId()) return false;
  const Member& parent = members_.at(member.parent);
  return !parent.is_queued() || IsOrphan(parent);
}

void WorkflowJudge::Judge(const AppliedCommand& command, const Machine& machine) {
  NoteAddressedJobs(command);
  const auto* const complete = BodyOf<CompleteCommand>(command);
  if (complete != nullptr) JudgeComplete(command, *complete);
  if (const auto* const kick = BodyOf<KickJobsCommand>(command)) {
    for (const JobId id : kick->jobs) members_.at(id).may_run_early = true;
  }
  for (const AppliedCommand::NewStep& step : command.steps) JudgeStep(command, step);
  if (complete != nullptr && complete->mode == CompleteMode::kSuspend && TookEffect(command)) {
    JudgeSuspension(command, *complete);
  }
  for (const AppliedCommand::JobChange& change : command.jobs) TakeChange(command, change);
  const bool purges = BodyOf<PurgeQueueCommand>(command) != nullptr ||
                      BodyOf<DeleteQueueCommand>(command) != nullptr;
  for (auto& [id, member] : members_) {
    if (!member.is_queued() || machine.FindHotJob(id) == nullptr) continue;
    member.is_purged = purges && !machine.IsAlive(member.row);
    if (member.is_purged) continue;
    JudgeWait(&member);
    if (member.parent == JobId()) continue;
    JudgeChildren(calls_[ChildKey(member.parent, member.routine->step)]);
  }
}

void WorkflowJudge::NoteAddressedJobs(const AppliedCommand& command) {
  const auto routine_of = [this](std::string_view payload) {
    return &plan_->routines.at(LeadingNumber(DecodePayload(payload).value().body));
  };
  const auto note = [&](const AddressedJob& job) {
    payloads_[job.digest] = payloads_[job.spec.payload_digest] = {
        job.role == JobRole::kCancel ? nullptr : routine_of(job.payload),
        ParentInKey(job.spec.dedup_key)};
  };
  for (const std::string_view payload : command.decoded.payloads) {
    payloads_[PayloadDigest(payload)] = {routine_of(payload), JobId()};
  }
  if (const auto* const complete = BodyOf<CompleteCommand>(command)) {
    std::ranges::for_each(complete->follow_ups, note);
  } else if (const auto* const cancel = BodyOf<CancelChildrenCommand>(command)) {
    for (const AddressedJob& job : cancel->follow_ups) {
      note(job);
      calls_[std::string(job.spec.dedup_key)].is_cancel_sent |= TookEffect(command);
    }
  } else if (const auto* const deliver = BodyOf<DeliverCommand>(command)) {
    for (const Arrival& arrival : deliver->arrivals) {
      if (arrival.parent != JobId()) continue;
      note(arrival.job);
      if (arrival.job.role != JobRole::kCancel) continue;
      calls_[std::string(arrival.job.spec.dedup_key)].has_cancel_arrived |=
          std::ranges::count(command.outcome.items, arrival.entry.job, &ItemOutcome::job) > 0;
    }
  }
}

void WorkflowJudge::JudgeComplete(const AppliedCommand& command, const CompleteCommand& complete) {
  const Member& member = members_.at(complete.held.job);
  RunStats& stats = client_->stats();
  if (command.outcome.code == OutcomeCode::kOutboxFull) ++stats.outbox_refusals;
  const bool is_valid = member.is_queued() && member.row.state == JobState::kReserved &&
                        member.row.token == complete.held.token && command.now < member.row.due;
  if (!is_valid && !command.outcome.replayed && !complete.steps.empty()) ++stats.late_steps;
  if (command.steps.empty() && !TookEffect(command)) return;
  Expect(is_valid, kValidLease, member);
  const bool is_stale =
      complete.mode == CompleteMode::kSuspend && complete.seen_steps != member.steps.size();
  Expect(std::ranges::equal(command.steps, is_stale ? decltype(complete.steps)() : complete.steps,
                            {}, &AppliedCommand::NewStep::step),
         "a Complete adds its steps, unless it has missed some", member);
  if (complete.mode != CompleteMode::kDelete) return;
  if (complete.result.kind == ResultKind::kLost) {
    ++stats.lost_results;
    return Expect(plan_->full_shards != 0, kSequentialResult, member);
  }
  Expect(complete.result.value == member.routine->ResultOf(Evaluate(member)), kSequentialResult,
         member);
  if (member.parent == JobId()) ++stats.evaluated_roots;
}

uint64_t WorkflowJudge::Evaluate(const Member& member) const {
  uint64_t value = member.routine->number;
  for (const Routine::Statement& statement : member.routine->statements) {
    if (statement.kind == Routine::Kind::kStep) {
      value = Mix(value, member.routine->ValueOfStep(statement));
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

void WorkflowJudge::JudgeStep(const AppliedCommand& command, const AppliedCommand::NewStep& added) {
  Member& member = members_.at(added.job);
  const StepView step = DecodeStep(added.step).value();
  if (step.kind == StepKind::kEnd) {
    JudgeEnd(step, &member);
  } else {
    const auto* const complete = BodyOf<CompleteCommand>(command);
    Expect(complete != nullptr && complete->held.job == added.job, kValidLease, member);
    if (step.kind == StepKind::kReset) ++client_->stats().resets;
  }
  member.steps.push_back(added.step);
  member.fold.Add(step);
}

void WorkflowJudge::JudgeEnd(const StepView& end, Member* parent) {
  Member& child = members_.at(end.child);
  const Ending ending = child.row.ending == Ending::kPurged ? Ending::kCancelled : child.row.ending;
  Expect(parent->is_queued() && child.parent == parent->row.id && child.routine->step == end.name &&
             end.ending == ending && end.result.kind == child.result_kind &&
             end.result.value == child.result,
         "an end is that of the step's child", child);
  Expect(!std::exchange(child.has_reported, true) || is_recovered_, kOneEnd, child);
  if (parent->fold.open().contains(child.routine->step)) return;
  // Only a call that was sent again has a second child, whose end the parent counts too.
  ++client_->stats().stray_ends;
  parent->may_run_early = true;
}

void WorkflowJudge::JudgeSuspension(const AppliedCommand& command,
                                    const CompleteCommand& suspension) {
  Member& parent = members_.at(suspension.held.job);
  RunStats& stats = client_->stats();
  if (suspension.seen_steps != parent.row.kin.steps) {
    ++stats.stale_suspensions;
    return Expect(command.outcome.items[0].state == JobState::kReady, kOnlyOpenCalls, parent);
  }
  ++stats.suspensions;
  parent.may_run_early = false;
  for (const AddressedJob& child : suspension.follow_ups) {
    ++calls_[std::string(child.spec.dedup_key)].sent;
  }
  if (suspension.follow_ups.size() > suspension.steps.size()) ++stats.resent_children;
}

void WorkflowJudge::TakeChange(const AppliedCommand& command,
                               const AppliedCommand::JobChange& change) {
  const auto [found, is_new] = members_.try_emplace(change.id);
  Member& member = found->second;
  if (!member.is_over()) ++changes_;
  if (!change.after.has_value()) {
    member.is_gone = true;
    return JudgeDeparture(member);
  }
  const Job& row = *change.after;
  if (is_new) {
    std::tie(member.routine, member.parent) = payloads_.at(row.payload_digest);
    if (IsChild(row)) {
      member.parent = ParentOf(row);
      calls_[ChildKey(member.parent, member.routine->step)].children.push_back(row.id);
      ++client_->stats().children;
    }
  }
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
  if (ends && row.ending == Ending::kCancelled && BodyOf<DeliverCommand>(command) != nullptr) {
    ++client_->stats().cancelled_children;
  }
  if (IsHidden(row) && row.travel != Travel::kEnding) JudgeDeparture(member);
}

// The job has ended, and no longer waits for its cancels to be sent.
void WorkflowJudge::JudgeDeparture(const Member& member) {
  if (is_recovered_) return;
  for (const std::string& step : member.fold.open()) {
    Expect(calls_[ChildKey(member.row.id, step)].is_cancel_sent, kNoDescendant, member);
  }
  if (!member.is_over() || !IsChild(member.row)) return;
  Expect(member.has_reported || !members_.at(member.parent).is_queued(), kOneEnd, member);
}

void WorkflowJudge::JudgeWait(Member* member) const {
  const Job& row = member->row;
  Expect(row.kin.steps == member->steps.size(), "a job counts its steps", *member);
  if (IsSuspended(row)) return Expect(!member->fold.open().empty(), kOnlyOpenCalls, *member);
  if (row.state == JobState::kBuried) {
    member->may_run_early = true;
    const bool stops = !member->routine->group.empty() &&
                       plan_->queues.at(member->queue).group_failure == GroupFailure::kStop;
    return Expect(member->parent == JobId() || member->routine->waits_on_failure || stops,
                  "a failed child ends", *member);
  }
  Expect(member->fold.open().empty() || member->may_run_early || is_recovered_, kNotEarly, *member);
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

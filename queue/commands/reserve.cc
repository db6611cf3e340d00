#include "queue/commands/reserve.h"

#include <algorithm>
#include <forward_list>
#include <tuple>

#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "base/mutant.h"
#include "queue/commands/collect.h"
#include "queue/commands/commands.h"
#include "queue/commands/set_aside.h"
#include "queue/commands/turn_plan.h"
#include "queue/model/group_rules.h"
#include "queue/model/hand_out_limits.h"
#include "queue/model/history.h"
#include "queue/model/job_views.h"
#include "queue/model/lost_jobs.h"
#include "queue/model/pending.h"
#include "queue/model/retiming.h"

namespace holdfast {
namespace {

// What a command asks of each lease that it grants.
struct LeaseTerms {
  Holder holder;
  LogDuration lease;
  bool notes_start = false;
  bool defers_letter = false;
};

LeaseTerms LeaseTermsOf(const ReserveCommand& command) {
  return {command.holder, command.lease, command.notes_start, command.defers_letters};
}

// For monitoring, and for the job's record. REQUIRES: the job is unlinked, and not reserved yet.
void NoteStart(QueueState* queue, Job* job, const LeaseTerms& terms, MachineParts* machine) {
  const LogTime now = machine->now();
  if (job->reserves == 0) {
    machine->tables.queues.TimesOf(queue).wait.Add(now - (job->created + job->delay));
  }
  job->started = LogTime();
  if (terms.notes_start) {
    job->started = now;
    if (job->first_started == LogTime() || MutantIs(Mutant::kFirstStartMoves)) {
      job->first_started = now;
    }
  } else if (KeepsRecord(*job, queue->record.options)) {
    job->started = now;
    if (job->reserves == 0) job->first_started = now;
  }
  if (job->note_bytes == 0) return;
  // A workflow that wakes has not begun again, so its progress stays true.
  if (job->attempts == 0 && job->kin.steps != 0 && machine->globals.level() >= kLevelOfWaits)
    return;
  const bool has_statuses =
      queue->record.push != nullptr && !MutantIs(Mutant::kHandOutErasesStatuses);
  if (!has_statuses && !MutantIs(Mutant::kProgressOutlivesAttempt)) {
    machine->lifecycle.SetNote(queue, job, std::nullopt);
  }
}

// The grant is filled in its place, because it is large.
void Lease(QueueState* queue, JobNode* node, const LeaseTerms& terms, MachineParts* machine,
           Grant* grant) {
  const Holder& holder = terms.holder;
  machine->lifecycle.Unlink(queue, node);
  Job& job = node->job;
  if (job.key_scope == DedupScope::kWaiting &&
      (machine->globals.level() < kLevelOfExactReturns || MutantIs(Mutant::kUndeliveredLosesKey))) {
    machine->lifecycle.FreeKey(queue, &job);
  }
  NoteStart(queue, &job, terms, machine);
  job.state = JobState::kReserved;
  job.buried_reason = BuriedReason::kNone;
  job.flow.is_suspended = 0;
  job.defers_letter = terms.defers_letter;
  if (!MutantIs(Mutant::kHandOutIgnoresFloor)) {
    job.token = std::max(job.token, machine->globals.token_floor());
  }
  job.token = LeaseToken(job.token.value() + 1);
  ++job.attempts;
  ++job.reserves;
  AsReserved(job).SetHolder(holder.none() ? Holder() : holder);
  if (!holder.none() && machine->globals.level() >= kLevelOfLosses &&
      IsLastTry(machine->globals.RetryPolicyOf(queue->record.options), job)) {
    AsReserved(job).MarkLastTry();
  }
  job.current_lease = terms.lease == LogDuration() ? job.lease : terms.lease;
  job.due = machine->now() + job.current_lease;
  const bool has_rate = !queue->record.options.max_rate.none();
  if (has_rate && machine->globals.level() >= kLevelOfExactReturns) job.charged = machine->now();
  if (queue->groups != nullptr && machine->groups.HandOut(queue, job)) job.charged = machine->now();
  machine->lifecycle.Link(queue, node);
  if (has_rate) {
    TakeToken(machine->now(), &queue->record);
    machine->tables.queues.LowerDeadline(queue, NextLimitChange(queue->record));
  }
  grant->job = job;
  grant->queue.append(queue->record.name);
  if (const BatchNode* batch = machine->tables.FindBatchOf(job)) grant->batch = batch->row.name;
}

// What is left of the plan for a queue that has groups.
struct OpenPlan {
  TurnSteps steps;
  size_t next = 0;
};

// A queue that has a job to lease, and the ListKeyOf its first one.
struct Source {
  SetKey first;
  QueueState* queue;
  OpenPlan* plan = nullptr;
};

// The sources of one reserve, the next to hand out on top.
class SourceHeap {
 public:
  void Add(const Source& source) { entries_.push_back({source}); }
  // Ends the adding. `turn`: as ReserveCommand::turn, or 0 if the smaller id wins at equal
  // priority.
  void Order(uint32_t turn) {
    const size_t count = entries_.size();
    for (size_t i = 0; i < count && turn != 0; ++i)
      entries_[(turn + i) % count].turn = ++last_turn_;
    std::make_heap(entries_.begin(), entries_.end(), IsLater);
  }

  bool empty() const { return entries_.empty(); }
  const Source& top() const { return entries_.front().source; }
  void Pop() {
    std::pop_heap(entries_.begin(), entries_.end(), IsLater);
    entries_.pop_back();
  }
  // A source that has had its turn goes behind the others.
  void PushBack(const Source& source) {
    entries_.push_back({source, last_turn_ == 0 ? 0 : ++last_turn_});
    std::push_heap(entries_.begin(), entries_.end(), IsLater);
  }
  template <class Visit>
  void ForEachQueue(Visit visit) const {
    for (const Entry& entry : entries_) visit(entry.source.queue);
  }

 private:
  struct Entry {
    Source source;
    uint32_t turn = 0;
  };
  static bool IsLater(const Entry& a, const Entry& b) {
    return std::tie(b.source.first.key, b.turn, b.source.first.id) <
           std::tie(a.source.first.key, a.turn, a.source.first.id);
  }

  absl::InlinedVector<Entry, 1> entries_;
  uint32_t last_turn_ = 0;
};

// Takes the plan's next step, up to the change of its job.
JobNode* BeginStep(QueueState* queue, OpenPlan* plan, MachineParts* machine) {
  const TurnStep& step = plan->steps[plan->next++];
  machine->tables.queues.MarkChanged(queue);
  if (step.group != GroupId()) machine->groups.Change(queue, step.group).first = step.first;
  if (step.kind != TurnStep::Kind::kReview) return machine->tables.jobs.Find(step.job);
  machine->groups.Place(queue, step.group);
  return nullptr;
}

// Carries out the plan's steps before its next hand-out. False if it has none.
bool FindTurn(QueueState* queue, OpenPlan* plan, MachineParts* machine, Source* source) {
  while (plan->next < plan->steps.size()) {
    const TurnStep& step = plan->steps[plan->next];
    if (step.kind == TurnStep::Kind::kHandOut) {
      *source = {ListKeyOf(machine->tables.jobs.Find(step.job)->job), queue, plan};
      return true;
    }
    JobNode* const node = BeginStep(queue, plan, machine);
    if (step.kind == TurnStep::Kind::kExpire) machine->lifecycle.ExpireJob(queue, node);
    if (step.kind == TurnStep::Kind::kSetAside) SetAside(queue, node, machine);
    // The plan may end here for lack of room, before the jobs that waiting reserves could get.
    machine->tables.queues.Wake(queue);
  }
  return false;
}

// A queue that has groups leaves what is due to the expire commands, so its plan stays valid.
bool OpenTurns(const ReserveCommand& command, QueueState* queue, OpenPlan* plan,
               MachineParts* machine, Source* source) {
  const LogTime now = machine->now();
  Needs missing;
  plan->steps = PlanTurns(*queue, TurnRoomOf(command, *queue, now), now, *machine, &missing);
  CHECK(missing.empty());
  // OfferedJobs counts too few of such jobs, so too few waiting reserves may have been woken.
  if (!plan->steps.empty() && (queue->record.options.group_runs || HasGroupRates(queue->record))) {
    machine->tables.queues.Wake(queue);
  }
  return FindTurn(queue, plan, machine, source);
}

// kOk if the limits of the job's group allow a hand-out by id. The order of its jobs is ignored.
OutcomeCode CheckGroupRoom(const QueueState& queue, const Job& job, const MachineParts& machine) {
  if (!HasGroup(job)) return OutcomeCode::kOk;
  const QueueOptions& options = queue.record.options;
  const GroupState group =
      CurrentStateOf(machine.tables.groups.Find(job.group)->record, *queue.record.groups);
  if (GroupLimitRoom(group, options) == 0) return OutcomeCode::kReservedCap;
  const bool may_go = GroupRateRoom(group, options, machine.now()) > 0;
  return may_go ? OutcomeCode::kOk : OutcomeCode::kRateLimited;
}

// Finds the queue's first ready job that the reserve may lease. It expires or sets aside others on
// the way, which takes room. False if there is none within the room.
bool FindSource(const ReserveCommand& command, QueueState* queue, size_t* room,
                MachineParts* machine, Source* source) {
  while (const SetKey* first = queue->ready.First()) {
    JobNode* node = machine->tables.jobs.FindAt(*first);
    const bool is_letter = IsDeferredLetter(node->job, *queue, machine->globals);
    // The room may end before the jobs that waiting reserves could get, and no deadline follows.
    if (is_letter) machine->tables.queues.Wake(queue);
    const bool has_expired = is_letter || ExpiryOf(node->job, queue->record) <= machine->now();
    if (!has_expired && !MustSetAside(node->job, command.knows_waits)) {
      *source = {*first, queue};
      return true;
    }
    if (*room == 0) return false;
    if (!has_expired && MutantIs(Mutant::kMarkedJobBlocks)) return false;
    --*room;
    has_expired ? machine->lifecycle.ExpireJob(queue, node) : SetAside(queue, node, machine);
  }
  CHECK(!queue->ready.HeadUnknown());
  return false;
}

// After a hand-out from `source`: finds the queue's next job, if its limits allow one.
bool FindNextSource(const ReserveCommand& command, size_t* room, MachineParts* machine,
                    Source* source) {
  QueueState* const queue = source->queue;
  if (source->plan != nullptr) return FindTurn(queue, source->plan, machine, source);
  if (!IsUnderReservedCap(*queue)) return false;
  if (RateRoom(queue->record, machine->now()) == 0 && !MutantIs(Mutant::kReserveBeyondBucket)) {
    return false;
  }
  return FindSource(command, queue, room, machine, source);
}

Outcome LeaseSetAside(const ReserveCommand& command, QueueState* queue, MachineParts* machine) {
  Outcome outcome;
  ReserveBudget budget;
  for (const JobId id : FirstSetAside(*queue, command.max)) {
    if (HandOutRoom(queue->record, machine->now()) == 0) break;
    JobNode* const node = machine->tables.jobs.Find(id);
    if (!RecallSetAside(queue, node, machine)) continue;
    if (!budget.Take(node->job.payload_size_bytes)) break;
    Lease(queue, node, LeaseTermsOf(command), machine, &outcome.grants.emplace_back());
  }
  // Other reserves may be waiting for the ready jobs that this one was expected to take.
  for (QueueState* named : QueuesOf(command, *machine)) machine->tables.queues.Wake(named);
  if (outcome.grants.empty()) outcome.code = OutcomeCode::kNothingReady;
  return outcome;
}

OutcomeCode CheckReserveCommand(const ReserveCommand& command, const MachineParts& machine) {
  if (command.queues.size() > kQueuesPerReserveMax || command.max == 0 ||
      command.max > kItemsPerCommandMax || command.lease < LogDuration()) {
    return OutcomeCode::kInvalidArgument;
  }
  const auto has_changed = [&](std::string_view queue) {
    return HasQueueChanged(queue, command.revision, machine.tables.queues);
  };
  if (command.revision != QueueRevision() &&
      std::any_of(command.queues.begin(), command.queues.end(), has_changed)) {
    return OutcomeCode::kQueueChanged;
  }
  return CheckHolder(command.holder, machine);
}

}  // namespace

TurnRoom TurnRoomOf(const ReserveCommand& command, const QueueState& queue, LogTime now) {
  return {.hand_outs = std::min<uint64_t>(command.max, HandOutRoom(queue.record, now)),
          .detours = (command.max + kTurnDetoursMax) / command.queues.size() + 1,
          .knows_waits = command.knows_waits,
          .takes_runs = !command.holder.has_slots()};
}

OutcomeCode CheckHolder(const Holder& holder, const MachineParts& machine) {
  const bool closed =
      machine.tables.holders.IsClosed(holder) && !MutantIs(Mutant::kHolderForgotten);
  return closed ? OutcomeCode::kHolderGone : OutcomeCode::kOk;
}

bool IsUnderReservedCap(const QueueState& queue) {
  const uint64_t cap = queue.record.options.max_reserved;
  return cap == 0 || queue.jobs_in(JobState::kReserved) < cap;
}

NamedQueues QueuesOf(const ReserveCommand& command, const MachineParts& machine) {
  NamedQueues queues;
  queues.reserve(command.queues.size());
  for (const std::string_view name : command.queues) {
    if (QueueState* queue = machine.tables.queues.Find(name)) queues.push_back(queue);
  }
  if (queues.size() > 1) {
    std::sort(queues.begin(), queues.end(),
              [](const QueueState* a, const QueueState* b) { return a->record.id < b->record.id; });
    queues.erase(std::unique(queues.begin(), queues.end()), queues.end());
  }
  return queues;
}

Outcome Execute(const ReserveCommand& command, MachineParts* machine) {
  const OutcomeCode code = CheckReserveCommand(command, *machine);
  if (code != OutcomeCode::kOk) return Refused(code);
  const LogTime now = machine->now();
  size_t room = ReserveRoom(command.max);
  const NamedQueues named = QueuesOf(command, *machine);
  if (QueueState* const queue = FindQueueWithSetAside(command, named, now)) {
    return LeaseSetAside(command, queue, machine);
  }
  const size_t prefetched = command.max / std::max<size_t>(named.size(), 1);
  std::forward_list<OpenPlan> plans;
  SourceHeap sources;
  uint32_t turn = 0;
  Source source;
  for (QueueState* queue : named) {
    if (queue->groups != nullptr) {
      if (!MutantIs(Mutant::kQueuesTakeNoTurns)) turn = command.turn;
      if (!OpenTurns(command, queue, &plans.emplace_front(), machine, &source)) continue;
    } else {
      // A lease, delay or pause that has ended must not hide a job.
      if (queue->record.deadline <= now && room > 0 && queue->live_jobs() > 0) {
        room -= std::min(room, CollectQueue(queue, room, machine));
      }
      if (HandOutRoom(queue->record, now) == 0) continue;
      if (prefetched > 1) machine->tables.PrefetchFirst(queue->ready, prefetched);
      if (!FindSource(command, queue, &room, machine, &source)) continue;
    }
    sources.Add(source);
  }
  sources.Order(turn);
  Outcome outcome;
  uint64_t ready = 0;
  sources.ForEachQueue([&](QueueState* queue) { ready += queue->jobs_in(JobState::kReady); });
  outcome.grants.reserve(std::min<uint64_t>(command.max, ready));
  ReserveBudget budget;
  const LeaseTerms terms = LeaseTermsOf(command);
  while (!sources.empty() && outcome.grants.size() < command.max) {
    source = sources.top();
    JobNode* node = machine->tables.jobs.FindAt(source.first);
    if (!budget.Take(node->job.payload_size_bytes) &&
        machine->globals.level() >= kLevelOfReserveBytes) {
      // Other reserves may be waiting for jobs that this one was expected to take.
      sources.ForEachQueue([&](QueueState* queue) { machine->tables.queues.Wake(queue); });
      break;
    }
    sources.Pop();
    if (source.plan != nullptr) BeginStep(source.queue, source.plan, machine);
    Lease(source.queue, node, terms, machine, &outcome.grants.emplace_back());
    if (outcome.grants.size() == command.max || !FindNextSource(command, &room, machine, &source))
      continue;
    sources.PushBack(source);
  }
  if (outcome.grants.empty()) outcome.code = OutcomeCode::kNothingReady;
  return outcome;
}

Outcome Execute(const ReserveJobCommand& command, MachineParts* machine) {
  if (command.lease < LogDuration()) return Refused(OutcomeCode::kInvalidArgument);
  const OutcomeCode holder = CheckHolder(command.holder, *machine);
  if (holder != OutcomeCode::kOk) return Refused(holder);
  JobNode* node = machine->lifecycle.BringUpToDate(machine->FindNamedJob(command.job));
  if (node == nullptr) return Refused(OutcomeCode::kJobNotFound);
  QueueState* queue = machine->tables.queues.FindOwner(node->job);
  if (node->job.state == JobState::kReserved) return Refused(OutcomeCode::kReserved);
  if (MustSetAside(node->job, /*knows_waits=*/false) || IsPending(node->job))
    return Refused(OutcomeCode::kJobNotFound);
  if (!IsUnderReservedCap(*queue)) return Refused(OutcomeCode::kReservedCap);
  if (RateRoom(queue->record, machine->now()) == 0) return Refused(OutcomeCode::kRateLimited);
  const OutcomeCode group = CheckGroupRoom(*queue, node->job, *machine);
  if (group != OutcomeCode::kOk) return Refused(group);
  RetieLapsedJob(queue, node, machine);
  Outcome outcome;
  Lease(queue, node, {.holder = command.holder, .lease = command.lease}, machine,
        &outcome.grants.emplace_back());
  return outcome;
}

}  // namespace holdfast

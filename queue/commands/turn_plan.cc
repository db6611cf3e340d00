#include "queue/commands/turn_plan.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/commands/set_aside.h"
#include "queue/model/group_record.h"
#include "queue/model/group_rules.h"
#include "queue/model/retiming.h"
#include "queue/model/workflow.h"
#include "queue/tables/group_table.h"
#include "queue/tables/paged_set.h"

namespace holdfast {
namespace {

// A plan that lacks rows looks this many turns beyond its end, so that one fetch serves the next
// reserves too.
constexpr uint64_t kTurnsAhead = 64;

// A group as the steps so far would leave it.
struct TurnCursor {
  const GroupNode* node = nullptr;  // nullptr: the jobs without a group
  GroupState state;                 // of those, only the ready count is used
  const PagedSet* set = nullptr;
  SetKey window_end;  // all members before it are in memory
  PagedSet::Tree::const_iterator next;
  uint64_t passed = 0;  // members before `next`

  bool has_ready() const { return state.jobs_in(JobState::kReady) > 0; }
  bool knows_next() const { return next != set->tree().end() && *next < window_end; }
};

class TurnPlanner {
 public:
  TurnPlanner(const QueueState& queue, TurnRoom room, LogTime now, const MachineParts& machine,
              Needs* needs)
      : queue_(queue),
        options_(queue.record.options),
        machine_(machine),
        now_(now),
        needs_(needs),
        hand_outs_(room.hand_outs),
        knows_waits_(room.knows_waits),
        takes_runs_(room.takes_runs && queue.record.options.group_runs),
        next_turn_(queue.groups->turns.tree().begin()),
        last_turn_(queue.record.groups->last_turn),
        jobs_left_(room.hand_outs),
        detours_left_(room.detours) {}

  TurnSteps Plan() && {
    if (jobs_left_ > 0) AddPlainJobs();
    while (jobs_left_ > 0 && detours_left_ > 0) {
      const bool has_turn = FindNextTurn();
      if (plain_ && (has_turn ? GoesBefore(*plain_, turns_.front()) : AreAllTurnsKnown())) {
        const Entry entry = *plain_;
        plain_.reset();
        TakePlainTurn(entry);
        continue;
      }
      if (!has_turn) break;
      std::pop_heap(turns_.begin(), turns_.end(), IsLater);
      const Entry entry = turns_.back();
      turns_.pop_back();
      cursors_[entry.cursor].node == nullptr ? TakePlainTurn(entry) : TakeGroupTurn(entry);
    }
    return std::move(steps_);
  }

 private:
  struct Entry {
    SetKey turn;
    size_t cursor = 0;
  };

  static bool IsLater(const Entry& a, const Entry& b) { return b.turn < a.turn; }
  static SetKey EndOfWindow(const PagedSet& set) {
    return set.complete() ? SetKey::Max() : set.window_end();
  }

  bool AreAllTurnsKnown() const { return queue_.groups->turns.complete(); }

  // With group_balance: whether the jobs without a group go before the first group.
  bool GoesBefore(const Entry& plain, const Entry& group) const {
    if (plain.turn.key != group.turn.key) return plain.turn.key < group.turn.key;
    const uint64_t reserved = queue_.jobs_in(JobState::kReserved) + handed_out_;
    const uint64_t own = cursors_[group.cursor].state.jobs_in(JobState::kReserved);
    const bool has_most = own >= options_.group_balance && 2 * own > reserved;
    return plain.turn.id < group.turn.id % kTurnNumbers ||
           (has_most && !MutantIs(Mutant::kNoisyGroupKeepsTurn));
  }

  void Push(SetKey turn, size_t cursor) {
    turns_.push_back({turn, cursor});
    std::push_heap(turns_.begin(), turns_.end(), IsLater);
  }

  TurnCursor& AddCursor(const PagedSet& set) {
    TurnCursor& cursor = cursors_.emplace_back();
    cursor.set = &set;
    // A group's ready jobs are members of the queue's ready set too, under the same keys.
    cursor.window_end = std::max(EndOfWindow(set), EndOfWindow(queue_.ready));
    cursor.next = set.tree().begin();
    return cursor;
  }

  void AddPlainJobs() {
    const uint64_t jobs = queue_.jobs_in(JobState::kReady) - queue_.record.groups->ready;
    if (jobs == 0) return;
    AddCursor(queue_.ready).state.counts[static_cast<size_t>(JobState::kReady)] = jobs;
    PushPlainTurn(queue_.record.groups->plain_turn, 0);
  }

  void PushPlainTurn(uint64_t number, size_t index) {
    const TurnCursor& cursor = cursors_[index];
    if (!cursor.has_ready()) return;
    if (!cursor.knows_next()) {
      machine_.windows.NeedFirst(queue_.ref(SetKind::kReady), queue_.ready,
                                 cursor.passed + jobs_left_ + 1, needs_);
    } else if (options_.group_balance != 0) {
      plain_ = Entry{{cursor.next->key, number}, index};
    } else {
      Push({cursor.next->key, number}, index);
    }
  }

  // Brings the next turn to the top of the heap. False if there is none, or it may be cold.
  bool FindNextTurn() {
    const PagedSet& stored = queue_.groups->turns;
    const SetKey end = EndOfWindow(stored);
    const bool is_known = next_turn_ != stored.tree().end() && *next_turn_ < end;
    if (!turns_.empty() && turns_.front().turn < (is_known ? *next_turn_ : end)) return true;
    if (!is_known) {
      if (stored.complete()) return false;
      machine_.windows.NeedFirst(queue_.ref(SetKind::kTurns), stored, stored.prefix() + jobs_left_,
                                 needs_);
      return false;
    }
    const GroupNode* node = queue_.groups->by_turn.at(next_turn_->id);
    TurnCursor& cursor = AddCursor(node->ready);
    cursor.node = node;
    cursor.state = CurrentStateOf(node->record, *queue_.record.groups);
    Push(*next_turn_++, cursors_.size() - 1);
    return true;
  }

  const Job& NextJobOf(const TurnCursor& cursor) const {
    return machine_.tables.jobs.FindAt(*cursor.next)->job;
  }

  TurnStep::Kind StepFor(const Job& job) const {
    if (ExpiryOf(job, queue_.record) <= now_ || IsDeferredLetter(job, queue_, machine_.globals)) {
      return TurnStep::Kind::kExpire;
    }
    return MustSetAside(job, knows_waits_) ? TurnStep::Kind::kSetAside : TurnStep::Kind::kHandOut;
  }
  bool IsDetour(const Job& job) const { return StepFor(job) != TurnStep::Kind::kHandOut; }

  void AddStep(const TurnStep& step) {
    steps_.push_back(step);
    uint64_t& left = step.kind == TurnStep::Kind::kHandOut ? jobs_left_ : detours_left_;
    --left;
    if (step.kind == TurnStep::Kind::kHandOut) ++handed_out_;
  }

  void TakePlainTurn(const Entry& entry) {
    TurnCursor& cursor = cursors_[entry.cursor];
    const Job& job = NextJobOf(cursor);
    AddStep({.kind = StepFor(job), .job = job.id});
    --cursor.state.counts[static_cast<size_t>(JobState::kReady)];
    ++cursor.next;
    ++cursor.passed;
    if (jobs_left_ > 0) PushPlainTurn(IsDetour(job) ? entry.turn.id : ++last_turn_, entry.cursor);
  }

  void TakeGroupTurn(const Entry& entry) {
    TurnCursor& cursor = cursors_[entry.cursor];
    GroupState& state = cursor.state;
    if (MayGo(state)) {
      if (!cursor.knows_next()) return NeedJobsOf(cursor);
      state.first = *cursor.next;
    }
    uint64_t number = entry.turn.id;
    if (!MayGo(state) || entry.turn != TurnOf(state, number)) {
      AddStep(
          {.kind = TurnStep::Kind::kReview, .group = cursor.node->record.id, .first = state.first});
    } else if (IsDetour(NextJobOf(cursor))) {
      if (!TakeJob(StepFor(NextJobOf(cursor)), &cursor)) return;
    } else {
      if (!TakeRun(&cursor)) return;
      if (!MutantIs(Mutant::kTurnNotRenewed)) number = ++last_turn_;
    }
    if (MayGo(state)) Push(TurnOf(state, number), entry.cursor);
  }

  SetKey TurnOf(const GroupState& state, uint64_t number) const {
    return {state.first.key - kGroupedReadyKeys, RankOfTurn(number, state, options_)};
  }

  bool MayGo(const GroupState& state) const {
    return state.jobs_in(JobState::kReady) > 0 && WaitOf(state, options_, now_) == GroupWait::kNone;
  }

  // Hands out the group's next job, and with runs those that follow it. False: rows are missing.
  bool TakeRun(TurnCursor* cursor) {
    const GroupState& state = cursor->state;
    // A run ends at another priority, and at a job that is reserved already.
    const SetKey next_priority = {state.first.key + 1, 0};
    const SetKey end = state.run.empty() ? next_priority : std::min(next_priority, state.run[0]);
    while (TakeJob(TurnStep::Kind::kHandOut, cursor)) {
      if (!takes_runs_ || jobs_left_ == 0 || !cursor->has_ready() ||
          state.run.size() >= kRunJobsMax || GroupLimitRoom(state, options_) == 0 ||
          GroupRateRoom(state, options_, now_) == 0) {
        return true;
      }
      if (!cursor->knows_next()) {
        NeedJobsOf(*cursor);
        break;
      }
      if (*cursor->next >= end || IsDetour(NextJobOf(*cursor))) return true;
    }
    return false;
  }

  // The group's next job leaves the ready ones. False: rows are missing.
  bool TakeJob(TurnStep::Kind kind, TurnCursor* cursor) {
    GroupState& state = cursor->state;
    Job job = NextJobOf(*cursor);
    state.first = *cursor->next;
    RemoveFromGroup(job, &state);
    ++cursor->next;
    ++cursor->passed;
    // The next job is read only if it may have another priority.
    if (state.first.key != state.last_key) {
      if (!cursor->knows_next()) {
        NeedJobsOf(*cursor);
        return false;
      }
      state.first = *cursor->next;
    }
    AddStep({.kind = kind, .group = job.group, .job = job.id, .first = state.first});
    if (kind == TurnStep::Kind::kHandOut) {
      TakeGroupToken(options_, now_, &state);
      job.state = JobState::kReserved;
    } else if (kind == TurnStep::Kind::kSetAside) {
      job.state = JobState::kDelayed;
      job.due = LogTime::Never();
    } else if ((options_.on_expiry == ExpiryAction::kBury && !IsChild(job)) ||
               IsDeferredLetter(job, queue_, machine_.globals)) {
      job.state = JobState::kBuried;
    }
    if (job.state != JobState::kReady) AddToGroup(job, options_, &state);
    return true;
  }

  // The plan goes on without the group, only to find more rows that it lacks.
  void NeedJobsOf(const TurnCursor& cursor) {
    if (MutantIs(Mutant::kColdGroupLooksEmpty)) return;
    // Turns often follow the order of the jobs, and then one scan serves all groups.
    if (!queue_.ready.Has(hand_outs_)) {
      machine_.windows.NeedFirst(queue_.ref(SetKind::kReady), queue_.ready, hand_outs_, needs_);
      jobs_left_ = 0;
      return;
    }
    const uint64_t groups = queue_.groups->turns.total();
    const uint64_t ready = cursor.state.jobs_in(JobState::kReady);
    const uint64_t share = options_.group_runs ? kRunJobsMax : jobs_left_ / groups + 1;
    const uint64_t expected = std::min({share, ready, jobs_left_});
    SetRef ref = queue_.ref(SetKind::kGroupReady);
    ref.group = cursor.node->record.id;
    const size_t limit = expected + 1 + machine_.windows.ReadAhead(cursor.node->read_ahead);
    needs_->scans.push_back({.set = ref, .from = cursor.window_end, .limit = limit});
    if (!std::exchange(looks_ahead_, true)) jobs_left_ += machine_.windows.ReadAhead(kTurnsAhead);
    jobs_left_ -= expected;
  }

  const QueueState& queue_;
  const QueueOptions& options_;
  const MachineParts& machine_;
  const LogTime now_;
  Needs* const needs_;
  const uint64_t hand_outs_;
  const bool knows_waits_;
  const bool takes_runs_;
  absl::InlinedVector<TurnCursor, 2> cursors_;
  absl::InlinedVector<Entry, 2> turns_;       // a heap with the first turn on top
  PagedSet::Tree::const_iterator next_turn_;  // the first stored turn that has no cursor yet
  std::optional<Entry> plain_;  // with group_balance, the turn of the jobs without a group
  uint64_t last_turn_;
  uint64_t handed_out_ = 0;
  uint64_t jobs_left_;
  uint64_t detours_left_;
  bool looks_ahead_ = false;
  TurnSteps steps_;
};

}  // namespace

TurnSteps PlanTurns(const QueueState& queue, TurnRoom room, LogTime now,
                    const MachineParts& machine, Needs* needs) {
  CHECK(queue.groups != nullptr);
  return TurnPlanner(queue, room, now, machine, needs).Plan();
}

}  // namespace holdfast

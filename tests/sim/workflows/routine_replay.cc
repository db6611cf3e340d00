#include "tests/sim/workflows/routine_replay.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "queue/model/job_note.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/step_codec.h"
#include "tests/sim/ledger.h"

namespace holdfast::sim {
namespace {

std::string EncodeChildOf(JobId parent, const Routine& child) {
  const std::string body = absl::StrCat(child.number);
  const std::string provenance = EncodeProvenance({.step = child.step});
  JobSpec spec;
  spec.ttl = child.ttl;
  PayloadView payload;
  payload.body = body;
  payload.group = spec.group = child.group;
  payload.provenance = provenance;
  return EncodeChild(child.waits_on_failure ? JobRole::kWaitingChild : JobRole::kChild, child.queue,
                     parent, child.step, spec, payload);
}

class RoutineReplayer {
 public:
  RoutineReplayer(const RoutineRun* run, size_t round_max, std::deque<std::string>* texts)
      : run_(*run),
        steps_(run->steps),
        routine_(steps_.has_restarted() ? *run->routine->next : *run->routine),
        round_max_(round_max),
        texts_(*texts),
        value_(routine_.number),
        command_{.held = run->held} {}

  CompleteCommand Replay() && {
    const auto goes_on = [this](const Statement& next) { return RunStatement(next); };
    if (routine_.cleanup != nullptr && !steps_.has_cleanup()) {
      command_.mode = CompleteMode::kContinue;
      AddCleanup();
    } else if (std::ranges::all_of(routine_.statements, goes_on)) {
      routine_.next == nullptr ? Return() : Restart();
    }
    return std::move(command_);
  }

 private:
  using Statement = Routine::Statement;
  using Children = std::vector<const Routine*>;

  // These four return true if the handler goes on. Otherwise they fill in the command.
  bool RunStatement(const Statement& statement) {
    using enum Routine::Kind;
    if (const StepFold::Decision* const stored = steps_.Find(statement.name)) {
      if (statement.kind != kSleep) value_ = Mix(value_, stored->value);
      return true;
    }
    if (statement.kind == kRace) return Race(statement);
    if (statement.kind == kSleep) return Sleep(statement);
    if (statement.kind != kStep) return Await(statement);
    command_.mode = CompleteMode::kContinue;
    AddStep({.kind = statement.catches ? StepKind::kError : StepKind::kValue,
             .name = statement.name,
             .result = Text(routine_.ResultOf(routine_.ValueOfStep(statement)))});
    return false;
  }

  bool Sleep(const Statement& sleep) {
    if (steps_.open().empty()) {
      EndRun(CompleteMode::kSuspend);
      command_.delay = sleep.delay;
      AddStep({.kind = StepKind::kSleep, .name = sleep.name, .delay = sleep.delay});
    } else {
      Suspend({}, {});  // a sleep must be alone
    }
    return false;
  }

  bool Await(const Statement& calls) {
    const auto end_of = [this](const Routine* child) { return steps_.Find(child->step); };
    const bool has_all = std::ranges::all_of(calls.children, end_of);
    for (const Routine* const child : calls.children) {
      const StepFold::Decision* const end = end_of(child);
      if (end == nullptr || (calls.kind != Routine::Kind::kCalls && !has_all)) {
        SuspendForCalls(calls);
        return false;
      }
      if (end->has_failed && !calls.catches) {
        command_.mode = CompleteMode::kBury;
        command_.failure.type = "ChildFailed";
        for (const Routine* const other : calls.children) {
          if (end_of(other) == nullptr || !end_of(other)->has_failed) continue;
          AddStep({.kind = StepKind::kReset, .name = other->step});
        }
        return false;
      }
      value_ = Mix(value_, end->has_failed ? kCaughtValue : end->value);
    }
    return true;
  }

  bool Race(const Statement& race) {
    const std::string timer = race.name + ":timeout";
    const LogTime due = steps_.DueOf(timer);
    const auto ended = std::ranges::find_if(race.children, [this](const Routine* child) {
      return steps_.Find(child->step) != nullptr;
    });
    if (race.receives && !steps_.unread().empty()) {
      Choose(race, kMailName, steps_.unread().front());
    } else if (ended != race.children.end()) {
      const StepFold::Decision& end = *steps_.Find((*ended)->step);
      Choose(race, (*ended)->step, end.has_failed ? kCaughtValue : end.value);
    } else if (due <= run_.now) {
      AddStep({.kind = StepKind::kFired, .name = timer});
      Choose(race, timer, 0);
    } else {
      SuspensionWait wait = {.wake_after = race.receives || race.children.size() > 1 ? 1U : 0U};
      if (due != LogTime::Never()) {
        wait.wake_at = due;
      } else if (race.delay != LogDuration()) {
        wait.wake_in = race.delay;
        AddStep({.kind = StepKind::kTimer, .name = timer, .delay = race.delay});
      }
      StartAndWait(race, Unsent(race), wait);
    }
    return false;
  }

  void Choose(const Statement& race, const std::string& winner, uint64_t value) {
    command_.mode = CompleteMode::kContinue;
    AddStep({.kind = StepKind::kChoice,
             .name = race.name,
             .result = Text(absl::StrCat(value, " ", winner))});
    if (!race.is_eager) return;
    for (const Routine* const child : race.children) {
      if (IsOpen(child)) Cancel(*child);
    }
  }

  void SuspendForCalls(const Statement& calls) {
    const bool slides = calls.kind == Routine::Kind::kWindow;
    const auto open = static_cast<size_t>(std::ranges::count_if(
        calls.children, [this](const Routine* child) { return IsOpen(child); }));
    const size_t limit = slides ? kWindowChildren : round_max_;
    const size_t room = limit - std::min(limit, open);
    Children unsent = Unsent(calls);
    SuspensionWait wait;
    if (slides)
      wait.wake_after = unsent.size() > room ? 1 : static_cast<uint32_t>(open + unsent.size());
    unsent.resize(std::min(unsent.size(), room));
    StartAndWait(calls, unsent, wait);
  }

  void StartAndWait(const Statement& statement, const Children& children,
                    const SuspensionWait& wait) {
    if (!statement.is_eager || children.empty()) return Suspend(children, wait);
    command_.mode = CompleteMode::kContinue;
    for (const Routine* const child : children) Call(*child);
  }

  void Suspend(const Children& children, SuspensionWait wait) {
    EndRun(CompleteMode::kSuspend);
    Children losers;
    for (const Statement& statement : routine_.statements) {
      for (const Routine* const child : statement.children) {
        if (!IsOpen(child)) continue;
        if (run_.resends) Send(EncodeChildOf(run_.held.job, *child));
        const bool has_lost = steps_.Find(statement.name) != nullptr;
        // A child that is sent again needs its cancel again.
        if (has_lost && (run_.resends || !steps_.cancelled().contains(child->step))) {
          losers.push_back(child);
        }
      }
    }
    wait.open_children = static_cast<uint32_t>(steps_.open().size());
    wait.resent = static_cast<uint32_t>(command_.follow_ups.size());
    if (run_.uses_waits) command_.wait = wait;
    for (const Routine* const child : children) Call(*child);
    for (const Routine* const loser : losers) Cancel(*loser);
  }

  void Return() {
    if (run_.uses_waits) EndRun(CompleteMode::kDelete);
    command_.result = Text(routine_.ResultOf(value_));
  }

  void Restart() {
    if (!steps_.open().empty()) return Suspend({}, {});
    if (run_.has_strays && CancelStrays()) return;
    EndRun(CompleteMode::kSuspend);
    AddStep({.kind = StepKind::kRestart, .name = "restart", .restarts = 1});
    for (const uint64_t data : steps_.unread()) {
      AddStep({.kind = StepKind::kMessage, .name = kMailName, .result = Text(absl::StrCat(data))});
    }
    if (routine_.cleanup != nullptr) AddCleanup();
  }

  // Sends the command that CatchUpAndExecute puts before a restart. False: there were no calls.
  bool CancelStrays() {
    for (const Statement& statement : routine_.statements) {
      for (const Routine* const child : statement.children) {
        if (steps_.Find(child->step) == nullptr) continue;
        command_.mode = CompleteMode::kContinue;
        Send(EncodeChild(JobRole::kCancel, child->queue, run_.held.job, child->step));
      }
    }
    return !command_.follow_ups.empty();
  }

  void EndRun(CompleteMode mode) {
    command_.mode = mode;
    command_.seen_steps = steps_.rows();
    if (run_.uses_waits) command_.unread = static_cast<uint32_t>(steps_.unread().size());
  }

  void AddCleanup() {
    const std::string body = absl::StrCat(routine_.cleanup->number, " ", run_.held.job.value());
    PayloadView payload;
    payload.body = body;
    AddStep({.kind = StepKind::kOnAbort,
             .name = "on_abort",
             .cleanup = Keep(EncodeAddressedJob(routine_.cleanup->queue, JobSpec(), payload))});
  }

  void Call(const Routine& child) {
    Send(EncodeChildOf(run_.held.job, child));
    AddStep({.kind = StepKind::kCall, .name = child.step, .queue = child.queue});
  }

  void Cancel(const Routine& child) {
    JobSpec spec;
    spec.priority = kAwaitedCancelPriority;
    Send(EncodeChild(JobRole::kCancel, child.queue, run_.held.job, child.step, spec));
    AddStep({.kind = StepKind::kCancel, .name = child.step});
  }

  Children Unsent(const Statement& statement) const {
    Children unsent = statement.children;
    std::erase_if(unsent, [this](const Routine* child) {
      return IsOpen(child) || steps_.Find(child->step) != nullptr;
    });
    return unsent;
  }

  bool IsOpen(const Routine* child) const { return steps_.open().contains(child->step); }
  void Send(std::string job) {
    command_.follow_ups.push_back(DecodeAddressedJob(Keep(std::move(job))).value());
  }
  void AddStep(const StepView& step) { command_.steps.push_back(Keep(EncodeStep(step))); }
  ResultView Text(std::string text) {
    return {.kind = ResultKind::kText, .value = Keep(std::move(text))};
  }
  std::string_view Keep(std::string text) { return texts_.emplace_back(std::move(text)); }

  const RoutineRun& run_;
  const StepFold& steps_;
  const Routine& routine_;
  const size_t round_max_;
  std::deque<std::string>& texts_;
  uint64_t value_;
  CompleteCommand command_;
};

}  // namespace

CompleteCommand ReplayRoutine(const RoutineRun& run, const WorkflowPlan& plan,
                              std::deque<std::string>* texts) {
  return RoutineReplayer(&run, plan.round_max, texts).Replay();
}

}  // namespace holdfast::sim

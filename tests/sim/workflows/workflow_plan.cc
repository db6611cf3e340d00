#include "tests/sim/workflows/workflow_plan.h"

#include <charconv>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "tests/sim/ledger.h"

namespace holdfast::sim {
namespace {

constexpr size_t kRootsOfRun = 4;
constexpr size_t kRoutinesOfTree = 4;  // the last statement may add more
constexpr uint32_t kAlwaysFails = 1000;

class WorkflowDrawer {
 public:
  explicit WorkflowDrawer(uint64_t seed) : random_(seed * 0x9e3779b97f4a7c15 + 3) {}

  WorkflowPlan Draw(const Setup& setup, Workload workload) && {
    for (const char* const stem : {"first", "second"}) unordered_.push_back(AddQueue(stem));
    ordered_ = AddQueue("ordered");
    plan_.approvals = AddQueue("approvals");
    QueueOptions& ordered = plan_.queues[ordered_];
    ordered.group_max_reserved = 1;
    ordered.group_failure = random_.Chance(2, 3) ? GroupFailure::kWait : GroupFailure::kStop;
    if (random_.Chance(1, 3)) plan_.round_max = 2;
    plan_.loses_transfers = workload == Workload::kWorkflows && random_.Chance(1, 6);
    plan_.has_waits = random_.Chance(2, 3);
    if (workload == Workload::kTightWorkflows) DrawLimits(setup);
    while (plan_.roots.size() < kRootsOfRun) {
      tree_end_ = plan_.routines.size() + kRoutinesOfTree;
      const char* const groups[] = {"", "ann", "bob"};
      plan_.roots.push_back(AddRoutine({.group = groups[random_.Below(3)]}, {}));
    }
    return std::move(plan_);
  }

 private:
  struct Ancestry {
    uint32_t depth = 0;
    bool is_ordered = false;  // a second job in the ordered queue would wait for the first
  };

  std::string AddQueue(const char* stem) {
    std::string name = absl::StrCat(stem, random_.Below(100));
    QueueOptions& options = plan_.queues[name];
    options.retry.max_attempts = static_cast<uint32_t>(random_.Between(2, 4));
    if (random_.Chance(1, 3)) options.cancel_mode = CancelMode::kWait;
    if (random_.Chance(1, 3)) options.on_expiry = ExpiryAction::kDelete;
    if (random_.Chance(1, 2)) {
      options.keep_finished = LogDuration::Millis(random_.Chance(1, 2) ? 200 : 3'600'000);
    }
    return name;
  }

  void DrawLimits(const Setup& setup) {
    for (auto& [name, options] : plan_.queues) {
      if (random_.Chance(3, 4)) options.max_jobs = random_.Between(1, 2);
      if (random_.Chance(1, 4)) options.max_bytes = random_.Between(60, 200);
      if (random_.Chance(1, 4)) options.max_reserved = 1;
    }
    plan_.outbox_jobs_max = random_.Between(1, 6);
    if (random_.Chance(1, 2)) return;
    plan_.full_shards = random_.Between(1, (uint64_t{1} << setup.shards) - 1);
    plan_.full_at_child = random_.Between(1, 8);
  }

  const Routine* AddRoutine(Routine given, Ancestry above) {
    Routine& routine = plan_.routines.emplace_back(std::move(given));
    routine.number = plan_.routines.size() - 1;
    // Above what a full disk keeps of a root's result, or of a child's.
    if (random_.Chance(1, plan_.full_shards == 0 ? 4 : 2))
      routine.padding = random_.Chance(1, 2) ? 100 : 5000;
    const bool is_approval = above.depth > 0 && random_.Chance(1, 4);
    if (random_.Chance(1, is_approval ? 3 : 10)) {
      routine.ttl = LogDuration::Millis(static_cast<int64_t>(random_.Between(50, 600)));
    }
    routine.queue = is_approval                                 ? plan_.approvals
                    : !above.is_ordered && random_.Chance(1, 4) ? ordered_
                                                                : unordered_[random_.Below(2)];
    if (is_approval) return &routine;
    routine.waits_on_failure = random_.Chance(1, 4);
    if (random_.Chance(1, 5)) routine.failures = random_.Chance(1, 4) ? kAlwaysFails : 1;
    const Ancestry own = {above.depth + 1, above.is_ordered || routine.queue == ordered_};
    routine.needs_waits = plan_.has_waits && random_.Chance(2, 3);
    const uint64_t count = above.depth == 0 ? random_.Between(2, 3) : random_.Below(3);
    while (routine.statements.size() < count) AddStatement(own, &routine);
    if (routine.needs_waits) DrawStartAndEnd(own, &routine);
    return &routine;
  }

  void DrawStartAndEnd(Ancestry own, Routine* routine) {
    if (own.depth == 1 && random_.Chance(1, 3)) routine->key = absl::StrCat("key", routine->number);
    if (random_.Chance(1, 4)) {
      routine->cleanup = &plan_.routines.emplace_back(
          Routine{.number = plan_.routines.size(), .queue = unordered_[random_.Below(2)]});
    }
    if (!random_.Chance(1, 4)) return;
    Routine& next = plan_.routines.emplace_back(
        Routine{.number = plan_.routines.size(), .group = routine->group, .needs_waits = true});
    routine->next = &next;
    AddStatement(own, &next);
  }

  void AddStatement(Ancestry own, Routine* routine) {
    using enum Routine::Kind;
    // As in the libraries, the names after a restart differ from those before it.
    Routine::Statement statement = {
        .name = absl::StrCat("step", routine->statements.size(), "@", routine->number)};
    const bool is_new = routine->needs_waits && random_.Chance(2, 3);
    if (plan_.routines.size() < tree_end_ && random_.Chance(own.depth == 1 ? 3 : 2, 4)) {
      statement.kind = random_.Chance(1, 2) ? kCalls : kMap;
      if (is_new) statement.kind = random_.Chance(1, 3) ? kWindow : kRace;
      statement.catches = random_.Chance(1, 2);
      statement.is_eager = routine->needs_waits && random_.Chance(1, 3);
      for (uint64_t left = statement.kind == kWindow ? random_.Between(3, 4)
                                                     : random_.Between(1, 3);
           left > 0; --left) {
        statement.children.push_back(AddRoutine(
            {.step = absl::StrCat(statement.name, "[", left, "]"), .group = routine->group}, own));
      }
    } else if (is_new) {
      statement.kind = random_.Chance(2, 3) ? kRace : kStep;
      statement.catches = true;
    } else if (random_.Chance(1, 3)) {
      statement.kind = kSleep;
    }
    statement.receives = statement.kind == kRace && random_.Chance(1, 2);
    if ((!statement.receives && statement.children.empty()) || random_.Chance(1, 2)) {
      statement.delay = LogDuration::Millis(static_cast<int64_t>(random_.Between(1, 200)));
    }
    routine->statements.push_back(std::move(statement));
  }

  Prng random_;
  WorkflowPlan plan_;
  std::vector<std::string> unordered_;
  std::string ordered_;
  size_t tree_end_ = 0;
};

}  // namespace

uint64_t Routine::ValueOfStep(const Statement& statement) const {
  return Mix(number, HashBytes(statement.name));
}

std::string Routine::ResultOf(uint64_t value) const {
  return absl::StrCat(value, std::string(padding, '.'));
}

uint64_t LeadingNumber(std::string_view text) {
  uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::string_view SecondWord(std::string_view text) {
  const size_t space = text.find(' ');
  return space == std::string_view::npos ? std::string_view() : text.substr(space + 1);
}

WorkflowPlan DrawWorkflowPlan(const Schedule& schedule, Workload workload) {
  return WorkflowDrawer(schedule.seed).Draw(schedule.setup, workload);
}

}  // namespace holdfast::sim

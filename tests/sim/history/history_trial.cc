#include "tests/sim/history/history_trial.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/sim/engine_node.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kTrialLookEvery{25'000};
constexpr SimTime kTrialStepWithin{2'000'000};
// A last lease or ttl, the longest of the short keep times, its rounding, and some slack.
constexpr SimTime kTrialExpiryWithin{5'000'000};

}  // namespace

HistoryTrial::HistoryTrial(uint64_t seed, const PatientClient::Surroundings& around,
                           EngineCluster* cluster, Trace* trace)
    : around_(around),
      cluster_(cluster),
      trace_(trace),
      client_(seed + (uint64_t{1} << 61), around),
      judge_(HistoryWorkload::Queues(), around.checker, around.stats),
      answers_(&judge_, around),
      waiters_({.nodes = around.setup->nodes,
                .cluster = cluster,
                .timeline = around.timeline,
                .client = &client_,
                .judge = &judge_,
                .answers = &answers_}),
      workload_(
          {.client = &client_, .judge = &judge_, .answers = &answers_, .waiters = &waiters_}) {}

void HistoryTrial::OnCommitted(const raft::Entry& entry) {
  const bool is_new = replay_.Apply(entry, [this](const AppliedCommand& command) {
    if (trace_->on()) trace_->Line(Describe(command));
    judge_.Judge(command);
    answers_.NoteLogTime();
  });
  if (is_new) around_.checker->OnState(ReplicaId(), entry.index, replay_.StateHash());
}

void HistoryTrial::Finish() {
  JudgeDisks();
  Look();
}

LogIndex HistoryTrial::JudgeDisks() {
  LogIndex least(UINT64_MAX);
  for (Slot slot = 0; slot < around_.setup->nodes + around_.setup->spares; ++slot) {
    EngineNode* const node = cluster_->Find(slot, ShardId());
    if (!node->up()) continue;
    const LogIndex stored = answers_.JudgeStored(*node->state().Snapshot());
    if (cluster_->Serves(*node)) least = std::min(least, stored);
    node->Flush();
  }
  return least;
}

const char* HistoryTrial::Missing(bool are_waiters_due) {
  const auto any_job = [this](auto test) {
    return std::any_of(judge_.lives().begin(), judge_.lives().end(),
                       [&test](const auto& job) { return test(job.second.now); });
  };
  const auto expires_soon = [this](const HistoryJudge::Version& job) {
    return job.stage == HistoryJudge::Stage::kRecord &&
           job.expires < judge_.now() + LogDuration::Seconds(60);
  };
  const auto has_row = [](const HistoryJudge::Version& job) {
    return job.stage != HistoryJudge::Stage::kGone;
  };
  if (!workload_.idle()) return "clients get answers";
  switch (phase_) {
    case Phase::kLimits:
      return judge_.AreLimitsKept() ? nullptr : "a history keeps its limits";
    case Phase::kExpiry:
      return any_job(expires_soon) ? "records expire" : nullptr;
    case Phase::kWaiters:
      return are_waiters_due ? "no waiter is lost" : nullptr;
    case Phase::kRemoval:
      if (!any_job(has_row)) return are_waiters_due ? "no waiter is lost" : nullptr;
      // An outbox entry may have arrived since.
      workload_.EndAll();
      return "purged jobs and records are removed";
    case Phase::kFlush:
      return JudgeDisks() < phase_index_ ? "removals are stored" : nullptr;
    default:
      return nullptr;
  }
}

void HistoryTrial::BeginNextPhase() {
  phase_ = static_cast<Phase>(static_cast<int>(phase_) + 1);
  phase_began_ = around_.timeline->now();
  phase_index_ = judge_.index();
  if (phase_ == Phase::kLimits) workload_.WaitForSome();
  if (phase_ == Phase::kExpiry || phase_ == Phase::kWaiters) workload_.ReadAll();
}

void HistoryTrial::Look() {
  missing_ = Missing(waiters_.AreAnyDue());
  const SimTime lasted = around_.timeline->now() - phase_began_;
  if (missing_ == nullptr) {
    BeginNextPhase();
    if (phase_ == Phase::kDone) return;
    missing_ = "the checks of records go on";
  } else if (phase_ != Phase::kClients &&
             lasted > (phase_ == Phase::kExpiry ? kTrialExpiryWithin : kTrialStepWithin)) {
    around_.checker->Fail(missing_, absl::StrCat("not within ", lasted.count() / 1000, " ms"));
  }
  around_.timeline->After(kTrialLookEvery, [this] { Look(); });
}

}  // namespace holdfast::sim

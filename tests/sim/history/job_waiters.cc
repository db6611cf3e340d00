#include "tests/sim/history/job_waiters.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "replication/raft/types.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kWaiterAnsweredWithin{1'000'000};
// A node gives up its waits only after it has had no leader for longer than this.
constexpr SimTime kWaiterOutlasts{4'000'000};
constexpr SimTime kFirstReadWithin{5'000};
constexpr SimTime kCancelWaitWithin{300'000};

bool EndsTheWait(const JobWait& wait, Ending ending, JobState state, const JobNote& note) {
  return ending != Ending::kNone || state == JobState::kBuried ||
         (wait.known_progress.has_value() && note.is_progress() &&
          ProgressVersionOf(note) != *wait.known_progress);
}

Term TermOfNode(const EngineNode& node) { return node.at(ShardId()).hard_state().term; }

std::string WaiterName(const JobWait& wait, const EngineNode& node) {
  return absl::StrCat("the wait for job ", wait.job.value(), " at node ", node.slot());
}

}  // namespace

void JobWaiters::Begin(JobId job) {
  Begin(job, parts_.client->random().Chance(1, 3) ? std::optional<uint64_t>(0) : std::nullopt);
}

void JobWaiters::Begin(JobId job, std::optional<uint64_t> known_progress) {
  Prng& random = parts_.client->random();
  EngineNode* const node =
      parts_.cluster->Find(static_cast<Slot>(random.Below(parts_.nodes)), ShardId());
  if (!node->up()) return;
  const JobWait wait = {
      .job = job,
      .wait = random.Chance(5, 6) ? absl::Minutes(10) : absl::Milliseconds(100 * random.Below(5)),
      .known_progress = known_progress};
  const uint64_t number = ++begun_;
  waiters_[number] = {.wait = wait,
                      .node = node,
                      .incarnation = node->incarnation(),
                      .began = parts_.timeline->now(),
                      .asked = parts_.answers->Ask(),
                      .snapshots = parts_.client->stats().snapshots,
                      .term = TermOfNode(*node)};
  const WaitId id = node->engine().WaitForJob(
      wait, [this, number, timeline = parts_.timeline](const JobResult& result) {
        timeline->After(SimTime(0), [this, number, result] { OnAnswer(number, result); });
      });
  Confirm(number);
  if (random.Chance(1, 12)) CancelLater(number, id);
}

// A wait that outlasts a later query at its node has found its job.
void JobWaiters::Confirm(uint64_t number) {
  const Waiter& waiter = waiters_.at(number);
  waiter.node->engine().Ask(JobQuery{.job = waiter.wait.job},
                            [this, number, timeline = parts_.timeline](const JobResult& result) {
                              if (!result.status.ok()) return;
                              timeline->After(kFirstReadWithin, [this, number] {
                                const auto found = waiters_.find(number);
                                if (found != waiters_.end()) found->second.is_confirmed = true;
                              });
                            });
}

void JobWaiters::CancelLater(uint64_t number, WaitId id) {
  parts_.client->Think(kCancelWaitWithin, [this, number, id] {
    const auto found = waiters_.find(number);
    if (found == waiters_.end() || !found->second.is_connected()) return;
    found->second.is_cancelled = true;
    found->second.node->engine().CancelWait(id);
  });
}

bool JobWaiters::MayBeLate(const Waiter& waiter) const {
  return absl::Microseconds((parts_.timeline->now() - waiter.began).count()) >=
         waiter.wait.wait * 0.97;
}

void JobWaiters::JudgeFailure(const Waiter& waiter, const absl::Status& status) {
  bool is_allowed = false;
  if (absl::IsCancelled(status)) {
    is_allowed = waiter.is_cancelled;
  } else if (absl::IsResourceExhausted(status)) {
    // A node with a full disk refuses a new wait, as it does any linearizable read.
    is_allowed = !waiter.is_confirmed;
  } else if (absl::IsUnavailable(status)) {
    is_allowed = !waiter.is_confirmed || !waiter.node->fatal().ok() || MayBeLate(waiter) ||
                 parts_.timeline->now() - waiter.began > kWaiterOutlasts;
  }
  parts_.client->Expect(
      is_allowed, "a wait outlasts faults",
      absl::StrCat(WaiterName(waiter.wait, *waiter.node), " ends with ", status.ToString()));
}

void JobWaiters::OnAnswer(uint64_t number, const JobResult& result) {
  using Missed = HistoryAnswers::Missed;
  const Waiter waiter = waiters_.at(number);
  waiters_.erase(number);
  if (!waiter.is_connected()) return;
  if (!result.status.ok()) return JudgeFailure(waiter, result.status);
  RunStats& stats = parts_.client->stats();
  const Missed missed = !waiter.is_confirmed                  ? Missed::kJob
                        : stats.snapshots != waiter.snapshots ? Missed::kEnding
                                                              : Missed::kNothing;
  parts_.answers->JudgeWait(waiter.wait.job, waiter.asked, missed, result);
  ++stats.answered_waits;
  if (waiter.is_confirmed && TermOfNode(*waiter.node) != waiter.term) ++stats.waits_over_elections;
  if (result.jobs.empty()) return;
  const Job& job = result.jobs[0].job;
  const JobNote note = result.jobs[0].note.value_or(JobNote());
  if (!EndsTheWait(waiter.wait, job.ending, job.state, note)) {
    parts_.client->Expect(MayBeLate(waiter), "a wait does not end early",
                          WaiterName(waiter.wait, *waiter.node));
  } else if (note.successor != JobId()) {
    Begin(note.successor, waiter.wait.known_progress);
  } else if (job.ending == Ending::kNone && job.state != JobState::kBuried) {
    ++stats.progress_waits;
    Begin(job.id, ProgressVersionOf(note));
  }
}

bool JobWaiters::AreAnyDue() {
  const SimTime now = parts_.timeline->now();
  bool any = false;
  for (auto& [number, waiter] : waiters_) {
    const HistoryJudge::Version& job = parts_.judge->lives().at(waiter.wait.job).now;
    const bool is_due = waiter.is_cancelled || MayBeLate(waiter) ||
                        EndsTheWait(waiter.wait, job.ending, job.row.state, job.note);
    if (!is_due || !waiter.is_connected() || !parts_.cluster->Serves(*waiter.node)) {
      waiter.due_since.reset();
      continue;
    }
    any = true;
    waiter.due_since = waiter.due_since.value_or(now);
    parts_.client->Expect(now - *waiter.due_since < kWaiterAnsweredWithin, "no waiter is lost",
                          absl::StrCat(WaiterName(waiter.wait, *waiter.node),
                                       " has no answer after entry ", job.index.value()));
  }
  return any;
}

}  // namespace holdfast::sim

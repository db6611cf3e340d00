#include "tests/sim/engine/group_cap_workload.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "queue/model/option_table.h"

namespace holdfast::sim {
namespace {

constexpr char kCappedQueue[] = "group-caps";
constexpr char kCappedSource[] = "group-caps-source";
constexpr std::string_view kCappedGroups[] = {"stuck", "a", "b"};
constexpr SimTime kCapStepWithin{150'000};

JobSpec JobOfCappedGroup(size_t group) {
  JobSpec spec;
  spec.group = kCappedGroups[group];
  return spec;
}

}  // namespace

GroupCapWorkload::GroupCapWorkload(PatientClient* client) : client_(client) {
  options_.group_max_jobs = client_->random().Between(1, 3);
  Require(PutQueueOptionsCommand{kCappedQueue, options_, kFieldOf<&QueueOptions::group_max_jobs>});
}

void GroupCapWorkload::Continue() {
  client_->Think(kCapStepWithin, [this] {
    if (!finishing_) Step();
  });
}

void GroupCapWorkload::Step() {
  Prng& random = client_->random();
  const uint64_t dice = random.Below(20);
  if (dice < 1) {
    jobs_ = {};
    deletable_.clear();
    return Require(PurgeQueueCommand{kCappedQueue, 0xf});
  }
  if (dice < 4) {
    const size_t group = random.Below(kGroups);
    own_limits_[group] = random.Chance(1, 3) ? std::nullopt : std::optional(random.Below(5));
    return Require(UpdateGroupCommand{
        kCappedQueue, kCappedGroups[group], kOverrideMaxJobs, {.max_jobs = own_limits_[group]}});
  }
  if (dice < 7) return Move();
  if (dice >= 12 || deletable_.empty()) return Enqueue();
  DeleteJobCommand remove;
  remove.jobs.push_back(deletable_.back().first);
  --jobs_[deletable_.back().second];
  deletable_.pop_back();
  Require(remove);
}

void GroupCapWorkload::Require(const CommandBody& command) {
  client_->Execute(command, [this, kind = command.index()](const Outcome& outcome) {
    client_->Expect(outcome.code == OutcomeCode::kOk, "a full group stops only its producers",
                    absl::StrCat("command ", kind, " answered ", static_cast<int>(outcome.code)));
    Continue();
  });
}

void GroupCapWorkload::Enqueue() {
  std::vector<size_t> groups(client_->random().Between(1, 5));
  std::vector<JobSpec> specs;
  for (size_t& group : groups) {
    group = client_->random().Below(kGroups);
    specs.push_back(JobOfCappedGroup(group));
  }
  client_->Enqueue(kCappedQueue, specs, [this, groups](const Outcome& outcome) {
    for (size_t i = 0; i < groups.size(); ++i) {
      const size_t group = groups[i];
      const uint64_t limit = own_limits_[group].value_or(options_.group_max_jobs);
      const bool is_full = limit != 0 && jobs_[group] >= limit;
      const ItemOutcome& item = outcome.items.at(i);
      if (!client_->Expect(item.code == (is_full ? OutcomeCode::kGroupFull : OutcomeCode::kOk),
                           "a job is rejected exactly if its group is full",
                           absl::StrCat("a group with ", jobs_[group], " of ", limit,
                                        " jobs answered ", static_cast<int>(item.code)))) {
        return;
      }
      if (is_full) continue;
      ++jobs_[group];
      if (group != 0) deletable_.emplace_back(item.job, group);
    }
    Continue();
  });
}

void GroupCapWorkload::Move() {
  awaits_arrivals_ = true;
  const std::vector<JobSpec> specs = {JobOfCappedGroup(0), JobOfCappedGroup(1)};
  client_->Enqueue(kCappedSource, specs, [this](const Outcome& enqueued) {
    MoveCommand move = {.queue = kCappedSource};
    for (const ItemOutcome& item : enqueued.items) move.moves.push_back({item.job, kCappedQueue});
    client_->Execute(move, [this](const Outcome& moved) {
      // Other workloads may have filled the outbox.
      for (size_t group = 0; group < moved.items.size(); ++group) {
        if (moved.items[group].code == OutcomeCode::kOk) ++jobs_[group];
      }
      AwaitArrivals();
    });
  });
}

void GroupCapWorkload::AwaitArrivals() {
  client_->Ask(GroupListQuery{.queue = kCappedQueue, .order = GroupOrder::kBacklog},
               [this](const GroupListResult& result) {
                 std::array<uint64_t, kGroups> listed = {};
                 for (size_t group = 0; group < kGroups; ++group) {
                   const auto found =
                       std::ranges::find(result.groups, kCappedGroups[group], &JobGroupView::name);
                   if (found != result.groups.end()) listed[group] = found->jobs();
                 }
                 awaits_arrivals_ = listed != jobs_;
                 if (!awaits_arrivals_) return Continue();
                 client_->Think(kCapStepWithin, [this] { AwaitArrivals(); });
               });
}

}  // namespace holdfast::sim

#include "tests/sim/engine/group_workload.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace holdfast::sim {
namespace {

constexpr char kGroupedQueue[] = "grouped";
constexpr SimTime kGroupStepWithin{30'000};
constexpr uint32_t kUsualGroupPriority = 5;

uint32_t DrawGroupPriority(Prng& random) {
  return random.Chance(4, 5) ? kUsualGroupPriority : static_cast<uint32_t>(random.Below(10));
}

}  // namespace

GroupWorkload::GroupWorkload(PatientClient* client) : client_(client) {
  Prng& random = client_->random();
  for (uint64_t n = random.Between(2, random.Chance(1, 4) ? 30 : 5); n > 0; --n) {
    names_.push_back(absl::StrCat("tenant-", n));
  }
  now_ = LogTime::FromMicros(1);
  // A job whose lease expires is ready at once.
  options_.retry = AsOwnPolicy(RetryPolicy());
  // There is always a rate, so that each grant tells its exact time.
  options_.group_max_rate = {.jobs = 1000, .burst = 100, .period = LogDuration::Seconds(1)};
  if (random.Chance(1, 2)) {
    options_.group_max_rate.jobs = static_cast<uint32_t>(random.Between(1, 10));
    options_.group_max_rate.burst = static_cast<uint32_t>(random.Between(1, 3));
  }
  PutOptions();
}

void GroupWorkload::Continue(GroupModel::Visited visited) {
  std::vector<Job> jobs;
  jobs.reserve(jobs_.size());
  for (const auto& [id, job] : jobs_) jobs.push_back(job);
  model_.Update(jobs, options_, now_, visited);
  if (!finishing_) client_->Think(kGroupStepWithin, [this] { Step(); });
}

void GroupWorkload::Step() {
  Prng& random = client_->random();
  if (!std::exchange(has_begun_, true) && random.Chance(1, 2)) return OverrideRate();
  if (random.Chance(1, 12)) return OverrideLimitOrPause();
  const uint64_t dice = random.Below(100);
  if (dice < 4) return PutOptions();
  if (dice < 6) return Purge();
  if (dice < 12) return CompareCounts();
  if (dice < 14) {
    model_.EndHolds();
    return Require(PauseQueueCommand{kGroupedQueue, LogDuration()});
  }
  if (dice < 22) {
    const LeaseRefs jobs = SomeIn(random.Chance(1, 2) ? JobState::kDelayed : JobState::kBuried);
    if (!jobs.empty()) return Kick(jobs);
  }
  if (dice < 55) {
    const LeaseRefs leases = SomeIn(JobState::kReserved);
    if (!leases.empty()) return Settle(leases);
  }
  // An empty answer is not remembered, so a late copy of such a reserve could take jobs unseen.
  model_.Next().has_value() && random.Chance(3, 4) ? Reserve() : Enqueue();
}

void GroupWorkload::Require(const CommandBody& command) {
  client_->Execute(command, [this, kind = command.index()](const Outcome& outcome) {
    client_->Expect(outcome.code == OutcomeCode::kOk, "jobs of groups are kept",
                    absl::StrCat("command ", kind, " answered ", static_cast<int>(outcome.code)));
    Continue();
  });
}

LeaseRefs GroupWorkload::SomeIn(JobState state) {
  LeaseRefs some;
  for (const auto& [id, job] : jobs_) {
    if (job.state == state && client_->random().Chance(2, 3)) some.push_back({id, job.token});
  }
  return some;
}

void GroupWorkload::Move(const LeaseRefs& jobs, JobState state) {
  for (const LeaseRef& lease : jobs) jobs_.at(lease.job).state = state;
}

void GroupWorkload::PutOptions() {
  Prng& random = client_->random();
  options_.group_max_reserved = random.Below(4);
  options_.group_failure = static_cast<GroupFailure>(random.Below(3));
  options_.group_runs = random.Chance(1, 3);
  Require(PutQueueOptionsCommand{kGroupedQueue, options_, kGroupOptionFields | kFieldRetry});
}

// Only before the first job, because the model would need the exact time of a later change.
void GroupWorkload::OverrideRate() {
  Prng& random = client_->random();
  const RateLimit rate = {.jobs = static_cast<uint32_t>(random.Between(1, 20)),
                          .burst = static_cast<uint32_t>(random.Between(1, 4)),
                          .period = LogDuration::Seconds(1)};
  Override(GroupId(1), kOverrideMaxRate, {.max_rate = rate});
}

void GroupWorkload::OverrideLimitOrPause() {
  Prng& random = client_->random();
  const GroupId group(random.Between(1, names_.size() - 1));
  GroupOverrides own = model_.OverridesOf(group);
  if (own.paused || random.Chance(1, 3)) {
    own.paused = !own.paused;
    return Override(group, kOverridePaused, own);
  }
  own.max_reserved = random.Chance(1, 3) ? std::nullopt : std::optional(random.Below(4));
  Override(group, kOverrideMaxReserved, own);
}

void GroupWorkload::Override(GroupId group, uint8_t fields, const GroupOverrides& overrides) {
  // The machine does not look at a group whose overrides stay the same.
  if (overrides != model_.OverridesOf(group)) model_.Override(group, overrides, now_);
  Require(UpdateGroupCommand{kGroupedQueue, names_[group.value()], fields, overrides});
}

void GroupWorkload::Enqueue() {
  Prng& random = client_->random();
  std::vector<JobSpec> specs(random.Between(1, 8));
  std::vector<Job> jobs;
  for (JobSpec& spec : specs) {
    Job& job = jobs.emplace_back();
    job.group = GroupId(random.Below(names_.size()));
    job.priority = spec.priority = DrawGroupPriority(random);
    job.state = random.Chance(1, 10) ? JobState::kDelayed : JobState::kReady;
    spec.group = names_[job.group.value()];
    if (job.state == JobState::kDelayed) spec.delay = PatientClient::kLongLease;
  }
  client_->Enqueue(kGroupedQueue, specs, [this, jobs](const Outcome& outcome) {
    if (!client_->Expect(outcome.code == OutcomeCode::kOk, "jobs of groups are kept",
                         "an enqueue was refused")) {
      return;
    }
    for (size_t i = 0; i < jobs.size(); ++i) {
      const JobId id = outcome.items.at(i).job;
      jobs_.emplace(id, jobs[i]).first->second.id = id;
    }
    Continue();
  });
}

void GroupWorkload::Reserve() {
  const auto max = static_cast<uint32_t>(client_->random().Between(1, 8));
  client_->Reserve(kGroupedQueue, max, [this, max](const Outcome& outcome) {
    if (outcome.replayed && outcome.grants.empty()) {
      // The engine has given the jobs back, and their groups have new places in the order.
      for (auto& [id, job] : jobs_) job.due = job.due + LogDuration::Micros(1);
      return Continue(GroupModel::Visited::kNone);
    }
    Judge(outcome, max);
    if (outcome.grants.empty() || client_->random().Chance(7, 8)) return Continue();
    ReturnUndeliveredCommand undelivered;
    for (const Grant& grant : outcome.grants) {
      undelivered.leases.push_back({grant.job.id, grant.job.token});
      Job& job = jobs_.at(grant.job.id);
      --job.reserves;
      model_.ReturnToken(job.group, grant.job.charged);
    }
    Move(undelivered.leases, JobState::kReady);
    Require(undelivered);
  });
}

void GroupWorkload::Judge(const Outcome& outcome, uint32_t max) {
  for (const Grant& grant : outcome.grants) now_ = std::max(now_, grant.job.charged);
  model_.BeginReserve(now_);
  for (const Grant& grant : outcome.grants) {
    const std::string what = absl::StrCat("job ", grant.job.id.value(), " was handed out");
    Job& job = jobs_.at(grant.job.id);
    if (!client_->Expect(job.state == JobState::kReady, "only ready jobs go", what)) return;
    if (const char* rule = model_.HandOut(job)) client_->Expect(false, rule, what);
    job.state = JobState::kReserved;
    job.token = grant.job.token;
    ++job.reserves;
    ++client_->stats().group_hand_outs;
  }
  const std::optional<Job> next = model_.Next();
  if (outcome.grants.size() == max || !next.has_value()) return;
  client_->Expect(false, "a group with a turn is served",
                  absl::StrCat("a reserve of ", max, " got ", outcome.grants.size(),
                               " jobs and left job ", next->id.value()));
}

void GroupWorkload::Settle(const LeaseRefs& leases) {
  Prng& random = client_->random();
  const uint64_t dice = random.Below(10);
  if (dice < 1) return Expire(leases[0]);
  if (dice < 3) return Retry(leases);
  if (dice < 4) {
    Move(leases, JobState::kBuried);
    return Require(BuryCommand{leases, std::nullopt});
  }
  if (dice < 6) {
    ReleaseCommand release;
    release.leases = leases;
    release.priority = DrawGroupPriority(random);
    for (const LeaseRef& lease : leases) jobs_.at(lease.job).priority = *release.priority;
    Move(leases, JobState::kReady);
    return Require(release);
  }
  for (const LeaseRef& lease : leases) jobs_.erase(lease.job);
  Require(DeleteCommand{leases});
}

// Only a kick ends the delay. The due time in the answer tells when the hold began.
void GroupWorkload::Retry(const LeaseRefs& leases) {
  Prng& random = client_->random();
  ReleaseCommand release;
  release.leases = leases;
  release.mode = ReleaseMode::kFail;
  release.delay = PatientClient::kLongLease;
  if (random.Chance(1, 2)) {
    release.hold_group = LogDuration::Millis(static_cast<int64_t>(random.Between(1, 1000)));
  }
  Move(leases, JobState::kDelayed);
  client_->Execute(release, [this, hold = release.hold_group](const Outcome& outcome) {
    if (!client_->Expect(outcome.code == OutcomeCode::kOk, "jobs of groups are kept",
                         "a release was refused")) {
      return;
    }
    now_ = outcome.items.at(0).due + (LogDuration() - PatientClient::kLongLease);
    for (const ItemOutcome& item : outcome.items)
      model_.Hold(jobs_.at(item.job).group, now_ + hold);
    Continue();
  });
}

// Shortens the lease until it is over. A command that names the job then brings it up to date.
void GroupWorkload::Expire(const LeaseRef& lease) {
  const TouchCommand touch = {{lease}, LogDuration::Micros(1)};
  client_->Execute(touch, [this, lease](const Outcome& outcome) {
    if (outcome.code == OutcomeCode::kOk) {
      return client_->Think(kGroupStepWithin, [this, lease] { Expire(lease); });
    }
    Move({lease}, JobState::kReady);
    client_->Execute(KickJobsCommand{{lease.job}}, [this](const Outcome&) { Continue(); });
  });
}

void GroupWorkload::Kick(const LeaseRefs& jobs) {
  KickJobsCommand kick;
  for (const LeaseRef& job : jobs) kick.jobs.push_back(job.job);
  Move(jobs, JobState::kReady);
  Require(kick);
}

void GroupWorkload::Purge() {
  const auto states = static_cast<uint8_t>(client_->random().Between(1, 0xf));
  std::erase_if(jobs_, [states](const auto& job) {
    return (states >> static_cast<int>(job.second.state) & 1) != 0;
  });
  client_->Execute(PurgeQueueCommand{kGroupedQueue, states},
                   [this](const Outcome&) { Continue(GroupModel::Visited::kNone); });
}

void GroupWorkload::CompareCounts() {
  client_->Ask(GroupListQuery{.queue = kGroupedQueue}, [this](const GroupListResult& result) {
    using Counts = std::array<uint64_t, kJobStates>;
    std::map<std::string, Counts> expected;
    for (const auto& [id, job] : jobs_) {
      if (HasGroup(job)) ++expected[names_[job.group.value()]][static_cast<size_t>(job.state)];
    }
    std::map<std::string, Counts> listed;
    for (const JobGroupView& group : result.groups) {
      if (group.counts != Counts()) listed[group.name] = group.counts;
    }
    client_->Expect(listed == expected, "a group counts its jobs",
                    absl::StrCat("the list of ", listed.size(), " groups differs from the ",
                                 expected.size(), " that have jobs"));
    CompareOverrides(result.groups);
    Continue();
  });
}

void GroupWorkload::CompareOverrides(const std::vector<JobGroupView>& listed) const {
  for (size_t id = 1; id < names_.size(); ++id) {
    const auto found = std::ranges::find(listed, names_[id], &JobGroupView::name);
    GroupOverrides own = found == listed.end() ? GroupOverrides() : found->overrides;
    own.paused_since = LogTime();
    client_->Expect(own == model_.OverridesOf(GroupId(id)), "a group keeps its overrides",
                    absl::StrCat(names_[id], " is listed with others"));
  }
}

}  // namespace holdfast::sim

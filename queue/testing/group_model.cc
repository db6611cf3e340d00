#include "queue/testing/group_model.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>
#include <utility>

namespace holdfast {
namespace {

constexpr int64_t kModelSlackMicros = 50'000;
constexpr uint64_t kModelWakeMicros = 10'000;
constexpr size_t kModelRunMax = 100;

// A kick of a ready job whose ttl has passed buries it first, and only the count shows that.
bool IsUnchanged(const Job& a, const Job& b) {
  return std::tie(a.id, a.priority, a.state, a.due, a.kicks) ==
         std::tie(b.id, b.priority, b.state, b.due, b.kicks);
}

size_t CountInState(const std::vector<Job>& jobs, JobState state) {
  return std::count_if(jobs.begin(), jobs.end(),
                       [state](const Job& job) { return job.state == state; });
}

const Job* FirstReadyOf(const std::vector<Job>& jobs) {
  for (const Job& job : jobs) {
    if (job.state == JobState::kReady) return &job;
  }
  return nullptr;
}

bool KeepsAllOf(const std::vector<Job>& before, const std::vector<Job>& after) {
  size_t kept = 0;
  for (const Job& job : after) {
    if (kept < before.size() && IsUnchanged(before[kept], job)) ++kept;
  }
  return kept == before.size();
}

int64_t ModelCapacity(const RateLimit& rate) {
  return rate.burst * rate.period.micros() + rate.jobs * kModelSlackMicros;
}

int64_t ModelRefilled(const RateLimit& rate, int64_t debt, LogTime from, LogTime to) {
  if (debt == 0 || to <= from) return debt;
  return std::max<int64_t>(debt - (to - from).micros() * rate.jobs, 0);
}

}  // namespace

bool GoesBefore(const Job& a, const Job& b) {
  const auto key = [](const Job& job) {
    const bool is_back = job.state == JobState::kReady && job.due != LogTime();
    return std::pair(job.priority, is_back ? job.due.micros() : job.id.value());
  };
  return key(a) < key(b);
}

// --- Limits.

const GroupModel::Group& GroupModel::Find(GroupId group) const {
  static const Group& unknown = *new Group();
  const auto found = groups_.find(group);
  return found == groups_.end() ? unknown : found->second;
}

RateLimit GroupModel::RateOf(const Group& group) const {
  return group.overrides.max_rate.value_or(options_.group_max_rate);
}

uint64_t GroupModel::LimitOf(GroupId group) const {
  return OverridesOf(group).max_reserved.value_or(options_.group_max_reserved);
}

OverrideTotals GroupModel::Overridden() const {
  OverrideTotals totals;
  for (const auto& [id, group] : groups_) {
    const GroupOverrides& own = group.overrides;
    totals.groups += own != GroupOverrides();
    totals.rated += own.max_rate.has_value() && !own.max_rate->none();
    totals.paused += own.paused;
    if (own.paused) totals.paused_jobs += CountInState(group.jobs, JobState::kReady);
  }
  return totals;
}

bool GroupModel::HasToken(const Group& group, int64_t debt, LogTime now) const {
  const RateLimit rate = RateOf(group);
  return rate.none() || ModelRefilled(rate, debt, group.charged, now) + rate.period.micros() <=
                            ModelCapacity(rate);
}

std::optional<bool> GroupModel::RateAllows(GroupId group, LogTime now) const {
  const Group& found = Find(group);
  if (found.overrides.paused) return false;
  if (now < found.held_until || !HasToken(found, found.debt_min, now)) return false;
  const bool is_known = !found.has_old_rate || RateOf(found).none();
  return is_known && HasToken(found, found.debt_max, now) ? std::optional(true) : std::nullopt;
}

bool GroupModel::IsAtLimit(GroupId group) const {
  const uint64_t limit = LimitOf(group);
  return group != GroupId() && limit != 0 &&
         CountInState(Find(group).jobs, JobState::kReserved) >= limit;
}

bool GroupModel::IsIdleSince(GroupId group, LogTime time) const {
  const Group& found = Find(group);
  const RateLimit rate = RateOf(found);
  return found.jobs.empty() && found.overrides == GroupOverrides() && found.held_until <= time &&
         !found.has_old_rate &&
         (rate.none() || ModelRefilled(rate, found.debt_max, found.charged, time) == 0);
}

void GroupModel::Hold(GroupId group, LogTime until) {
  if (group != GroupId()) groups_[group].held_until = std::max(Find(group).held_until, until);
}

void GroupModel::EndHolds() {
  for (auto& [id, group] : groups_) group.held_until = LogTime();
}

void GroupModel::Override(GroupId group, const GroupOverrides& overrides, LogTime now) {
  now_ = now;
  Group& found = groups_[group];
  const RateLimit old_rate = RateOf(found);
  found.overrides = overrides;
  UpdateDebt(old_rate, /*visited=*/true, &found);
  UpdateTurn(group, now);
  found.has_old_rank = false;
}

void GroupModel::Charge(GroupId group, LogTime now) {
  const RateLimit rate = RateOf(group);
  if (group == GroupId() || rate.none()) return;
  Group& found = groups_[group];
  if (found.has_old_rate) found.charged = now;
  for (int64_t* debt : {&found.debt_min, &found.debt_max}) {
    *debt = std::min(ModelRefilled(rate, *debt, found.charged, now) + rate.period.micros(),
                     ModelCapacity(rate));
  }
  found.charged = now;
  found.has_old_rate = false;
}

// A group refills at its old rate until the machine visits it. At worst its bucket is empty then.
void GroupModel::UpdateDebt(const RateLimit& old_rate, bool visited, Group* group) const {
  if (old_rate != RateOf(*group)) {
    group->has_old_rate |=
        group->debt_max > 0 && group->debt_max > (now_ - group->charged).micros() * old_rate.jobs;
    group->debt_min = 0;
    group->debt_max = 0;
  }
  if (!group->has_old_rate) return;
  group->debt_max = ModelCapacity(RateOf(*group));
  group->charged = now_;
  group->has_old_rate = !visited;
}

void GroupModel::ReturnToken(GroupId group, LogTime granted) {
  Group& found = groups_[group];
  // What had been refilled of this token by the last charge may have been spent since.
  const RateLimit rate = RateOf(found);
  const int64_t credit = ModelRefilled(rate, rate.period.micros(), granted, found.charged);
  for (int64_t* debt : {&found.debt_min, &found.debt_max}) *debt -= std::min(*debt, credit);
}

bool GroupModel::ContinuesRun(const Job& job) const {
  return run_.has_value() && run_->group == job.group && run_->priority == job.priority;
}

const char* GroupModel::Obstacle(const Job& first, LogTime now) const {
  if (first.group == GroupId()) return nullptr;
  const Group& group = Find(first.group);
  if (group.overrides.paused) return "a pause stops its group";
  if (now < group.held_until) return "a hold stops its group";
  if (IsAtLimit(first.group)) return "a group keeps to its limit";
  const GroupFailure failure = options_.group_failure;
  for (const Job& job : group.jobs) {
    if (job.state == JobState::kBuried && failure == GroupFailure::kStop) {
      return "a buried job stops its group";
    }
    if (job.state == JobState::kDelayed && (job.reserves > 0 || IsSetAside(job)) &&
        failure != GroupFailure::kNext) {
      return "a group waits for a retry";
    }
    const bool in_this_run = ContinuesRun(first) && run_jobs_.contains(job.id);
    if (options_.group_runs && job.state == JobState::kReserved && GoesBefore(job, first) &&
        !in_this_run) {
      return "runs do not overlap";
    }
  }
  const bool is_full = CountInState(group.jobs, JobState::kReserved) >= kModelRunMax;
  return options_.group_runs && is_full ? "a run has a longest length" : nullptr;
}

// --- Turns.

bool GroupModel::CertainlyMayGo(GroupId id, LogTime now) const {
  const Group& group = Find(id);
  const Job* first = FirstReadyOf(group.jobs);
  if (first == nullptr || id == GroupId()) return first != nullptr;
  return Obstacle(*first, now) == nullptr && RateAllows(id, now) == true &&
         !(options_.group_runs && group.has_older_leases);
}

bool GroupModel::HasTurn(GroupId group) const { return Find(group).turn != 0; }

// `visit`: when the machine has looked at the group; 0 if it need not have.
void GroupModel::UpdateTurn(GroupId id, LogTime visit) {
  Group& group = groups_[id];
  const size_t reserved = CountInState(group.jobs, JobState::kReserved);
  if (!options_.group_runs || reserved > kModelRunMax) group.has_older_leases = true;
  if (reserved == 0) group.has_older_leases = false;
  if (!CertainlyMayGo(id, now_)) {
    group.turn = 0;
  } else if (group.turn == 0 && visit != LogTime() && CertainlyMayGo(id, visit)) {
    group.turn = group.waits_since = ++step_;
  }
}

void GroupModel::Update(const std::vector<Job>& jobs, const QueueOptions& options, LogTime now,
                        Visited visited) {
  const RateLimit old_rate = options_.group_max_rate;
  const uint64_t old_balance = options_.group_balance;
  options_ = options;
  now_ = now;
  run_.reset();
  std::map<GroupId, std::vector<Job>> lists;
  std::vector<GroupId> order;  // by oldest job, as a batch gives the turns
  for (const Job& job : jobs) {
    if (!lists.contains(job.group)) order.push_back(job.group);
    lists[job.group].push_back(job);
  }
  for (const auto& [id, group] : groups_) {
    if (!lists.contains(id)) order.push_back(id);
  }
  const LogTime last_wake = LogTime::FromMicros(now.micros() / kModelWakeMicros * kModelWakeMicros);
  for (const GroupId id : order) {
    Group& group = groups_[id];
    std::vector<Job>& list = lists[id];
    std::sort(list.begin(), list.end(), GoesBefore);
    const bool keeps_all = KeepsAllOf(group.jobs, list);
    const bool changed = !keeps_all || list.size() != group.jobs.size();
    // Within the command, the group may have lost its turn and got a new one.
    if (!keeps_all) group.waits_since = ++step_;
    group.jobs = std::move(list);
    LogTime visit = visited == Visited::kAll ? last_wake : LogTime();
    if (id == GroupId() || (changed && visited != Visited::kNone)) visit = now;
    if (old_balance != options.group_balance || (old_balance != 0 && changed)) {
      group.has_old_rank = true;
    }
    if (visited == Visited::kAll || visit != LogTime()) group.has_old_rank = false;
    UpdateDebt(group.overrides.max_rate.value_or(old_rate), visit != LogTime(), &group);
    UpdateTurn(id, visit);
  }
}

// --- Hand-outs.

void GroupModel::BeginReserve(LogTime now) {
  now_ = now;
  run_.reset();
}

std::optional<Job> GroupModel::NextOfRun() const {
  if (!run_.has_value() || !CertainlyMayGo(run_->group, now_)) return std::nullopt;
  const Job& next = *FirstReadyOf(Find(run_->group).jobs);
  return ContinuesRun(next) ? std::optional(next) : std::nullopt;
}

std::optional<Job> GroupModel::Next() const {
  std::optional<Job> best = NextOfRun();
  if (best.has_value()) return best;
  const auto rank = [this](const Job& job) {
    return std::tuple(job.priority, Load(job.group), Find(job.group).turn);
  };
  for (const auto& [id, group] : groups_) {
    if (group.turn == 0 || id == GroupId()) continue;
    const Job& first = *FirstReadyOf(group.jobs);
    if (!best.has_value() || rank(first) < rank(*best)) best = first;
  }
  const Group& plain = Find(GroupId());
  if (plain.turn == 0) return best;
  const Job& first = *FirstReadyOf(plain.jobs);
  if (!best.has_value()) return first;
  if (first.priority != best->priority) return first.priority < best->priority ? first : *best;
  return HasMostLeases(best->group) || plain.turn < Find(best->group).turn ? first : *best;
}

size_t GroupModel::Reserved(GroupId group) const {
  return CountInState(Find(group).jobs, JobState::kReserved);
}

size_t GroupModel::Load(GroupId group) const {
  if (options_.group_balance == 0 || group == GroupId()) return 0;
  return Reserved(group) < options_.group_balance ? 0 : Reserved(group);
}

bool GroupModel::HasMostLeases(GroupId group) const {
  size_t others = 0;
  for (const auto& [id, other] : groups_) others += id == group ? 0 : Reserved(id);
  return Load(group) > others;
}

const char* GroupModel::JudgeTurn(GroupId own, GroupId other) const {
  if (Find(other).has_old_rank) return nullptr;
  if (other == GroupId()) {
    if (HasMostLeases(own)) return "a group with most leases yields to the jobs without one";
  } else if (Load(other) != Load(own)) {
    return Load(other) > Load(own) ? nullptr : "a busy group yields";
  }
  return Find(own).served > Find(other).waits_since ? "groups take turns" : nullptr;
}

const char* GroupModel::Judge(const Job& job) const {
  const Group& own = Find(job.group);
  if (FirstReadyOf(own.jobs)->id != job.id) return "a group keeps its order";
  if (const char* obstacle = Obstacle(job, now_)) return obstacle;
  if (RateAllows(job.group, now_) == false) return "a group keeps to its rate";
  if (ContinuesRun(job)) return nullptr;
  if (NextOfRun().has_value()) return "a run takes all that it can";
  for (const auto& [id, other] : groups_) {
    if (id == job.group || other.turn == 0) continue;
    const uint32_t priority = FirstReadyOf(other.jobs)->priority;
    if (priority < job.priority) return "priority holds across groups";
    if (priority > job.priority) continue;
    if (const char* rule = JudgeTurn(job.group, id)) return rule;
  }
  return nullptr;
}

const char* GroupModel::HandOut(const Job& job) {
  const char* const broken = Judge(job);
  if (!ContinuesRun(job)) run_jobs_.clear();
  run_.reset();
  Charge(job.group, now_);
  Group& group = groups_[job.group];
  for (Job& member : group.jobs) {
    if (member.id == job.id) member.state = JobState::kReserved;
  }
  group.served = ++step_;
  group.has_old_rank = false;
  group.turn = 0;
  UpdateTurn(job.group, now_);
  if (options_.group_runs && HasGroup(job)) {
    run_ = job;
    run_jobs_.insert(job.id);
  }
  return broken;
}

}  // namespace holdfast

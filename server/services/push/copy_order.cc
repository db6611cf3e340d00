#include "server/services/push/copy_order.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "base/mutant.h"
#include "queue/group_queries.h"
#include "queue/model/feature_level.h"
#include "queue/model/group_record.h"
#include "queue/model/group_rules.h"
#include "queue/model/job_views.h"

namespace holdfast {
namespace {

constexpr int64_t kGroupHoldStepMillis = 100;
constexpr int64_t kGroupHoldStepsMax = 20;
constexpr int64_t kGroupHoldMillisPerGroup = 2;
constexpr int64_t kGroupHoldMillisMax = 300'000;
// A job that the pusher has reserved but does not hold is on its way in or out for about this long.
constexpr LogDuration kOwnLeaseInTransit = LogDuration::Seconds(5);
// More than a copy's address and path add to its job.
constexpr uint64_t kCopyGrowthBytesMax = 4096;

// For a reserved job that this pusher does not hold. `queues`: how many subscribe.
bool MayOweCopyUnseen(const Job& job, size_t queues) {
  const uint64_t bytes = (job.payload_size_bytes + kCopyGrowthBytesMax) * queues;
  const bool takes_several_entries = queues > 1 && bytes >= HeldJob::kEntryCopyBytesMax;
  return !AsReserved(job).awaits_ack() && (job.note_bytes == 0 || takes_several_entries);
}

}  // namespace

LogDuration GroupHoldFor(const Job& job, const PushMoment& at) {
  const int64_t own =
      kGroupHoldStepMillis * std::min(int64_t{job.releases} + 1, kGroupHoldStepsMax);
  const int64_t shared = kGroupHoldMillisPerGroup * static_cast<int64_t>(at.held_groups);
  return LogDuration::Millis(std::clamp(shared, own, kGroupHoldMillisMax));
}

void CopyOrder::Add(HeldJob* job) {
  if (!job->OwesCopy()) return;
  const Job& row = job->job();
  lines_[row.group].jobs[{ReadyKeyOf(row), row.token}].job = job;
  due_.insert(row.group);
}

void CopyOrder::Remove(const HeldJob& job) {
  const Job& row = job.job();
  const auto found = lines_.find(row.group);
  if (found == lines_.end()) return;
  Line& line = found->second;
  if (line.jobs.erase({ReadyKeyOf(row), row.token}) == 0) return;
  if (job.OwesCopy()) line.left = std::min(line.left, ReadyKeyOf(row));
  due_.insert(row.group);
}

void CopyOrder::Recheck(const HeldJob& job) {
  if (job.turn().is_given && lines_.contains(job.job().group)) due_.insert(job.job().group);
}

CopyOrder::Turns CopyOrder::PassTurns(const Scene& scene) {
  Turns turns;
  for (const GroupId group : std::exchange(due_, {})) {
    Line& line = lines_[group];
    waiting_ -= std::exchange(line.waiting, 0);
    PassTurn(group, scene, &line, &turns);
    waiting_ += line.waiting;
    if (line.jobs.empty()) lines_.erase(group);
  }
  return turns;
}

void CopyOrder::PassTurn(GroupId group, const Scene& scene, Line* line, Turns* turns) const {
  std::erase_if(line->jobs, [](const auto& entry) { return !entry.second.job->OwesCopy(); });
  const SetKey left = std::exchange(line->left, SetKey::Max());
  const GroupRecord* const record =
      scene.queue == nullptr ? nullptr : GroupQueries(*scene.machine).FindHot(group);
  bool goes_back = scene.queue == nullptr || scene.is_paused ||
                   (record != nullptr && record->state.overrides->paused);
  bool is_taken = false;
  bool has_new = false;
  for (const auto& [key, waiter] : line->jobs) {
    is_taken |= waiter.job->turn().is_given;
    has_new |= !waiter.is_checked;
  }
  const Obstacle obstacle = has_new && !goes_back ? FindObstacle(group, scene) : Obstacle();
  Jobs chain;
  for (auto& [key, waiter] : line->jobs) {
    HeldJob& job = *waiter.job;
    if (job.turn().is_given) continue;
    goes_back |= job.stage().is_closed() || left < key.first;
    if (!std::exchange(waiter.is_checked, true) && !goes_back && obstacle.place < key.first) {
      goes_back = true;
      if (obstacle.lasts) job.Defer();
    }
    if (goes_back) {
      job.Close();
      turns->closed.push_back(job.shared_from_this());
    } else if (is_taken) {
      ++line->waiting;
    } else {
      chain.push_back(job.shared_from_this());
    }
  }
  if (!chain.empty()) turns->chains.push_back(std::move(chain));
}

CopyOrder::Obstacle CopyOrder::FindObstacle(GroupId group, const Scene& scene) const {
  if (MutantIs(Mutant::kCopiesPassOtherHolder)) return {};
  constexpr Obstacle kUnknown = {.place = SetKey(), .lasts = true};
  const Machine& machine = *scene.machine;
  const GroupRecord* const record = GroupQueries(machine).FindHot(group);
  if (record == nullptr) return kUnknown;
  const GroupState state = CurrentStateOf(*record, *scene.queue->groups);
  const auto hot_jobs = [&](SetKind kind) {
    SetRef set = machine.StateSet(scene.queue->id, StateOfSet(kind));
    set.kind = kind;
    set.group = group;
    return machine.HotRange(set, SetKey(), SIZE_MAX);
  };
  const std::vector<Job> reserved = hot_jobs(SetKind::kGroupReserved);
  const uint64_t cold = state.jobs_in(JobState::kReserved) - reserved.size();
  if (cold > 0 && !scene.trusts_cold_jobs && cold > parts_.count_cold(machine, group)) {
    return kUnknown;
  }
  Obstacle first;
  const auto note = [&first](SetKey place, bool lasts) {
    if (place < first.place) first = {.place = place, .lasts = lasts};
  };
  if (state.jobs_in(JobState::kReady) > 0) note(state.first, false);
  const size_t queues = scene.route->CountQueues();
  for (const Job& job : reserved) {
    if (parts_.is_held(job) || !MayOweCopyUnseen(job, queues)) continue;
    note(ReadyKeyOf(job),
         job.holder != scene.holder || StartOfLease(job) + kOwnLeaseInTransit < machine.now());
  }
  // A subscriber that is down can leave many retries, and most queues never see a lease expire.
  if (state.retries == 0 || scene.queue->total_timeouts == 0) return first;
  for (const Job& job : hot_jobs(SetKind::kGroupRetries)) {
    if (job.note_bytes == 0) note(ReadyKeyOf(job), true);
  }
  return first;
}

}  // namespace holdfast

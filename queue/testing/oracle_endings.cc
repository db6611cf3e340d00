// The oracle's parents that have ended, their cleanups, and the steps that children pass on.

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

void Oracle::MarkEnd(Job* job, Ending ending) const {
  if (level_ < FeatureLevel(8)) return;
  if (ending == Ending::kDone) job->flow.has_on_abort = 0;
  if (job->flow.has_on_abort != 0) job->flow.awaits_descendants = 1;
  for (const auto& [name, queue] : queues_) {
    if (queue.id != job->queue || queue.options.cancel_mode != CancelMode::kWait) continue;
    if (job->kin.depth != 0 && ending != Ending::kDone) job->flow.awaits_descendants = 1;
  }
  if (job->kin.open_children == 0 && job->kin.has_strays == 0) job->flow.awaits_descendants = 0;
}

const QueueRecord* Oracle::LeaveLane(const Job& entry) {
  LaneState& lane = travel_.lanes.at(entry.queue).state;
  lane = {.waiting_since = now_, .arrived = std::max(lane.arrived, entry.due)};
  travel_.entries.erase(entry.id);
  return SourceOf(entry);
}

void Oracle::ChangeLane(JobId id, std::string_view target) {
  Job entry = travel_.entries.at(id);
  const QueueRecord* const source = LeaveLane(entry);
  if (source == nullptr) entry.key_scope = DedupScope::kWindow;
  AddOutboxEntry(entry, {target, source == nullptr ? ShardEnd(shard_) : source->name});
}

bool Oracle::KickStopping(JobId id) {
  if (!travel_.entries.contains(id)) return false;
  Job& job = travel_.entries.at(id);
  const TravelState::Lane& lane = travel_.lanes.at(job.queue);
  if (lane.target != "!!" || !IsInScope(lane.source, scope_)) return false;
  if (now_ < job.due + LogDuration::Seconds(60)) return false;
  job.flow.awaits_descendants = 0;
  ChangeLane(id, "!");
  return true;
}

void Oracle::ReleaseParent(JobId id) {
  Job parent = travel_.entries.at(id);
  parent.key_scope = DedupScope::kWindow;
  parent.kin.open_children = parent.kin.has_strays = 0;
  parent.flow.has_on_abort = parent.flow.awaits_descendants = 0;
  const QueueRecord* const source = LeaveLane(parent);
  Use(parent.kin.depth == 0 ? "ended root is released" : "ended parent goes on to its own");
  if (parent.kin.depth == 0) return KeepRecord(parent, source);
  TellRelatives(parent, source == nullptr ? ShardEnd(shard_) : source->name);
}

Outcome Oracle::Do(const CancelChildrenCommand& command) {
  std::vector<JobId> all = command.parents;
  for (const auto& wait : command.waits) all.push_back(wait.parent);
  const auto is_valid = [this](const AddressedJob& job) {
    const bool is_cleanup = job.role == JobRole::kPlain && level_ >= FeatureLevel(8);
    return (job.role == JobRole::kCancel || is_cleanup) && CanTravel(job);
  };
  if (all.empty() || std::set<JobId>(all.begin(), all.end()).size() != all.size() ||
      !std::ranges::all_of(command.follow_ups, is_valid)) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  for (const JobId id : all) {
    if (!travel_.entries.contains(id) || travel_.entries.at(id).travel != Travel::kEnding) {
      return Just(OutcomeCode::kRecordChanged);
    }
  }
  for (const auto& wait : command.waits) {
    const Job& parent = travel_.entries.at(wait.parent);
    if (parent.flow.awaits_descendants == 0 || parent.kin.steps < wait.seen_steps ||
        travel_.lanes.at(parent.queue).target != "!") {
      return Just(OutcomeCode::kRecordChanged);
    }
  }
  Outcome outcome;
  const std::string source = travel_.lanes.at(travel_.entries.at(all[0]).queue).source;
  for (const AddressedJob& job : command.follow_ups) {
    if (job.role == JobRole::kPlain) Use("cleanup is added");
    outcome.items.push_back(job.role == JobRole::kPlain ? FollowUp(job, source, {})
                                                        : SendToChildren(job, 0));
  }
  for (const JobId id : command.parents) ReleaseParent(id);
  for (const auto& [id, seen, open] : command.waits) {
    Kinship& kin = travel_.entries.at(id).kin;
    const int64_t left = std::min<int64_t>(open, 1000) + seen - kin.steps;
    kin.open_children = static_cast<uint32_t>(std::max<int64_t>(left, 0));
    kin.has_strays = 0;
    ChangeLane(id, "!!");
    if (left <= 0) ChangeLane(id, "!");
  }
  return outcome;
}

void Oracle::AppendEnd(const Arrival& arrival, Job* parent) {
  if (parent->kin.open_children != 0) --parent->kin.open_children;
  std::string step(arrival.step);
  if (arrival.kept_bytes.has_value()) parent->flow.has_kept_steps = 1;
  if (parent->kin.step_bytes + step.size() > 33'554'432) {
    step.resize(step.size() - arrival.kept_bytes.value_or(0));
  } else if (arrival.kept_bytes.value_or(0) > 0) {
    for (const int shift : {0, 8, 16, 24}) step += static_cast<char>(parent->kicks >> shift);
  }
  AppendStep(parent, step);
}

bool Oracle::ReceiveLateResult(const Arrival& arrival) {
  for (PurgedMember& member : purged_members_) {
    if (level_ < FeatureLevel(8) || member.job.id != arrival.parent) continue;
    if (MayHaveChildren(member.job)) CollectPurged(&member);
  }
  const auto found = travel_.entries.find(arrival.parent);
  if (found == travel_.entries.end() || found->second.flow.awaits_descendants == 0) return false;
  Job& parent = found->second;
  if (parent.travel != Travel::kEnding) return false;
  AppendEnd(arrival, &parent);
  if (parent.kin.open_children == 0 && travel_.lanes.at(parent.queue).target == "!!") {
    Use("last descendant has stopped");
    ChangeLane(parent.id, "!");
  }
  return true;
}

void Oracle::Inherit(const std::vector<StepRow>& rows, Job* child) {
  for (const StepRow& row : rows) {
    Use("child inherits steps");
    AppendStep(child, row.step);
    history_.steps.at({child->id, child->kin.steps - 1U}).time = row.time;
    child->kicks = 1;
    child->flow.has_kept_steps = 1;
  }
}

}  // namespace holdfast

#include "tests/sim/workflows/workflow_backup.h"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"
#include "tests/sim/workflows/step_fold.h"

namespace holdfast::sim {
namespace {

using StoredRows = std::map<std::string, std::string>;

StoredRows ScanAll(const StateSnapshot& rows, Table table, const KeyRange& keys) {
  StoredRows found;
  const auto end = rows.Scan(table, {keys.begin, keys.end, UINT64_MAX, UINT64_MAX},
                             [&found](std::string_view key, std::string_view value) {
                               return found.emplace(key, value).second;
                             });
  CHECK(end.ok() && end->reached_end);
  return found;
}

// Removes the job's steps from `steps`, and returns them. nullopt if one is missing or has changed.
std::optional<StepFold> TakeStoredSteps(ShardId shard, const Job& job, const WorkflowMember& member,
                                        StoredRows* steps) {
  // The job may have restarted since the backup.
  const auto first = steps->find(StepRowKey(shard, job.id, 0));
  const bool is_earlier = member.fold.has_restarted() && first != steps->end() &&
                          KindOfStep(StepOfRow(first->second)) != StepKind::kRestart;
  const std::vector<std::string>& added = is_earlier ? member.steps_before_restart : member.steps;
  StepFold fold;
  for (uint32_t number = 0; number < job.kin.steps; ++number) {
    const auto row = steps->extract(StepRowKey(shard, job.id, number));
    if (row.empty() || StepOfRow(row.mapped()) != added.at(number)) return std::nullopt;
    fold.Add(DecodeStep(added[number]).value());
  }
  return fold;
}

}  // namespace

size_t JudgeWorkflowBackup(const StateSnapshot& rows, uint32_t shards, const WorkflowJudge& judge,
                           const PatientClient& client) {
  size_t left = 0;
  std::map<std::string, JobId> awaited;  // by ChildKey
  std::set<std::string> present;         // as a child, or on its way there or back
  for (uint32_t i = 0; i < shards; ++i) {
    const ShardId shard(i);
    left += ScanAll(rows, Table::kMeta, MetaRange(shard, MetaKind::kDedupByKey)).size();
    StoredRows steps = ScanAll(rows, Table::kMeta, MetaRange(shard, MetaKind::kStep));
    client.stats().stored_steps += steps.size();
    for (const auto& [key, value] : ScanAll(rows, Table::kJob, ShardRange(shard))) {
      const Job job = DecodeJobRow(ParseJobRowKey(shard, key).value(), value).value();
      const WorkflowJudge::Member& member = judge.members().at(job.id);
      const std::optional<StepFold> fold = TakeStoredSteps(shard, job, member, &steps);
      if (!fold.has_value()) client.Expect(false, "a job's steps are stored", member.Name());
      if (!fold.has_value() || IsFinished(job)) continue;
      if (!judge.IsStranded(member)) {
        ++left;
      } else if (HoldsKey(job)) {
        --left;  // its key was counted above
      }
      if (member.routine != nullptr) present.insert(ChildKey(member.parent, member.routine->step));
      // The end of a purged parent's child is dropped.
      if (IsHidden(job) || member.is_purged) continue;
      for (const std::string& step : fold->open()) awaited[ChildKey(job.id, step)] = job.id;
    }
    client.Expect(steps.empty(), "no step is left behind",
                  absl::StrCat(steps.size(), " rows in shard ", i));
  }
  for (const auto& [key, parent] : awaited) {
    client.Expect(present.contains(key) || judge.is_recovered(), "a backup has each open call",
                  judge.members().at(parent).Name());
  }
  ++client.stats().backups;
  return left;
}

}  // namespace holdfast::sim

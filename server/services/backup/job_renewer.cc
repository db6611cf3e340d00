#include "server/services/backup/job_renewer.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "queue/model/group_rules.h"
#include "queue/model/job_views.h"
#include "queue/model/state_hash.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/services/backup/shard_audit.h"

namespace holdfast {
namespace {

// See QueueRecord::urgent.
constexpr uint32_t kUrgentPriorityEnd = 1024;

// `after` is in the same state as `before`, or has gone from reserved to ready.
void Recount(const Job& before, const Job& after, QueueRecord* queue) {
  --queue->counts[static_cast<int>(before.state)];
  ++queue->counts[static_cast<int>(after.state)];
  queue->hash_by_state[static_cast<int>(before.state)] -= HashOf(before);
  queue->hash_by_state[static_cast<int>(after.state)] += HashOf(after);
  if (after.state == JobState::kReserved) queue->deadline = std::min(queue->deadline, after.due);
  if (before.state == after.state) return;
  if (after.priority < kUrgentPriorityEnd) ++queue->urgent;
  if (after.expires != LogTime::Never()) ++queue->ttl_count;
  queue->deadline = std::min(queue->deadline, after.expires);
}

// Only a machine can give a cancelled job its record, end its batch and free its group.
Job WithExpiredLease(Job job, LogTime now) {
  job.started = StartOfLease(job);
  job.due = std::min(job.due, now);
  return job;
}

}  // namespace

QueueRecord* JobRenewer::FindOwner(const Job& job) {
  const auto found = queues_.find(job.queue);
  if (found == queues_.end()) return nullptr;
  return found->second.epochs[static_cast<int>(job.state)] == job.epoch ? &found->second : nullptr;
}

Job JobRenewer::SetToken(const Job& job, LeaseToken token) {
  if (!HasLeaseToken(job)) return job;
  Job changed = job;
  changed.token = token;
  if (QueueRecord* const queue = FindOwner(job)) Recount(job, changed, queue);
  return changed;
}

absl::StatusOr<Job> JobRenewer::EndLease(const Job& job, LogTime now) {
  QueueRecord* const queue = FindOwner(job);
  // A purged job stays in its set until it is collected, but it loses its holder, too.
  Job ended = job;
  AsReserved(ended).SetHolder(Holder());
  if (queue != nullptr) {
    ended = job.is_cancelled ? WithExpiredLease(ended, now) : WithoutLease(job, *queue);
    Recount(job, ended, queue);
    if (job.state != ended.state && !queue->groups.empty()) {
      RETURN_IF_ERROR(ReturnToGroup(job, ended, now, queue));
    }
  }
  MoveInIndex(job, ended);
  if (HoldsKey(job) && !HoldsKey(ended)) {
    const SetRef keys = {SetKind::kDedup, job.queue, 0, Holder()};
    ended_keys_[IndexKey(shard_, keys, KeyPlaceOf(job.id))] = job.queue;
  }
  return ended;
}

absl::Status JobRenewer::EndKey(QueueId queue, std::string_view index_row) {
  ASSIGN_OR_RETURN(const DedupRecord record, DecodeDedupIndexRow(queue, {}, index_row));
  changes_.Delete(Table::kMeta, DedupRowKey(shard_, queue, record.key));
  --queues_[queue].dedup_count;
  return absl::OkStatus();
}

StateBatch JobRenewer::TakeChanges() {
  for (const auto& [id, queue] : queues_) {
    changes_.Put(Table::kMeta, QueueRowKey(shard_, id), EncodeQueueRow(queue));
  }
  return std::exchange(changes_, StateBatch());
}

void JobRenewer::MoveInIndex(const Job& before, const Job& after) {
  for (const IndexPlace& place : IndexPlacesOf(before.id, PlacesOf(before))) {
    changes_.Delete(Table::kIndex, IndexKey(shard_, place.set, place.key));
  }
  for (const IndexPlace& place : IndexPlacesOf(after.id, PlacesOf(after))) {
    changes_.Put(Table::kIndex, IndexKey(shard_, place.set, place.key), "");
  }
}

absl::Status JobRenewer::AddGroup(std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const GroupId id, ParseGroupRowKey(shard_, key));
  ASSIGN_OR_RETURN(GroupRecord group, DecodeGroupRow(id, value));
  if (group.state.jobs_in(JobState::kReserved) > 0) leased_groups_.emplace(id, std::move(group));
  return absl::OkStatus();
}

// Does to the stored rows what JobGroups does in a machine.
absl::Status JobRenewer::ReturnToGroup(const Job& before, const Job& after, LogTime now,
                                       QueueRecord* queue) {
  GroupTotals& totals = queue->groups.Mutable();
  if (!HasGroup(after)) {
    const bool is_only = queue->counts[static_cast<int>(JobState::kReady)] == totals.ready + 1;
    if (is_only) totals.plain_turn = ++totals.last_turn;
    return absl::OkStatus();
  }
  const auto found = leased_groups_.find(after.group);
  if (found == leased_groups_.end()) {
    return absl::DataLossError(absl::StrCat("job ", after.id.value(), " is missing its group"));
  }
  GroupRecord& group = found->second;
  for (const IndexPlace& place : IndexPlacesOf(group.id, group.queue, group.places)) {
    changes_.Delete(Table::kIndex, IndexKey(shard_, place.set, place.key));
  }
  totals.hash -= HashOf(group);
  BeginGroupChange(&totals, &group);
  RemoveFromGroup(before, &group.state);
  AddToGroup(after, queue->options, &group.state);
  CountReadyJob(group.state, 1, &totals);
  PlaceGroup(now, queue, &group);  // it stays, because it has a job
  totals.hash += HashOf(group);
  queue->deadline = std::min(queue->deadline, group.places.wake);
  for (const IndexPlace& place : IndexPlacesOf(group.id, group.queue, group.places)) {
    changes_.Put(Table::kIndex, IndexKey(shard_, place.set, place.key), EncodeGroupIdRow(group.id));
  }
  std::string row;
  AppendGroupRow(&row, group);
  changes_.Put(Table::kMeta, GroupRowKey(shard_, group.id), row);
  return absl::OkStatus();
}

}  // namespace holdfast

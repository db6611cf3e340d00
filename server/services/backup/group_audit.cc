#include "server/services/backup/group_audit.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "queue/model/group_rules.h"
#include "queue/model/state_hash.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/row_keys.h"

namespace holdfast {
namespace {

uint64_t GroupIdRowMark(std::string_view key, std::string_view value) {
  return RecordHash(0).Add(key).Add(value).Finish();
}

// Stands for one member of one of a group's sets.
uint64_t GroupMemberMark(QueueId queue, GroupId group, SetKind set) {
  return RecordHash(0)
      .Add(queue.value(), group.value())
      .Add(static_cast<uint64_t>(set), 0)
      .Finish();
}

// The totals that follow from the groups' rows.
auto SummedGroupTotals(const GroupTotals& totals) {
  return std::make_tuple(totals.groups, totals.hash, totals.unreviewed, totals.turns, totals.wakes,
                         totals.ready, totals.offered, totals.waiting, totals.overridden);
}

}  // namespace

void GroupAudit::AddGroup(const GroupRecord& group, const QueueRecord* queue) {
  const std::string id_row = EncodeGroupIdRow(group.id);
  id_row_balance_ += GroupIdRowMark(GroupNameKey(shard_, group.queue, group.name), id_row);
  for (const IndexPlace& place : IndexPlacesOf(group.id, group.queue, group.places)) {
    id_row_balance_ += GroupIdRowMark(IndexKey(shard_, place.set, place.key), id_row);
  }
  if (queue == nullptr) return;

  // The row may still count jobs and a turn that a purge has taken out of the totals.
  GroupTotals totals = *queue->groups;
  GroupRecord current = group;
  BeginGroupChange(&totals, &current);
  GroupTotals& sums = sums_[queue->id];
  ++sums.groups;
  sums.hash += HashOf(group);
  sums.unreviewed += group.places.review != totals.review ? 1 : 0;
  sums.turns += current.places.has_turn() ? 1 : 0;
  sums.wakes += current.places.wake != LogTime::Never() ? 1 : 0;
  sums.ready += current.state.jobs_in(JobState::kReady);
  sums.offered += current.offered;
  CountOverrides(current.state, 1, &sums.overridden);
  if (current.wait != GroupWait::kNone) ++sums.waiting[static_cast<size_t>(current.wait)];
  for (int index = 0; index < kJobStates; ++index) {
    const auto state = static_cast<JobState>(index);
    job_balance_ +=
        current.state.jobs_in(state) * GroupMemberMark(queue->id, group.id, GroupSetKindOf(state));
  }
  job_balance_ +=
      current.state.retries * GroupMemberMark(queue->id, group.id, SetKind::kGroupRetries);
}

void GroupAudit::AddIdRow(std::string_view key, std::string_view value) {
  id_row_balance_ -= GroupIdRowMark(key, value);
}

void GroupAudit::AddJob(const Job& job) {
  job_balance_ -= GroupMemberMark(job.queue, job.group, GroupSetKindOf(job.state));
  if (WaitsForRetry(job)) {
    job_balance_ -= GroupMemberMark(job.queue, job.group, SetKind::kGroupRetries);
  }
}

absl::Status GroupAudit::CheckQueue(const QueueRecord& queue) const {
  const auto found = sums_.find(queue.id);
  const GroupTotals sums = found == sums_.end() ? GroupTotals() : found->second;
  if (SummedGroupTotals(sums) == SummedGroupTotals(*queue.groups)) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("the groups of queue '", queue.name, "' do not match its record"));
}

absl::Status GroupAudit::CheckBalances() const {
  if (job_balance_ != 0) return absl::DataLossError("the groups do not match their jobs");
  if (id_row_balance_ == 0) return absl::OkStatus();
  return absl::DataLossError("the names or the index do not match the groups");
}

}  // namespace holdfast

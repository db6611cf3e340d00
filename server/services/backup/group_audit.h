// The part of a ShardAudit that checks groups: each queue has exactly the groups that its totals
// stand for, and each group has the jobs that it counts, its name and its places in the index.
//
// Bounds: the totals of each queue are in memory, its groups are not.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_GROUP_AUDIT_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_GROUP_AUDIT_H_

#include <cstdint>
#include <map>
#include <string_view>

#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/records.h"

namespace holdfast {

class GroupAudit {
 public:
  explicit GroupAudit(ShardId shard) : shard_(shard) {}

  // The queue is nullptr if it was deleted, and the group waits to be collected.
  void AddGroup(const GroupRecord& group, const QueueRecord* queue);
  // A row that holds a group's id: its name row, or one of its places in the index.
  void AddIdRow(std::string_view key, std::string_view value);
  // REQUIRES: it has a group, and no purge has ended it.
  void AddJob(const Job& job);

  // After the last row. Both return DATA_LOSS if the rows do not fit together.
  absl::Status CheckQueue(const QueueRecord& queue) const;
  absl::Status CheckBalances() const;

 private:
  const ShardId shard_;
  std::map<QueueId, GroupTotals> sums_;
  // A group adds the hash of each row and job that it needs, which subtracts it. Both end at 0.
  uint64_t id_row_balance_ = 0;
  uint64_t job_balance_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_GROUP_AUDIT_H_

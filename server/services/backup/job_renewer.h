// Ends the leases of a shard's stored jobs and changes their tokens, without a machine. It keeps
// the rows of queues, groups, dedup keys and the index in step. The caller stores the jobs
// themselves.
//
// Errors of all methods: DATA_LOSS for a malformed or missing row.
// Bounds: the shard's queues, its reserved jobs' index rows and their groups are in memory.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_JOB_RENEWER_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_JOB_RENEWER_H_

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "storage/state_batch.h"

namespace holdfast {

class JobRenewer {
 public:
  explicit JobRenewer(ShardId shard) : shard_(shard) {}

  // The caller adds all of the shard's queues before the first job.
  std::map<QueueId, QueueRecord>& queues() { return queues_; }
  // Takes a group's stored row. A repeat is ignored.
  absl::Status AddGroup(std::string_view key, std::string_view value);

  // Returns the job with this token, unless it is of a kind that has none.
  Job SetToken(const Job& job, LeaseToken token);
  // Returns the job as state_restorer.h describes. REQUIRES: it is reserved; its group was added.
  absl::StatusOr<Job> EndLease(const Job& job, LogTime now);

  // The keys of the index rows of dedup keys that ended with a lease. Pass each row to EndKey.
  const std::map<std::string, QueueId, std::less<>>& ended_keys() const { return ended_keys_; }
  // The caller drops the index row itself.
  absl::Status EndKey(QueueId queue, std::string_view index_row);

  // The changed rows so far, and those of all queues.
  StateBatch TakeChanges();

 private:
  // nullptr for a purged job.
  QueueRecord* FindOwner(const Job& job);
  void MoveInIndex(const Job& before, const Job& after);
  // For a job that has gone from reserved to ready. REQUIRES: `queue` has groups, and counts it so.
  absl::Status ReturnToGroup(const Job& before, const Job& after, LogTime now, QueueRecord* queue);

  ShardId shard_;
  StateBatch changes_;
  std::map<QueueId, QueueRecord> queues_;
  std::map<GroupId, GroupRecord> leased_groups_;  // those with reserved jobs
  std::map<std::string, QueueId, std::less<>> ended_keys_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_JOB_RENEWER_H_

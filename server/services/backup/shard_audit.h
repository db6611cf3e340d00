// Decodes the rows of one shard and checks that they fit together: each queue has exactly the jobs
// that its counts and hashes stand for, and each job has its payload, its note, its steps and its
// places in the index. Outbox entries are in lanes and finished jobs in histories, and nowhere
// else. Each history has its queue, and each batch has the jobs that it counts. Checksums only
// prove that a backup is what the node sent. This checks what the node sent.
//
// Bounds: the shard's queues and three counts for each batch are in memory, its jobs and groups are
// not. Thread-safety: thread-compatible. Ownership: the visitor outlives it.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_AUDIT_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_AUDIT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "base/types.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/tables/outbox.h"
#include "server/services/backup/backup_visitor.h"
#include "server/services/backup/group_audit.h"
#include "server/services/backup/step_audit.h"
#include "storage/state_batch.h"

namespace holdfast {

// The job as it is when its lease has ended without a failure.
// REQUIRES: it is reserved in `queue`, and not cancelled.
Job WithoutLease(Job job, const QueueRecord& queue);

class ShardAudit {
 public:
  ShardAudit(ShardId shard, BackupVisitor* visitor)
      : shard_(shard), visitor_(visitor), groups_(shard) {}

  // Passes the next row to the visitor. Errors: DATA_LOSS if it is malformed; those of the visitor.
  // REQUIRES: the key begins with the shard.
  absl::Status Add(Table table, std::string_view key, std::string_view value);
  // After the last row: sets the digest, and the counts, which leave out the outbox and the
  // histories. DATA_LOSS if the rows do not fit together.
  absl::Status Finish(backup::v1::ShardSummary* summary) const;

 private:
  struct AuditedQueue {
    QueueRecord record;
    std::optional<LaneKind> lane;
    bool is_hidden = false;            // a lane or a history
    uint64_t counts[kJobStates] = {};  // of the jobs seen so far
    uint64_t hashes[kJobStates] = {};
    uint64_t waiting_letters = 0;
    uint64_t oversized_bytes = 0;
    uint64_t suspended = 0;
    uint64_t timed = 0;
    uint64_t set_aside = 0;
    uint64_t pending = 0;
  };
  // A batch's jobs, by BatchTie. It does not count those that only name it.
  struct TiedJobs {
    uint64_t pending = 0;
    uint64_t failed = 0;
    uint64_t stopping = 0;
    bool operator==(const TiedJobs&) const = default;
  };

  absl::Status AddQueue(std::string_view key, std::string_view value);
  absl::Status AddGroup(std::string_view key, std::string_view value);
  // The outbox's row, a channel or a batch.
  absl::Status AddTravelRow(std::string_view key, std::string_view value);
  void AddIndexRow(SetKind kind, std::string_view key, std::string_view value);
  absl::Status AddJob(std::string_view key, std::string_view value);
  void CountTie(const Job& job);
  absl::Status CheckHistoriesHaveQueues() const;

  const ShardId shard_;
  BackupVisitor* const visitor_;
  std::map<QueueId, AuditedQueue> queues_;
  GroupAudit groups_;
  StepAudit steps_;
  std::map<BatchId, TiedJobs> unseen_members_;
  // A job adds the hash of each row that it needs, and the row subtracts it. All end at 0.
  uint64_t payload_balance_ = 0;
  uint64_t note_balance_ = 0;
  uint64_t index_balance_ = 0;
  uint64_t digest_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_SHARD_AUDIT_H_

// Receives the rows of a backup, shard by shard, in the order of tables and keys. So a shard's
// queues come before its batches and groups, those before its jobs, and its jobs before their
// payloads.
//
// A row has passed its checksums when it arrives, but a later part of the backup may be damaged. An
// error from a method ends the reading. This base class ignores everything.
//
// Thread-safety: called by one thread. Ownership: arguments are valid during the call only.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_VISITOR_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_VISITOR_H_

#include <string_view>

#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "server/engine/shard/snapshot/chunk_codec.h"
#include "storage/state_batch.h"

namespace holdfast {

class BackupVisitor {
 public:
  virtual ~BackupVisitor() = default;

  virtual absl::Status BeginShard(const ShardSnapshotDescriptor&) { return absl::OkStatus(); }
  // Also for the outbox's lanes (queue/tables/outbox.h), whose jobs are outbox entries, and for
  // histories (queue/model/history.h), whose jobs are finished.
  virtual absl::Status OnQueue(const QueueRecord&) { return absl::OkStatus(); }
  // These four rows also go to OnOtherRow.
  virtual absl::Status OnSchedule(const ScheduleKey&) { return absl::OkStatus(); }
  virtual absl::Status OnChannel(const ChannelRow&) { return absl::OkStatus(); }
  virtual absl::Status OnBatch(BatchId, const BatchRow&) { return absl::OkStatus(); }
  virtual absl::Status OnGroup(const GroupRecord&) { return absl::OkStatus(); }
  // The queue is nullptr for a purged job that waits to be collected.
  virtual absl::Status OnJob(const Job&, const QueueRecord*) { return absl::OkStatus(); }
  virtual absl::Status OnPayload(JobId, std::string_view) { return absl::OkStatus(); }
  // Every other row, including notes, steps and kinds that this folder does not know.
  virtual absl::Status OnOtherRow(Table, std::string_view /*key*/, std::string_view /*value*/) {
    return absl::OkStatus();
  }
  virtual absl::Status EndShard() { return absl::OkStatus(); }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_VISITOR_H_

// Finds the jobs of a backup that are on their way to a queue.
//
// An outbox entry stays in its source until its arrival is acknowledged there. If the target
// shard's channel lists it as arrived, the job is already in its queue, and the outbox entry does
// not count. Children count, but the results, cancels and ended parents of workflows do not.
//
// Bounds: a few words for each outbox entry, and for each item of a channel's last transfer.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_OUTBOX_CENSUS_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_OUTBOX_CENSUS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/job_views.h"
#include "queue/model/records.h"
#include "server/services/backup/backup_visitor.h"

namespace holdfast {

class OutboxCensus : public BackupVisitor {
 public:
  absl::Status OnChannel(const ChannelRow& channel) final;
  absl::Status OnJob(const Job& job, const QueueRecord* queue) final;

  // --- After the last shard.
  bool HasArrived(const Job& entry) const {
    return arrived_.contains({entry.id, AsOutboxEntry(entry).departure()});
  }
  // The number of jobs on their way, for each target queue that has any.
  std::map<std::string, uint64_t> ByTarget() const;
  uint64_t Total() const;

 private:
  using OutboxEntry = std::pair<JobId, LogTime>;  // as in OutboxEntryRef. An id includes its shard

  std::map<std::string, std::vector<OutboxEntry>> outbox_entries_;  // by target
  std::set<OutboxEntry> arrived_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_OUTBOX_CENSUS_H_

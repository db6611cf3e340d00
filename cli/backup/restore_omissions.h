// The schedules and dedup keys that a restore of single queues leaves out.
//
// Bounds: the names of the chosen queues' schedules, which the shards' own limits bound.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_BACKUP_RESTORE_OMISSIONS_H_
#define HOLDFAST_CLI_BACKUP_RESTORE_OMISSIONS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/client.h"
#include "queue/model/records.h"

namespace holdfast {

class RestoreOmissions {
 public:
  void NoteSchedule(const ScheduleKey& key) { queues_[key.queue].schedules.insert(key.name); }
  // The running cluster no longer has this queue, or has a new one of its name.
  void NoteLostQueue(const QueueRecord& queue) { queues_[queue.name].keys = queue.dedup_count; }
  // One of its keys belongs to a job that is back.
  void NoteKeptKey(const std::string& queue) { ++queues_[queue].kept_keys; }
  void NoteJobWithoutItsKey(const std::string& queue) { ++queues_[queue].jobs; }

  // One sentence for each queue and kind. Skips the schedules that the cluster is seen to have.
  std::vector<std::string> Describe(Client* client) const;

 private:
  struct OfQueue {
    std::set<std::string> schedules;
    uint64_t keys = 0;
    uint64_t kept_keys = 0;
    uint64_t jobs = 0;
  };

  std::map<std::string, OfQueue> queues_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_RESTORE_OMISSIONS_H_

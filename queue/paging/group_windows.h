// Which groups are in memory. The part of Windows that loads and evicts them.
//
// A group stays while it has a job in memory, a change that is not durable, or a place within the
// window of one of its queue's sets. It counts as one of the queue's hot rows.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_PAGING_GROUP_WINDOWS_H_
#define HOLDFAST_QUEUE_PAGING_GROUP_WINDOWS_H_

#include <cstddef>
#include <vector>

#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/paging/cold_rows.h"
#include "queue/paging/hot_queues.h"
#include "queue/tables/group_table.h"
#include "queue/tables/queue_state.h"
#include "queue/tables/tables.h"

namespace holdfast {

class GroupWindows {
 public:
  GroupWindows(Tables* tables, HotQueues* hot_queues) : tables_(tables), hot_queues_(hot_queues) {}

  // The groups, and the answers about names. Before the jobs.
  void Load(Loaded* loaded);
  // A live job that has a group has come into memory, or is about to leave it.
  void JobLoaded(const Job& job);
  void JobEvicted(const Job& job);

  // These groups' latest changes are durable. Adds the queues of those that stay.
  void Flushed(const std::vector<GroupId>& groups, std::vector<QueueId>* kept);
  // Evicts the groups that were loaded since the last call and are no longer used.
  void EvictLoaded();
  size_t loaded() const { return loaded_.size(); }
  // Evicts what is outside the windows of a queue's groups.
  void EvictBeyondWindows(const QueueGroups& groups);

 private:
  void LoadGroup(GroupRecord record);
  bool TryEvict(GroupNode* node);

  Tables* const tables_;
  HotQueues* const hot_queues_;
  std::vector<GroupId> loaded_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_PAGING_GROUP_WINDOWS_H_

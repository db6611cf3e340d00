// Pages of one queue's jobs and groups. What is not in memory is read from the state store off the
// loop, and merged with what is in memory, which is newer. Nothing is loaded into the machine.
//
// Thread-safety: loop-bound with its shard; every `done` runs on the loop.
// Ownership: what Parts points to outlives it, and it outlives the tasks that it has posted.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_SHARD_LISTS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_SHARD_LISTS_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/paging/cold_rows.h"
#include "server/engine/engine.h"
#include "server/engine/shard/applier.h"
#include "server/engine/shard/overlay/dirty_overlay.h"
#include "server/engine/shard/overlay/group_reader.h"

namespace holdfast {

class ShardLists {
 public:
  struct Parts {
    ShardId shard;
    Executor* executor = nullptr;
    Executor* reader = nullptr;  // where blocking reads run
    const Machine* machine = nullptr;
    const DirtyOverlay* overlay = nullptr;
    Applier* applier = nullptr;
  };

  // The jobs of one of a queue's sets, or of one of a group's.
  struct JobPage {
    std::string queue;
    SetKind kind = SetKind::kReady;
    GroupId group = {};
    SetKey after = {};  // exclusive; the default: from the first
    SetOrder order = SetOrder::kAscending;
    size_t limit = 1;
    size_t rows = 0;        // to read at once, if that is more than the limit needs
    bool finished = false;  // the set is that of the queue's history
  };
  struct GroupPage {
    std::string queue;
    GroupNameScan scan;
  };
  // `more`: the page ends at the result's last_group, and may be empty.
  using GroupsDone = absl::AnyInvocable<void(QueryResult, std::vector<GroupRecord>) &&>;

  explicit ShardLists(const Parts& parts) : parts_(parts) {}

  // Sets the status, the code, `more`, and `jobs` without payloads, failure records and notes. A
  // list of finished jobs has kQueueNotFound if there is no history.
  void FindJobs(JobPage page, QueryDone done);
  // Sets the status, the code, `more` and `last_group`.
  void FindGroups(GroupPage page, GroupsDone done);

  // A job with the names of its queue, group and batch. `loaded` has the groups that are cold.
  // A finished job gets only the name of the queue that it has left.
  JobView ViewOf(const Job& job, const std::vector<GroupRecord>& loaded = {}) const;

 private:
  // Calls `read(snapshot)` off the loop, then `then(its result, is_current)` on the loop.
  template <class Read, class Then>
  void ReadStored(Read read, Then then);

  // The parts of the index that have the page's jobs. Empty: there is no such queue.
  std::vector<Needs::Scan> ScansOf(const JobPage& page) const;
  void MergeJobs(JobPage page, const std::vector<Needs::Scan>& scans, Loaded stored,
                 QueryDone done);
  void MergeGroups(const GroupPage& page, StoredGroups stored, GroupsDone done);

  const Parts parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_SHARD_LISTS_H_

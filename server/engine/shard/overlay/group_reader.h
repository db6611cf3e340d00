// Reads the stored rows of groups, off the shard's loop. cold_reader.h says how a read and a flush
// may cross, and which errors there are.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_GROUP_READER_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_GROUP_READER_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/paging/cold_rows.h"
#include "storage/state_store.h"

namespace holdfast {

// Adds to `loaded` the answers about `names`, and the records of those groups, of `members` and of
// the groups of its jobs. Only the group of a job may be missing: the job may have been purged.
absl::Status FetchGroups(const StateSnapshot& snapshot, ShardId shard,
                         std::vector<Needs::GroupName> names, std::vector<GroupId> members,
                         Loaded* loaded);

struct GroupNameScan {
  QueueId queue = {};
  std::string prefix = {};
  std::string from = {};  // inclusive
  size_t limit = 0;
};
struct StoredGroups {
  std::vector<GroupRecord> groups = {};  // by name
  bool exhausted = false;                // there are none beyond them
  std::string last = {};                 // where the scan stopped, perhaps at a deleted group
};
absl::StatusOr<StoredGroups> ScanGroupsByName(const StateSnapshot& snapshot, ShardId shard,
                                              const GroupNameScan& scan);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_GROUP_READER_H_

// The groups that changed within one generation, each once.
//
// Invariant: a group or a name without a durable row at the start is not here once it is gone.
// Thread-safety: thread-compatible; a const object may be read by any number of threads.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_DIRTY_GROUPS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_DIRTY_GROUPS_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/btree_map.h"
#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"

namespace holdfast {

struct DirtyGroup {
  QueueId queue;
  std::optional<GroupPlaces> start;  // its places in the durable rows; nullopt: it has no row
  GroupPlaces places;
  std::string row;  // encoded; empty: it is gone
};

struct DirtyGroupName {
  bool at_start = false;  // there is a durable row
  GroupId group;          // 0: no group has the name now
};

class DirtyGroups {
 public:
  // B-trees, for the reason given at Generation::Rows.
  using ById = absl::btree_map<GroupId, DirtyGroup>;
  using ByName = absl::btree_map<std::pair<QueueId, std::string>, DirtyGroupName>;

  // As in ChangeSink.
  void GroupChanged(const GroupRecord& group, const GroupPlaces* before, bool exists);

  const ById& by_id() const { return by_id_; }
  // Only the names of groups that began or ended.
  const ByName& by_name() const { return by_name_; }
  const DirtyGroupName* FindName(QueueId queue, std::string_view name) const;
  size_t bytes() const;

 private:
  void NameChanged(const GroupRecord& group, bool exists);

  ById by_id_;
  ByName by_name_;
  size_t text_bytes_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_DIRTY_GROUPS_H_

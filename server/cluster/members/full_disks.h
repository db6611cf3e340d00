// Which members have a nearly full disk, and whether the others still leave room for new jobs.
//
// Every replica stores every job of its shard, so it does not matter which node receives a job or
// leads. A shard accepts jobs while a quorum has room. Without one, new jobs would use up the
// reserve of a node that each commit needs, and then not even a delete could commit.
//
// Bounds: one row for each member. Thread-safety: thread-safe. Times are monotonic.

#ifndef HOLDFAST_SERVER_CLUSTER_MEMBERS_FULL_DISKS_H_
#define HOLDFAST_SERVER_CLUSTER_MEMBERS_FULL_DISKS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"

namespace holdfast {

class FullDisks {
 public:
  enum class Room : uint8_t { kEnough, kNone };
  // The room of a member counts for this long after its last report, so a restart refuses no job.
  static constexpr int64_t kRoomCountsMicros = 30'000'000;

  // Records a report of a member, which may be this node.
  void Observe(NodeId node, Room room, int64_t now_micros);
  // Forgets the nodes that are not in `members`.
  void Retain(const MembersView& members);

  // According to the node's last report, however old. False if there is none.
  bool IsFull(NodeId node) const;
  // Why the cluster must refuse new jobs, such as "the disks of nodes 1, 2 are nearly full". Empty
  // if no voter is full, or if more than half of the voters have recently reported room.
  std::string Shortage(const MembersView& members, int64_t now_micros) const;
  // The same for one shard with these voters.
  std::string Shortage(const std::vector<NodeId>& voters, int64_t now_micros) const;

 private:
  struct LastReport {
    Room room = Room::kEnough;
    int64_t at_micros = 0;
  };

  mutable absl::Mutex mutex_;
  std::map<NodeId, LastReport> reports_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MEMBERS_FULL_DISKS_H_

#include "server/cluster/data_dir/disk_reserve.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

constexpr uint64_t kMiB = 1 << 20;
// The log allocates a whole segment at once.
constexpr uint64_t kRoomForSegmentBytes = 64 * kMiB;

std::string Text(uint64_t free_bytes, uint64_t reserve) {
  return absl::StrCat(free_bytes / kMiB, " MiB of its disk are free, and it reserves ",
                      reserve / kMiB, " MiB (--min-free-bytes)");
}

bool MostOfShardHaveRoom(const v1::ShardStatus& shard, const v1::ClusterView& view) {
  const auto with_room = absl::c_count_if(view.members(), [&](const v1::Member& member) {
    return absl::c_linear_search(shard.nodes(), member.node_id()) && member.has_status() &&
           !IsDiskFull(member.status());
  });
  return 2 * with_room > shard.nodes_size();
}

// Whether each shard of the node has a majority of voters with room.
bool QuorumHasRoom(uint64_t node, const v1::ClusterView& view) {
  if (view.shards_size() > 0 && view.shards(0).nodes_size() > 0) {
    return absl::c_all_of(view.shards(), [&](const v1::ShardStatus& shard) {
      return !absl::c_linear_search(shard.nodes(), node) || MostOfShardHaveRoom(shard, view);
    });
  }
  int voters = 0;
  int with_room = 0;
  for (const v1::Member& member : view.members()) {
    if (member.state() != v1::MEMBER_STATE_VOTER || member.disk_id() == 0) continue;
    ++voters;
    if (member.has_status() && !IsDiskFull(member.status())) ++with_room;
  }
  return 2 * with_room > voters;
}

}  // namespace

uint64_t DiskReserve::BytesFor(uint64_t wanted, uint64_t disk_bytes) {
  return wanted != 0 ? wanted : std::clamp(disk_bytes / 20, 128 * kMiB, 1024 * kMiB);
}

DiskReserve::Verdict DiskReserve::Judge(const DiskSpace& space) {
  reserve_ = BytesFor(wanted_, space.total_bytes);
  // What a flush frees is soon used again: without margins, producers would be let in and refused
  // in turns, and leaders would move back and forth.
  uint64_t exhausted_below = std::min(reserve_ / 2, kRoomForSegmentBytes);
  if (verdict_ == Verdict::kExhausted) exhausted_below += exhausted_below / 2;
  if (space.free_bytes < exhausted_below) {
    verdict_ = Verdict::kExhausted;
  } else if (space.free_bytes < full_below_bytes()) {
    verdict_ = Verdict::kNearlyFull;
  } else {
    verdict_ = space.free_bytes < kWarnAt * reserve_ ? Verdict::kScarce : Verdict::kEnough;
  }
  text_ = Text(space.free_bytes, reserve_);
  return verdict_;
}

bool IsDiskFull(const v1::NodeStatus& status) {
  return status.disk_free_bytes() < status.disk_reserve_bytes();
}

bool IsDiskScarce(const v1::NodeStatus& status) {
  return status.disk_free_bytes() / DiskReserve::kWarnAt < status.disk_reserve_bytes();
}

std::string DiskWarning(const v1::Member& member, const v1::ClusterView& view) {
  const v1::NodeStatus& status = member.status();
  if (!IsDiskScarce(status)) return "";
  const char* what = " will soon refuse new jobs: ";
  if (IsDiskFull(status)) {
    what = QuorumHasRoom(member.node_id(), view)
               ? " has a nearly full disk, and leaves its shards to the others: "
               : " refuses new jobs: ";
  } else if (view.members_size() > 2) {
    what = " is running out of disk space: ";
  }
  return absl::StrCat("node ", member.node_id(), what,
                      Text(status.disk_free_bytes(), status.disk_reserve_bytes()));
}

}  // namespace holdfast

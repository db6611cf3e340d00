// The outbox: jobs on their way from this shard's queues to any queue, exactly once.
//
// A job that has left is an *outbox entry*. It keeps its id, payload and failure records, and waits
// in a *lane*: a hidden queue for one pair of target and source. There it counts as buried at its
// *departure*, a time that rises with each outbox entry. So outbox entries are stored, paged and
// listed as other jobs are. Commands cannot name a lane or an outbox entry.
//
//   source shard                                        target shard
//   entries ── Deliver(transfer n, entries) ──────────▶ enqueues them, and keeps the outcome of n
//   entries go ◀── Acknowledge(n, what has arrived) ◀── the same answer to every repeat of n
//
// Each pair of shards has one transfer under way. A repeat may carry other outbox entries, because
// a new leader chooses again. It still gets the first answer, so only the outbox entries that
// arrived go.
//
// An outbox entry may require its target (Job::needs_target). If that is missing, the outbox entry
// turns back and arrives in its source as it would have in the target. If the source has been
// deleted too, the outbox entry ends, as the other jobs of that queue have.
//
// Workflows (workflow.h) have lanes of their own, so they never wait behind a full queue. Their
// ends include names that no queue can have:
//
//   target       source                   outbox entries
//   "*QUEUE"     "#SHARD", this one       children for that queue, and their cancels
//   "#SHARD"     the child's queue        results for the parents in that shard
//   "!"          the parent's queue       parents that have ended. No transfer carries them
//   "!!"         the parent's queue       those of them that wait for their children to stop
//
// The last three have the source "#SHARD" for jobs that were purged. So have their cleanups.
//
// Bounds: HasRoom.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_OUTBOX_H_
#define HOLDFAST_QUEUE_TABLES_OUTBOX_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "base/types.h"
#include "queue/model/change_sink.h"
#include "queue/model/records.h"
#include "queue/tables/changed_keys.h"

namespace holdfast {

// No valid queue name begins with it.
inline constexpr char kLaneMark = '>';

enum class LaneKind : uint8_t { kJobs, kChildren, kResults, kEnding };

struct LaneEnds {
  std::string_view target;
  std::string_view source;

  LaneKind kind() const;
  // The queue that the outbox entries enter; empty with kResults and kEnding.
  std::string_view target_queue() const;
  // The queue that they have left; empty if the source is a shard.
  std::string_view source_queue() const { return source.starts_with('#') ? "" : source; }
};
inline constexpr std::string_view kEndingTarget = "!";
inline constexpr std::string_view kStoppingTarget = "!!";  // also of LaneKind::kEnding
std::string ChildrenTarget(std::string_view queue);
std::string ShardEnd(ShardId shard);
// For a source or a target. REQUIRES: it is no target of LaneKind::kEnding.
ShardId ShardOfLaneEnd(std::string_view end, uint32_t shards);
// ">TARGET SOURCE".
std::string LaneName(const LaneEnds& ends);
// nullopt unless this is a lane's name.
std::optional<LaneEnds> ParseLaneName(std::string_view name);
inline uint64_t OutboxEntriesIn(const QueueRecord& lane) {
  return lane.counts[static_cast<int>(kHiddenState)];
}

class Outbox {
 public:
  struct Load {
    uint64_t jobs = 0;
    uint64_t bytes = 0;
  };
  // The names of the lanes that have outbox entries, by the shard of their target.
  using BusyLanes = std::map<ShardId, absl::btree_set<std::string, std::less<>>>;

  Outbox(ShardId shard, uint32_t shards) : shard_(shard), shards_(shards) {}

  ShardId shard() const { return shard_; }
  uint32_t shards() const { return shards_; }
  const OutboxRow& row() const { return row_; }
  bool paused(LogTime now) const { return now < row_.paused_until; }
  const Load& load() const { return load_; }
  const BusyLanes& busy_lanes() const { return busy_lanes_; }
  // The lanes for kEndingTarget that have outbox entries. They are not among the busy ones.
  const absl::btree_set<std::string, std::less<>>& ending_lanes() const { return ending_lanes_; }
  // The same for kStoppingTarget.
  const absl::btree_set<std::string, std::less<>>& stopping_lanes() const {
    return stopping_lanes_;
  }
  bool HasOutboxEntriesFor(std::string_view target) const { return by_target_.contains(target); }
  // A target may take a quarter of the room that the others leave, and one command may exceed that.
  // A target without outbox entries has room up to twice the limit, so blocked ones do not shut it
  // out. Plain jobs count only against each other, and so do children with their cancels. Results
  // and ended parents count against neither, because no limit holds them back.
  bool HasRoom(std::string_view target) const;
  // Children have their own share, so follow-ups that wait for a full queue do not stop them.
  bool HasRoomForChild(std::string_view queue) const {
    return HasRoomForAll() || HasRoom(ChildrenTarget(queue));
  }
  // True only if every target has room.
  bool HasRoomForAll() const {
    return 4 * load_.jobs < row_.jobs_max && 4 * load_.bytes < row_.bytes_max;
  }
  // An empty row if nothing has passed between the two shards.
  const ChannelRow& channel(ShardId peer) const;
  // 0 if the outbox was never used.
  uint64_t hash() const;

  OutboxRow& Change() {
    changed_ = true;
    return row_;
  }
  // Counts as traffic.
  void PutChannel(ShardId peer, ChannelRow row);
  // Outbox entries have entered or left a lane, whose record counts them already.
  void Entered(const QueueRecord& lane, const Load& load);
  void Left(const QueueRecord& lane, const Load& load);

  void Restore(const OutboxRow& row) { row_ = row; }
  void Restore(ShardId peer, ChannelRow row);
  void DrainChanges(ChangeSink* sink);

 private:
  const ShardId shard_;
  const uint32_t shards_;
  OutboxRow row_;
  bool changed_ = false;
  Load load_;
  std::array<Load, 4> by_kind_;  // LaneKind
  absl::btree_map<std::string, Load, std::less<>> by_target_;
  BusyLanes busy_lanes_;
  absl::btree_set<std::string, std::less<>> ending_lanes_;
  absl::btree_set<std::string, std::less<>> stopping_lanes_;
  std::map<ShardId, ChannelRow> channels_;
  ChangedKeys<ShardId> changed_channels_;
  uint64_t channels_hash_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_OUTBOX_H_

// The cluster's time as this node keeps it: its boot-time clock and an offset.
//
//   the first start        the wall clock, once
//   while the machine runs boot-time clock + offset, whatever happens to the wall clock
//   the process restarts   the same, to the microsecond: the offset is saved
//   the machine reboots    the saved time, and the time that has passed by the wall clock since. A
//                          wall clock that went back counts as no time passed
//
// The clocks of a group's voters together steer its log time (group_clock.h). If they show that
// this one is wrong, its offset changes in one step. Log time never steps: it is steered slowly.
//
// Thread-safety: thread-safe. All times are in microseconds.

#ifndef HOLDFAST_REPLICATION_NODE_CLUSTER_CLOCK_H_
#define HOLDFAST_REPLICATION_NODE_CLUSTER_CLOCK_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/types.h"

namespace holdfast {

// The clocks of a machine. Thread-safety: thread-safe.
class MachineClocks {
 public:
  virtual ~MachineClocks() = default;
  // Since the machine started, also while it was suspended. Never jumps.
  virtual int64_t BootMicros() const = 0;
  // Since the Unix epoch. May jump.
  virtual int64_t WallMicros() const = 0;
  // Another one after each start of the machine. "": not known.
  virtual std::string BootId() const = 0;
};

// Times further from 1970 are no clock's: some 4,500 years. Sums with them do not overflow.
inline constexpr int64_t kClockMicrosMax = int64_t{1} << 57;

class ClusterClock {
 public:
  // One moment, as a later run of the process needs it to continue.
  struct Saved {
    std::string boot_id;
    int64_t boot_micros = 0;
    int64_t wall_micros = 0;
    int64_t cluster_micros = 0;
    // Log time less the cluster's time, of each shard whose log time was known.
    std::map<ShardId, int64_t> log_times = {};
    bool operator==(const Saved&) const = default;
  };

  // `clocks` outlives it. `saved`: of an earlier run, if there was one. REQUIRES: its times are
  // within kClockMicrosMax of 0.
  explicit ClusterClock(const MachineClocks* clocks,
                        const std::optional<Saved>& saved = std::nullopt);

  int64_t BootMicros() const { return clocks_->BootMicros(); }
  // The cluster's time less the boot-time clock.
  int64_t offset() const { return offset_.load(std::memory_order_relaxed); }
  void Correct(int64_t offset) { offset_.store(offset, std::memory_order_relaxed); }

  // Where a shard's group notes its log time, less the boot-time clock: the next run of the process
  // goes on from there. kNoLogTime: it is not known. Lives as long as this.
  static constexpr int64_t kNoLogTime = INT64_MIN;
  std::atomic<int64_t>* LogTimeOffset(ShardId shard);
  // The shard's log time now comes from a leader. After a reboot, ToSave names no boot until this
  // is true of all shards. Otherwise the next run would take the wall clock's guess as exact.
  void Confirm(ShardId shard);

  // The machine has not restarted since the times were saved, so no wall clock was needed to
  // continue them.
  bool continues_exactly() const { return continues_exactly_; }

  // By how much the cluster's time is ahead of the wall clock now; negative: behind.
  int64_t AheadOfWallMicros() const;
  Saved ToSave() const;

 private:
  const MachineClocks* const clocks_;
  const bool continues_exactly_;
  std::atomic<int64_t> offset_;
  mutable absl::Mutex mutex_;
  std::map<ShardId, std::atomic<int64_t>> log_times_ ABSL_GUARDED_BY(mutex_);
  std::set<ShardId> unconfirmed_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_CLUSTER_CLOCK_H_

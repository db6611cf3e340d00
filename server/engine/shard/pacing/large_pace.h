// Decides how many bytes of large jobs a shard logs at once, and when.
//
// A small command waits for the entries before it in its shard, and for the write that the log is
// busy with. So while the node also handles small jobs, large ones go in short entries. Each entry
// is followed by a rest that is proportional to its commit, which leaves room on disks and cores of
// any speed. Without small jobs, entries are long and follow each other at once.
//
// Thread-safety: loop-bound with its shard. Pure: time is given, and monotonic.
// Ownership: the shards of a node share `Node`, which outlives them.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_PACING_LARGE_PACE_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_PACING_LARGE_PACE_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "replication/replicated_log.h"

namespace holdfast {

class LargePace {
 public:
  static constexpr size_t kEntryBytesMin = 256 << 10;
  static constexpr size_t kEntryBytesMax = 4 << 20;
  // Where a commit is slow, as between regions, entries grow until they reach this rate.
  static constexpr int64_t kBytesPerMicroMin = 16;
  // The rest also pays for the flush and the compaction that follow.
  static constexpr int64_t kRestsPerCommit = 3;
  static constexpr int64_t kRestMicrosMax = 20'000;
  // A command that has waited this long rests no more, or it might time out.
  static constexpr int64_t kPatienceMicros = 4'000'000;
  // How long a small job counts.
  static constexpr int64_t kQuietMicros = 1'000'000;

  // Loops may overwrite each other's updates. That only shortens a rest.
  struct Node {
    std::atomic<int64_t> small_until_micros{0};
    std::atomic<int64_t> rests_until_micros{0};
  };

  explicit LargePace(Node* node) : node_(node) {}

  // A small job was enqueued or handed out.
  void SawSmallJob(int64_t now_micros) {
    // Rarely, or all loops would fight for this cache line.
    if (HasSmallJobs(now_micros + kQuietMicros * 3 / 4)) return;
    node_->small_until_micros.store(now_micros + kQuietMicros, std::memory_order_relaxed);
  }

  // An entry of large jobs has been proposed.
  void Proposed(LogPosition position, int64_t now_micros) {
    proposed_ = position;
    proposed_micros_ = now_micros;
  }
  // Any entry has been applied.
  void Applied(LogPosition position, int64_t now_micros) {
    if (position != proposed_) return;
    const int64_t took = now_micros - proposed_micros_;
    // One slow sync must not make the next entry long.
    bytes_ = std::clamp(static_cast<size_t>(took * kBytesPerMicroMin), kEntryBytesMin,
                        std::min(2 * bytes_, kEntryBytesMax));
    if (!HasSmallJobs(now_micros)) return;
    const int64_t from =
        std::max(now_micros, node_->rests_until_micros.load(std::memory_order_relaxed));
    rests_until_micros_ = std::min(from + kRestsPerCommit * took, now_micros + kRestMicrosMax);
    node_->rests_until_micros.store(rests_until_micros_, std::memory_order_relaxed);
  }

  size_t EntryBytes(int64_t now_micros) const {
    return HasSmallJobs(now_micros) ? bytes_ : kEntryBytesMax;
  }
  // This shard's next entry of large jobs should wait until then.
  int64_t rests_until_micros() const { return rests_until_micros_; }

 private:
  bool HasSmallJobs(int64_t at_micros) const {
    return at_micros < node_->small_until_micros.load(std::memory_order_relaxed);
  }

  Node* const node_;
  size_t bytes_ = kEntryBytesMin;
  LogPosition proposed_;
  int64_t proposed_micros_ = 0;
  int64_t rests_until_micros_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_PACING_LARGE_PACE_H_

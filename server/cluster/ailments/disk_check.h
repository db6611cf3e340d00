// Decides whether this node's disk is sick: whether it hangs or crawls while others do not.
//
// The node syncs a small file every 5 s. If that or a sync of its log is slow, it *races* up to
// eight other nodes: all sync at the same time. It loses by as much as it takes longer than four
// times the second-fastest of them, plus 200 ms. So a slowdown of all disks makes none sick.
//
//   well ──loses races in a row, by 1.5 s together──▶ sick ──loses none for 10 s──▶ well
//
// Each relapse within ten minutes doubles those 10 s, up to about five minutes.
//
// Bounds: one sync at a time, and one request in flight to each node.
// Thread-safety: loop-bound with shard 0. Ownership: Parts outlive it, and it outlives the tasks of
// the loop.

#ifndef HOLDFAST_SERVER_CLUSTER_AILMENTS_DISK_CHECK_H_
#define HOLDFAST_SERVER_CLUSTER_AILMENTS_DISK_CHECK_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "server/engine/routing/forward/forwarder.h"

namespace holdfast {

class DiskCheck {
 public:
  // Both may be empty. Then the disk is always well.
  struct Disk {
    // Writes and syncs a few bytes, and then calls back on any thread. One call at a time.
    std::function<void(Task)> sync = nullptr;
    // How long the log's sync in flight has taken so far, or its last one took if that has just
    // ended. Never blocks.
    std::function<int64_t()> log_sync_micros = nullptr;
  };
  struct Parts {
    Executor* loop = nullptr;
    Forwarder* forwarder = nullptr;
    Disk disk = {};
    std::function<std::vector<NodeId>()> peers_up = nullptr;  // ascending
  };

  explicit DiskCheck(Parts parts) : parts_(std::move(parts)) {}

  // To be called four times a second. Only this changes the verdict.
  void Tick();
  bool is_sick() const { return is_sick_; }

  // Calls `done` after a sync that begins later than this call. Drops it if too many wait.
  void AfterSync(Task done);

 private:
  struct Race {
    uint64_t number = 0;
    int64_t began_micros = 0;
    size_t unanswered = 0;
    size_t finished = 0;  // other nodes
    std::optional<int64_t> others_micros = std::nullopt;
    std::optional<int64_t> own_micros = std::nullopt;
  };

  void Sync();
  bool IsSuspect(int64_t now) const;
  void BeginRace(int64_t now, const std::vector<NodeId>& peers);
  void Challenge(NodeId node);
  // By how much it is lost. nullopt: it is not decided yet.
  std::optional<int64_t> LossOf(const Race& race, int64_t now) const;
  void Judge(int64_t loss_micros, int64_t now);

  const Parts parts_;
  int64_t ticked_micros_ = 0;

  std::vector<Task> waiting_;                 // for the next sync
  std::optional<int64_t> sync_began_micros_;  // of the one in flight
  int64_t last_sync_micros_ = 0;              // how long it took
  int64_t next_sync_micros_ = 0;

  std::optional<Race> race_;
  uint64_t races_ = 0;
  int64_t next_race_micros_ = 0;
  std::set<NodeId> challenged_;  // and not answered
  NodeId last_challenged_;

  bool is_sick_ = false;
  int64_t losses_micros_ = 0;  // of the latest races in a row
  int64_t lost_at_micros_ = 0;
  int64_t probation_micros_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_AILMENTS_DISK_CHECK_H_

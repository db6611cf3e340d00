// Keeps the cluster's time across restarts of this node, and compares it with the wall clock.
//
//   DATA_DIR/clock.json ──▶ ClusterClock ──Keep, now and then──▶ DATA_DIR/clock.json
//                                                └─────────────▶ the node's log
//
// Bounds: writes the file once a minute, and when the cluster's time was corrected, the wall clock
// has jumped, or a shard's log time has moved either way. So a reboot during which the wall clock
// was set back loses a minute and the time that the machine was down.
//
// Thread-safety: Keep from one thread at a time; clock() from any thread.

#ifndef HOLDFAST_SERVER_DAEMON_CLOCK_KEEPER_H_
#define HOLDFAST_SERVER_DAEMON_CLOCK_KEEPER_H_

#include <optional>

#include "replication/node/cluster_clock.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/engine/node/system_clocks.h"

namespace holdfast {

class ClockKeeper {
 public:
  // Reads and writes the file. If it cannot be read the log says so, and the cluster's time begins
  // with the wall clock. `data` outlives it.
  explicit ClockKeeper(const DataDir* data) : ClockKeeper(data, nullptr) {}
  // For tests. `clocks`: nullptr: the system's.
  ClockKeeper(const DataDir* data, const MachineClocks* clocks);

  ClusterClock* clock() { return &clock_; }

  // Writes the file if that is due, and logs it if the clocks have come to differ, or agree again.
  // Blocks.
  void Keep();

 private:
  void Save(const ClusterClock::Saved& now);

  const DataDir* const data_;
  const SystemClocks system_clocks_;
  ClusterClock clock_;
  std::optional<ClusterClock::Saved> saved_;  // by this process
  bool fails_ = false;                        // the last write did
  bool apart_ = false;                        // the log was told that the clocks differ
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_CLOCK_KEEPER_H_

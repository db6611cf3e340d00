// One machine: its disk, and the process that runs on it, if any.
//
// The disk is the daemon's stores in memory. A write counts once it has ended; a crash keeps some
// prefix of the log writes in flight.
//
// Thread-safety: thread-compatible. Ownership: the cluster owns it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_NODE_H_
#define HOLDFAST_TESTS_SIM_SCALE_NODE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/types.h"
#include "replication/node/cluster_clock.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/placement_table.h"
#include "storage/memory_log/memory_log_store.h"
#include "storage/memory_state/memory_state_store.h"
#include "tests/sim/scale/links.h"

namespace holdfast::sim::scale {

class Process;

struct Disk {
  DiskId id = {};
  MemoryLogStore log = {};
  MemoryStateStore state = {};
  MembersView members = {};
  PlacementTable table = {};
  std::optional<ClusterClock::Saved> clock = std::nullopt;
};

class Node {
 public:
  // Until when each ailment lasts.
  struct Ailments {
    int64_t paused_until = 0;
    int64_t slow_until = 0;
    int64_t slow_by = 0;       // each operation, besides a random time
    int64_t scarce_until = 0;  // it reports little free space
    int64_t full_until = 0;    // writes fail
  };
  // What the operator has done with it.
  enum class Fate : uint8_t { kSpare, kMember, kRemoved, kDead };

  Node(Cluster* cluster, NodeId id);
  ~Node();

  // Does nothing if it runs.
  void Start();
  // Does nothing unless it runs. Not from one of its loops.
  void Crash(Links::Exit exit);
  // REQUIRES: it does not run.
  void ReplaceDisk();

  NodeId id() const { return id_; }
  ReplicaId replica() const { return replica_; }
  const std::string& zone() const { return zone_; }
  // It has the disk with which it founded the cluster.
  bool is_founder() const;
  Disk& disk() const { return *disk_; }
  // nullptr: it is down.
  Process* process() const { return process_.get(); }
  bool is_awake() const;
  int64_t started_at() const { return started_at_; }
  Ailments& ailments() { return ailments_; }
  Fate fate() const { return fate_; }
  void set_fate(Fate fate) { fate_ = fate; }

 private:
  Cluster* const cluster_;
  const NodeId id_;
  const std::string zone_;
  uint64_t disks_ = 0;
  std::unique_ptr<Disk> disk_;
  ReplicaId replica_;
  uint64_t starts_ = 0;
  int64_t started_at_ = 0;
  std::unique_ptr<Process> process_;
  Ailments ailments_;
  Fate fate_ = Fate::kSpare;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_NODE_H_

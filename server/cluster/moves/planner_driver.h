// Runs the planner while this node leads shard 0, and writes its tables to the catalog.
//
//   leads ──▶ reads the catalog ──▶ waits for new reports ──▶ plans ──▶ writes ──▶ reads again
//
// It plans each second, and soon after a report while rows are open. In a cluster that never set
// anything it reads the catalog once, asks for no reports, and writes nothing.
//
// Bounds: one read or write at a time, and a pause after each plan that grows with the cluster.
// Thread-safety: loop-bound to the loop of shard 0.
// Ownership: Parts outlive it, and it outlives the tasks of the loop.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_PLANNER_DRIVER_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_PLANNER_DRIVER_H_

#include <cstdint>
#include <functional>
#include <optional>

#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/moves/paced_task.h"
#include "server/cluster/moves/pinger.h"
#include "server/cluster/moves/placement_catalog.h"
#include "server/cluster/moves/table_exchange.h"
#include "server/cluster/moves/table_holder.h"
#include "server/cluster/placement/placement_table.h"

namespace holdfast {

// Whether an operator or a founder has set anything.
inline bool IsPlacementInUse(const PlacementTable& table) {
  return table.version != 0 || table.settings != PlacementSettings();
}

class PlannerDriver {
 public:
  // Shard 0 as this node leads it.
  struct Lead {
    Term term = {};
    uint64_t stamp = 0;  // of the table's pieces in the catalog
  };
  struct Parts {
    Executor* loop = nullptr;
    uint32_t shards = 0;
    Pinger* pinger = nullptr;
    TableHolder* holder = nullptr;
    const TableExchange* exchange = nullptr;
    const PlacementCatalog* catalog = nullptr;
    std::function<std::optional<Lead>()> lead = nullptr;  // nullopt: this node is not to plan
    std::function<Membership::View()> members = nullptr;  // as the pinger has them
    std::function<void()> on_planning = nullptr;          // it needs this node's report
    std::function<void(const absl::Status&)> on_problem = nullptr;
  };

  explicit PlannerDriver(Parts parts);

  bool is_planning() const { return planning_since_.has_value(); }

  // Takes a step soon.
  void Wake() { step_.Request(); }
  void OnReport();

 private:
  void Step();
  void Read();
  void Plan(const PlacementCatalog::Entry& read);
  void Write(const PlacementCatalog::Entry& read, PlacementTable table);
  void OnFailed(const absl::Status& status);

  const Parts parts_;
  PacedTask step_;
  Term term_;
  std::optional<PlacementCatalog::Entry> read_;
  std::optional<int64_t> planning_since_;
  bool is_busy_ = false;
  bool awaits_reports_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_PLANNER_DRIVER_H_

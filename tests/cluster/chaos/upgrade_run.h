// Nodes of two builds, one after the other, under load: what a rolling upgrade and a rollback do to
// clients, and whether every promise is kept meanwhile.
//
//   old ─load─ rolling upgrade ─load─ rolling downgrade ─load─ rolling upgrade ─ cluster upgrade
//   ─load─
//
// A cluster of more than three nodes must keep every shard on every node until then. It goes on:
//
//   cluster set --replicas 3 ─load─ rolling restart

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_UPGRADE_RUN_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_UPGRADE_RUN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/clients.h"
#include "tests/cluster/chaos/duration_errors.h"
#include "tests/cluster/chaos/network.h"
#include "tests/cluster/chaos/timeline.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

struct UpgradeOptions {
  std::string old_binary;
  std::string new_binary;
  std::string directory;  // empty, of the run's own
  NetworkKind network = NetworkKind::kNamespaces;
  uint64_t seed = 1;
  int nodes = 3;                            // 1: a node alone
  absl::Duration load = absl::Seconds(20);  // in each step without a restart
  ClientCounts clients;
  int clock_ahead_hours = 0;  // of the first node, throughout. Needs kNamespaces.
};

// What clients saw in one step.
struct UpgradeStep {
  std::string name;
  absl::Duration length;
  uint64_t acknowledged = 0;
  uint64_t refused = 0;  // the clients do not repeat these
  uint64_t unknown = 0;  // answers lost
  absl::Duration longest_gap;
};

struct UpgradeVerdict {
  std::vector<UpgradeStep> steps;
  std::vector<Violation> violations;
  DurationErrors durations;  // at the new level
  std::string refusal;       // what the old build said of a directory of the new level

  // For people, of many lines.
  std::string Table() const;
};

// Errors: what kept the run from its end. Violations are not errors.
absl::StatusOr<UpgradeVerdict> RunUpgrade(const UpgradeOptions& options);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_UPGRADE_RUN_H_

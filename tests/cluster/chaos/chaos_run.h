// Clients use clusters of real processes while faults come, one after the other; then everything is
// drained and the histories are judged.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_CHAOS_RUN_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_CHAOS_RUN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/clients.h"
#include "tests/cluster/chaos/network.h"
#include "tests/cluster/chaos/verdict.h"

namespace holdfast::testing {

struct ChaosOptions {
  std::string binary;     // `holdfast`
  std::string preload;    // libpowercut.so
  std::string directory;  // empty, of the run's own
  NetworkKind network = NetworkKind::kNamespaces;
  uint64_t seed = 1;
  int nodes = 3;
  int shards = 8;
  // Of each shard; 0: all nodes. If `kinds` allows "move", a move begins before each fault.
  // REQUIRES: 0, or two nodes for each of Cluster::kZones and no `control`.
  int replicas = 0;
  ClientCounts clients;
  std::vector<std::string> kinds;     // of faults (faults.h); empty: all
  std::vector<std::string> left_out;  // names of faults
  // The end of the run: this long, and the fault under way; zero: when each fault has come once.
  absl::Duration length;
  // About, but for silences, which last longer than workers may take to notice them.
  absl::Duration fault_length_max = absl::Seconds(4);
  // The longest life of one cluster: then it is judged, and another begins.
  absl::Duration cluster_length = absl::Minutes(4);
  // Every second cluster has a node with a small disk (of this size), which can be full.
  // 0: none has. Needs kNamespaces.
  uint64_t small_disk_bytes = 0;
  std::string clock_library;  // libfaketime.so.1; empty: no clock is stepped. Needs kNamespaces.
  // Syncs are ignored and the power of all nodes is cut: must be found to lose jobs.
  bool control = false;
  // Every job has one attempt, and none may be stranded or charged. Only well-behaved clients run.
  // REQUIRES: `kinds` has only gentle ones (faults.h). If it is empty, all gentle ones come.
  bool one_attempt = false;
  // More than 0: the run is this many rolling restarts of one cluster, without pauses between them.
  int rolling_restarts = 0;
  // libfaults.so. With it, only the faults of lasting_faults.h come, and any size may be placed.
  std::string faults_library;
};

// Faults come in a random order, each once before any comes again. Prints what happens.
// Errors: what kept the run from its end: a cluster that did not heal, did not drain, or a node
// that ended by itself. Violations are not errors.
absl::StatusOr<Verdict> RunChaos(const ChaosOptions& options);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_CHAOS_RUN_H_

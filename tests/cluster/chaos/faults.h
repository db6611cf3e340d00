// What is done to a cluster: each fault is done, held for a while and, as far as it wants, undone;
// Cluster::Heal() undoes the rest.
//
// Functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_FAULTS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_FAULTS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/prng.h"
#include "tests/cluster/chaos/cluster.h"

namespace holdfast::testing {

struct Fault {
  enum class Needs { kNothing, kPreload, kNamespaces, kSmallDisk, kClocks };
  enum class Token { kKept, kRevoked };

  std::string kind;  // one of FaultKinds()
  std::string name;
  Needs needs = Needs::kNothing;
  // Errors: a node ended by itself, or could not be harmed.
  absl::Status (*run)(Cluster* cluster, Prng* random) = nullptr;
  // kRevoked: after `run` and before the cluster is healed, the workers' token is revoked.
  Token token = Token::kKept;
  bool needs_placement = false;
};

// How long a fault lasts.
absl::Duration SomeTime(const Cluster& cluster, Prng* random);

// All of them, in a fixed order.
const std::vector<Fault>& AllFaults();

// The kinds of all faults, and "bitflip" for FlipBits.
std::vector<std::string> FaultKinds();
// The kinds that break no connection and lose no state.
std::vector<std::string> GentleFaultKinds();

// Those of these kinds (all, if none is named) that can be done to a cluster with these options.
// With a library of faults, these are the lasting ones.
std::vector<Fault> FaultsFor(const std::vector<std::string>& kinds, const ClusterOptions& options);

// Those that cannot be done only because the network cannot be cut.
std::vector<std::string> FaultsLost(const ClusterOptions& options);

// The last fault of a cluster: a minority's files are damaged where they were synced, and those
// nodes are retired: they find it and end, or serve what is right. Tells what became of each. In a
// placed cluster, the minority is a zone.
absl::StatusOr<std::vector<std::string>> FlipBits(Cluster* cluster, Prng* random);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_FAULTS_H_

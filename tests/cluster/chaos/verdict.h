// What a chaos run came to: what was done to the clusters, what the clients did, and every promise
// that was broken.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_VERDICT_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_VERDICT_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/cluster/chaos/duration_errors.h"
#include "tests/cluster/chaos/timeline.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

struct Verdict {
  uint64_t seed = 0;
  int nodes = 0;
  int replicas = 0;          // 0: all nodes
  bool one_attempt = false;  // see ChaosOptions
  int clusters = 0;          // one after the other
  absl::Duration length;
  std::map<std::string, int> faults;  // injected, by name
  std::vector<std::string> skipped;   // faults that this machine does not allow
  std::vector<std::string> damaged;   // what became of each node whose files were damaged
  uint64_t acknowledged = 0;          // commands answered with OK
  uint64_t by_beanstalkd = 0;         // of these, over beanstalkd's protocol
  uint64_t refused = 0;               // certainly not done
  uint64_t unknown = 0;               // answers lost
  uint64_t repeated = 0;              // requests sent again, elsewhere
  uint64_t enqueued = 0;              // jobs
  uint64_t deleted = 0;
  uint64_t writes_cut = 0;           // unsynced, taken away by power cuts
  uint64_t states_compared = 0;      // hashes of replicas at the same entry
  uint64_t moves_completed = 0;      // of shards, at least
  uint64_t moves_back = 0;           // of these, to a node that had kept the shard before
  uint64_t faults_during_moves = 0;  // a move was in progress just before they began
  Timeline::Gaps gaps;
  Timeline::Gaps idle;                           // longest pauses of a worker beside ready jobs
  std::map<std::string, absl::Duration> pauses;  // as Timeline::pauses
  DurationErrors durations;
  std::map<std::string, uint64_t> checked;  // cases that feature_checkers.h saw, by kind
  std::vector<Violation> violations;

  // How many violations of the rule there are.
  int CountOf(const std::string& rule) const;
  // Adds what another cluster came to.
  void Add(const Verdict& other);
  // A table for people, of many lines.
  std::string Table() const;
  // Each broken rule, with its count and its first violations. Empty: none.
  std::string BrokenRules() const;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_VERDICT_H_

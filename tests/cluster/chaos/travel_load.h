// A light load of chains, batches, dead letters, moves and backups. travel_checkers.h judges what
// its clients saw, and a restored copy of each backup.
//
// Bounds: one record for each step and each Complete. One backup is on the disk at a time, besides
// those that broke a rule.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_LOAD_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_LOAD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/prng.h"
#include "tests/cluster/chaos/patient_client.h"
#include "tests/cluster/chaos/travel_log.h"
#include "tests/cluster/workload.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

// Some keys of TravelLoad::Result::checked. A kind without cases has no key.
inline constexpr char kChainStepsChecked[] = "chain steps";
inline constexpr char kBatchesChecked[] = "batches with a follow-up";
inline constexpr char kLettersChecked[] = "dead letters sent back";
inline constexpr char kMovedJobsChecked[] = "jobs moved";
inline constexpr char kBackupsChecked[] = "backups restored";

class TravelLoad {
 public:
  struct Options {
    std::vector<std::string> addresses = {};  // the gRPC ports of all nodes
    std::string binary = {};                  // `holdfast`
    std::string directory = {};               // for backups
    uint64_t shards = 1;
    uint64_t seed = 1;
  };
  struct Result {
    std::map<std::string, uint64_t> checked;  // how many cases the checkers saw, by kind
    std::vector<Violation> violations;
  };

  explicit TravelLoad(Options options);
  ~TravelLoad() { StopThreads(); }
  TravelLoad(const TravelLoad&) = delete;
  TravelLoad& operator=(const TravelLoad&) = delete;

  // Creates the queues and starts the clients. REQUIRES: the cluster is healthy.
  absl::Status Start();
  // Begins no more work, and does not wait. The workers go on.
  void StopProducing() { stop_producers_.Set(); }
  // Lets the workers finish, and checks the history. `addresses`: of the nodes that are left.
  // REQUIRES: started, and the cluster is healthy.
  Result Finish(const std::vector<std::string>& addresses);

 private:
  absl::Status CreateQueue(const std::string& name);
  // Calls `round` with 1, 2 and so on, each time after the pause, until the producers stop.
  void StartRounds(absl::Duration pause, std::function<void(uint64_t, Prng*)> round);
  // True if all were acknowledged.
  bool StartTravellers(const std::string& queue, const std::vector<std::string>& names);
  // Moves the queue's ready jobs. Without a target, they go to their origins. True if it is done.
  bool Move(const std::string& queue, const std::string& target, const char* kind);
  void MovePool(uint64_t round);
  void JudgeBackup(uint64_t round, Prng* random);
  void StopThreads();

  const Options options_;
  Prng random_;
  StopSignal stop_producers_;
  StopSignal stop_workers_;
  PatientClient client_;
  TravelLog log_;
  bool is_pool_certain_ = true;  // for MovePool: no task of an earlier round can still be running
  std::vector<std::thread> producers_;
  std::vector<std::thread> workers_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_LOAD_H_

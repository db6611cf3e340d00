// Takes a backup of a simulated node with the daemon's BackupCut, and has the pinned rows judged.
//
// Thread-safety: thread-compatible. Ownership: the node and the judges outlive the run.

#ifndef HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_BACKUP_H_
#define HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_BACKUP_H_

#include <cstdint>
#include <functional>

#include "storage/state_store.h"
#include "tests/sim/engine_node.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"
#include "tests/sim/travel/travel_judge.h"

namespace holdfast::sim {

struct BackupJudges {
  uint32_t shards;
  TravelJudge* travel;
  RaftChecker* checker;
  RunStats* stats;
};

// Both call back only if the backup succeeds, and give up after a second. REQUIRES: the node is up.
void PinBackup(EngineNode* node, uint32_t shards, std::function<void(const StateSnapshot&)> pinned);
void TakeBackup(EngineNode* node, const BackupJudges& judges, std::function<void()> judged);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_BACKUP_H_

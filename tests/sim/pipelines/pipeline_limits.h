// The limits that no log records: nearly full disks, and the storage quota of the clients' token.
//
// The gates and the ConfinedEngine are the daemon's. Only the survey of stored jobs is a model: it
// counts TravelJudge's jobs.
//
// Thread-safety: thread-compatible. Ownership: it outlives the nodes, and the plan outlives it.

#ifndef HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_LIMITS_H_
#define HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_LIMITS_H_

#include <cstdint>
#include <map>
#include <memory>

#include "base/types.h"
#include "server/engine/engine.h"
#include "tests/sim/engine_node.h"
#include "tests/sim/pipelines/pipeline_plan.h"
#include "tests/sim/schedule.h"
#include "tests/sim/travel/travel_judge.h"

namespace holdfast::sim {

class PipelineLimits {
 public:
  explicit PipelineLimits(const PipelinePlan* plan);
  ~PipelineLimits();

  void BeginQuota();
  // The nodes notice these two in Apply.
  void FillDisks() { full_shards_ = plan_->full_shards; }
  void Lift();
  // REQUIRES, for both: the node is up.
  void Apply(EngineNode* node) const;
  // The node as the clients' token may use it, until the next call.
  Engine* EngineOf(EngineNode* node);

  void Survey(const TravelJudge& judge);

  bool has_full_disks() const { return full_shards_ != 0; }
  bool IsFull(ShardId shard) const { return (full_shards_ >> shard.value() & 1) != 0; }
  // Whether the quota lacks room for that much more, as of the last survey.
  bool ExceedsQuota(uint64_t jobs, uint64_t bytes) const;

 private:
  struct Identity;
  struct Audit;

  const PipelinePlan* const plan_;
  uint64_t full_shards_ = 0;
  bool has_quota_ = false;
  uint64_t stored_jobs_ = 0;
  uint64_t stored_bytes_ = 0;
  std::unique_ptr<Audit> audit_;
  std::map<Slot, std::unique_ptr<Identity>> identities_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_LIMITS_H_

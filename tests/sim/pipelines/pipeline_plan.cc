#include "tests/sim/pipelines/pipeline_plan.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/types.h"

namespace holdfast::sim {
namespace {

enum class PipelineShape : uint8_t { kChain, kFanOut, kCycle, kSelfFeeding, kAny, kCount };

QueueOptions DrawStageOptions(Prng& random) {
  QueueOptions options;
  const uint64_t cap = random.Below(4);
  if (cap == 1) options.max_bytes = random.Between(60, 200);
  if (cap >= 2) options.max_jobs = random.Between(2, 6);
  options.retry.max_attempts = static_cast<uint32_t>(random.Between(1, 3));
  if (random.Chance(1, 2)) {
    options.group_max_reserved = 1;
    options.group_failure = random.Chance(2, 3) ? GroupFailure::kWait : GroupFailure::kStop;
  }
  options.cancel_mode = static_cast<CancelMode>(random.Below(3));
  if (random.Chance(1, 4)) options.keep_finished = LogDuration::Seconds(3600);
  if (random.Chance(1, 8)) options.max_reserved = random.Between(1, 2);
  return options;
}

// `stages` has no dead letter queue yet.
void ConnectStages(Prng& random, std::vector<PipelinePlan::Stage>* stages) {
  using enum PipelineShape;
  const auto shape = static_cast<PipelineShape>(random.Below(static_cast<uint64_t>(kCount)));
  const size_t count = stages->size();
  for (size_t from = 0; from < count; ++from) {
    PipelinePlan::Stage& stage = (*stages)[from];
    for (size_t to = 0; to < count; ++to) {
      const bool is_target = shape == kChain    ? to == from + 1
                             : shape == kFanOut ? to > from
                             : shape == kCycle  ? to == (from + 1) % count
                             : shape == kAny    ? random.Chance(1, 2)
                                                : to == from;
      if (is_target) stage.targets.push_back((*stages)[to].queue);
    }
    if (shape != kChain && (shape != kCycle || random.Chance(1, 2))) stage.follow_ups_max = 3;
  }
}

void DrawPipelineWorkers(Prng& random, PipelinePlan* plan) {
  plan->workers.resize(random.Between(1, 3));
  for (const PipelinePlan::Stage& stage : plan->stages) {
    const uint64_t first = random.Below(plan->workers.size());
    for (size_t i = 0; i < plan->workers.size(); ++i) {
      if (i == first || random.Chance(1, 4)) plan->workers[i].queues.push_back(stage.queue);
    }
  }
  std::erase_if(plan->workers, [](const auto& worker) { return worker.queues.empty(); });
  for (PipelinePlan::Worker& worker : plan->workers) {
    worker.concurrency = static_cast<uint32_t>(random.Between(1, 4));
  }
}

}  // namespace

PipelinePlan DrawPipelinePlan(const Setup& setup, Prng& random) {
  PipelinePlan plan;
  const auto name = [&random](const char* stem) { return absl::StrCat(stem, random.Below(100)); };
  const std::string dead = name("dead");
  for (const char* const stem : {"first", "second", "third", "fourth"}) {
    if (plan.stages.size() >= 2 && random.Chance(1, 2)) break;
    plan.stages.push_back({.queue = name(stem), .options = DrawStageOptions(random)});
    if (random.Chance(2, 3)) plan.stages.back().options.dead_letter_queue = dead;
  }
  ConnectStages(random, &plan.stages);
  plan.stages.push_back({.queue = dead, .options = DrawStageOptions(random)});
  plan.expiring.queue = name("expiring");
  plan.expiring.options.dead_letter_queue = dead;
  DrawPipelineWorkers(random, &plan);
  // Below 8, one fan-out for each target could take the room that the outbox keeps for first jobs.
  if (random.Chance(4, 5)) plan.outbox_jobs_max = random.Between(8, 16);
  if (random.Chance(1, 3)) {
    const uint64_t all = (uint64_t{1} << setup.shards) - 1;
    plan.full_shards = random.Chance(3, 4) ? all : random.Between(1, all - 1);
    plan.full_from =
        SimTime(random.Between(400'000, static_cast<uint64_t>(setup.faults_end.count()) - 1));
  }
  const uint64_t quota = random.Below(6);
  if (quota == 0) plan.quota_jobs = random.Between(3, 10);
  if (quota == 1) plan.quota_bytes = random.Between(120, 500);
  if (random.Chance(3, 4)) plan.quota_from = setup.faults_end * 3 / 4;
  return plan;
}

std::string PipelineBody::Text() const {
  return absl::StrCat(hops, is_late ? "L" : "-", "job", absl::Dec(number, absl::kZeroPad5),
                      std::string(padding, '.'));
}

PipelineBody PipelineBody::Parse(std::string_view text) {
  return {.hops = static_cast<uint32_t>(text[0] - '0'), .is_late = text[1] == 'L'};
}

}  // namespace holdfast::sim

#include "tests/sim/run.h"

#include "base/check.h"
#include "tests/sim/core/core_run.h"
#include "tests/sim/engine/engine_run.h"
#include "tests/sim/messages/message_run.h"
#include "tests/sim/pending/pending_run.h"
#include "tests/sim/pipelines/pipeline_run.h"
#include "tests/sim/profile.h"
#include "tests/sim/push/push_run.h"
#include "tests/sim/push/topic_run.h"
#include "tests/sim/stories/story_run.h"
#include "tests/sim/takeovers/takeover_run.h"
#include "tests/sim/travel/travel_run.h"
#include "tests/sim/workflows/inbox_run.h"
#include "tests/sim/workflows/workflow_run.h"

namespace holdfast::sim {

RunResult Run(const Schedule& schedule, std::FILE* trace) {
  const Profile* const profile = FindProfile(schedule.profile);
  CHECK(profile != nullptr);
  if (profile->workload == Workload::kTravel) return RunTravel(schedule, trace);
  if (profile->workload == Workload::kPush) return RunPush(schedule, trace);
  if (profile->workload == Workload::kTopics) return RunTopics(schedule, trace);
  if (profile->workload == Workload::kStories) return RunStories(schedule, trace);
  if (profile->workload == Workload::kPipelines) return RunPipelines(schedule, trace);
  if (profile->workload == Workload::kMessages) return RunMessages(schedule, trace);
  if (profile->workload == Workload::kPending) return RunPending(schedule, trace);
  if (profile->workload == Workload::kTakeovers) return RunTakeovers(schedule, trace);
  if (profile->workload == Workload::kInboxes) return RunInboxes(schedule, trace);
  if (HasWorkflows(profile->workload)) return RunWorkflows(schedule, trace);
  return profile->layer == Layer::kCore ? RunCore(schedule, trace) : RunEngine(schedule, trace);
}

RunResult RunApart(const Schedule& schedule, std::FILE* trace) {
  return RunInChild([&schedule, trace] { return Run(schedule, trace); }, trace);
}

SeedRun RunOf(const Profile& profile) {
  return [&profile](uint64_t seed) { return Run(DrawSchedule(profile, seed), nullptr); };
}

}  // namespace holdfast::sim

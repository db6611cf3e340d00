#include "tests/sim/stories/story_run.h"

#include <cstdint>
#include <deque>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "tests/sim/engine_cluster.h"
#include "tests/sim/executor_timeline.h"
#include "tests/sim/ledger.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/stories/stories.h"
#include "tests/sim/stories/story.h"

namespace holdfast::sim {
namespace {

constexpr uint64_t kStoriesPerRun = 12;
constexpr SimTime kStoriesEndWithin{30'000'000};
constexpr SimTime kStoryLookEvery{25'000};
constexpr uint64_t kStoryStepsMax = 2'000'000;

class StoryRun {
 public:
  StoryRun(const Schedule& schedule, std::FILE* trace)
      : schedule_(schedule),
        timeline_(&events_),
        trace_(trace, &timeline_),
        cluster_(schedule, &events_, &timeline_, &stats_, &trace_),
        client_(~schedule.seed,
                {.setup = &schedule.setup,
                 .timeline = &timeline_,
                 .checker = &cluster_.checker(ShardId()),
                 .stats = &stats_,
                 .engine_at = [this](Slot slot) { return cluster_.EngineAt(slot); }}) {}

  RunResult Run() {
    for (uint64_t i = 0; i < kStoriesPerRun; ++i) {
      Story* const story = &stories_.emplace_back(absl::StrCat(schedule_.seed, ".", i), &client_);
      WriteStory(i, story);
      client_.Think(schedule_.setup.faults_end / 2, [story] { story->Next(); });
    }
    for (const Action& action : schedule_.actions) {
      if (action.kind == ActionKind::kJobs) continue;
      timeline_.At(action.at, [this, &action] { cluster_.Do(action); });
    }
    timeline_.At(schedule_.setup.faults_end, [this] {
      cluster_.Heal();
      Look();
    });
    const SimTime end = schedule_.setup.faults_end + kStoriesEndWithin;
    while (!missing_.empty() && !cluster_.violation().has_value()) {
      if (++stats_.steps > kStoryStepsMax || !events_.RunOne() || timeline_.now() > end) {
        cluster_.checker(ShardId()).Fail("progress", missing_);
      }
    }
    stats_.runs = 1;
    stats_.simulated_micros = static_cast<uint64_t>(timeline_.now().count());
    return {cluster_.violation(), stats_, Mix(cluster_.hash(), stats_.steps)};
  }

 private:
  void Look() {
    timeline_.After(kStoryLookEvery, [this] { Look(); });
    cluster_.Operate();
    missing_ = cluster_.Unsettled().value_or("");
    for (const Story& story : stories_) {
      if (!story.finished()) missing_ = story.Where();
    }
  }

  const Schedule& schedule_;
  holdfast::EventQueue events_;
  ExecutorTimeline timeline_;
  RunStats stats_;
  Trace trace_;
  EngineCluster cluster_;
  PatientClient client_;
  std::deque<Story> stories_;
  std::string missing_ = "the faults go on";  // empty at the end
};

}  // namespace

RunResult RunStories(const Schedule& schedule, std::FILE* trace) {
  return StoryRun(schedule, trace).Run();
}

}  // namespace holdfast::sim

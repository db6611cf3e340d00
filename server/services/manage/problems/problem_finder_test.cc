#include "server/services/manage/problems/problem_finder.h"

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "queue/model/caps.h"
#include "queue/model/workflow.h"
#include "server/auth/caller.h"
#include "server/engine/testing/fake_engine.h"
#include "server/services/manage/problems/overview.h"
#include "server/services/schedule/schedule_spec.h"

namespace holdfast {
namespace {

// Has schedules as an older version stored them. Only "daily" has a line from AWS.
class OldSchedules final : public Engine {
 public:
  std::vector<LaneView> lanes;

 private:
  void Ask(Query, QueryDone done) override {
    QueryResult result;
    result.lanes = lanes;
    for (const auto& [name, cron] :
         {std::pair("daily", "0 10 * * ? *"), std::pair("fine", "0 10 * * *")}) {
      ScheduleSpec spec;
      spec.cron = cron;
      ScheduleView& view = result.schedules.emplace_back();
      view.key = {.queue = "reports", .name = name};
      view.row.spec = EncodeScheduleSpec(spec);
    }
    std::move(done)(std::move(result));
  }
  void Enqueue(std::string_view, EnqueueEncoder, ExecuteDone, ClientKey) override {}
  void Execute(const Command&, ExecuteDone, ClientKey) override {}
  ReserveId Reserve(ReserveRequest, ExecuteDone) override { return {}; }
  void CancelReserve(ReserveId) override {}
  WaitId WaitForJob(JobWait, QueryDone) override { return {}; }
  void CancelWait(WaitId) override {}
  Holder OpenHolder(LeasesAtClose, LeaseEndedFn, EndsHeard, StreamDigest) override { return {}; }
  void CloseHolder(Holder, LeasesAtClose) override {}
  EngineInfo Info() const override { return {}; }
};

WorkerTrouble TwoStuckWorkers() {
  manage::v1::Worker worker;
  worker.add_queues("mail");
  worker.add_queues("sms");
  return {.stuck = {worker, worker}};
}

TEST(ProblemFinderTest, OverviewShowsWhatTheCallerMayInspect) {
  OldSchedules engine;
  BlockingEngine blocking(&engine);
  const ProblemFinder::Problems found =
      ProblemFinder(&blocking, TwoStuckWorkers).Find(absl::Minutes(1));
  ASSERT_EQ(found->size(), 3u);
  EXPECT_TRUE(absl::StartsWith(found->back().message, "schedule daily of queue reports"));
  EXPECT_TRUE(absl::StrContains(found->back().message, "0 10 * * *")) << found->back().message;

  const struct {
    const char* permission;
    const char* queue;
    unsigned max_problems;
    const char* listed;
    unsigned total;
  } cases[] = {
      {"inspect:*", "", 0, "worker_stuck mail schedule_doubtful reports worker_stuck mail", 3},
      {"inspect:*", "", 2, "worker_stuck mail schedule_doubtful reports", 3},
      {"inspect:*", "reports", 0, "schedule_doubtful reports", 1},
      {"inspect:*", "sms", 1, "worker_stuck sms", 2},
      {"inspect:sms", "", 0, "worker_stuck sms worker_stuck sms", 2},
      {"inspect:other", "", 0, "", 0},
  };
  for (const auto& each : cases) {
    SCOPED_TRACE(&each - cases);
    const auth::Caller caller(
        {.name = "app", .permissions = auth::Permissions::Parse({each.permission}).value()});
    manage::v1::GetOverviewRequest request;
    request.set_queue(each.queue);
    request.set_max_problems(each.max_problems);
    manage::v1::Overview overview;
    const LeaderTable leaders(1);
    Overviews(&blocking, &leaders).Fill(caller, {}, *found, request, &overview);
    std::vector<std::string> words;
    for (const manage::v1::Problem& problem : overview.problems())
      words.insert(words.end(), {problem.kind(), problem.queue()});
    EXPECT_EQ(absl::StrJoin(words, " "), each.listed);
    EXPECT_EQ(overview.total_problems(), each.total);
  }
}

TEST(ProblemFinderTest, StuckOutboxNamesOnlyQueuesThatTheCallerMayInspect) {
  OldSchedules engine;
  engine.lanes = {{.target = "b",
                   .source = "a",
                   .entries = 7,
                   .state = {.refusal = OutcomeCode::kQueueFullJobs},
                   .waited = LogDuration::Seconds(61)},
                  {.target = "c", .source = "a", .entries = 1, .waited = LogDuration::Seconds(59)}};
  BlockingEngine blocking(&engine);
  const ProblemFinder::Problems found =
      ProblemFinder(&blocking, TwoStuckWorkers).Find(absl::Minutes(1));
  const std::string advice = ": the target is full. Add workers to it, or raise its max_jobs.";
  const std::pair<const char*, std::string> cases[] = {
      {"inspect:a,inspect:b", "b: 7 jobs from queue 'a' cannot enter queue 'b'" + advice},
      {"inspect:a", "a: 7 jobs from queue 'a' cannot enter another queue" + advice},
      {"inspect:b", "b: 7 jobs from another queue cannot enter queue 'b'" + advice},
      {"inspect:c", ""}};
  for (const auto& [permissions, expected] : cases) {
    const auth::Caller caller(
        {.name = "app", .permissions = auth::Permissions::Parse({permissions}).value()});
    manage::v1::Overview overview;
    const LeaderTable leaders(1);
    Overviews(&blocking, &leaders).Fill(caller, {}, *found, {}, &overview);
    std::string shown;
    for (const manage::v1::Problem& problem : overview.problems()) {
      EXPECT_EQ(problem.kind(), "outbox_stuck");
      shown += problem.queue() + ": " + problem.message();
    }
    EXPECT_EQ(shown, expected);
  }
}

// Each problem as "KIND QUEUE: MESSAGE".
std::vector<std::string> LinesOfProblems(ProblemFinder finder) {
  std::vector<std::string> lines;
  const ProblemFinder::Problems found = finder.Find(absl::Minutes(1));
  for (const FoundProblem& problem : *found) {
    lines.push_back(absl::StrCat(TypeOfProblem(problem.kind).name, " ", problem.queues.front(),
                                 ": ", problem.message));
  }
  return lines;
}

WorkerTrouble NoWorkerTrouble() { return {}; }

TEST(ProblemFinderTest, WorkerIsBlockedAfterTenSecondsAndTheProblemNamesTheLimit) {
  FakeEngine engine;
  engine.on_query = [](const Query&) { return QueryResult(); };
  BlockingEngine blocking(&engine);
  WorkerTrouble trouble;
  trouble.waits.completes = {{.queue = "brief", .jobs = 9, .waited = LogDuration::Seconds(10)},
                             {.queue = "a", .jobs = 3, .waited = LogDuration::Seconds(11)},
                             {.queue = "b",
                              .limit = CompleteLimit::kQuota,
                              .quota = "50 stored jobs",
                              .jobs = 1,
                              .waited = LogDuration::Seconds(11)}};
  EXPECT_EQ(LinesOfProblems(ProblemFinder(&blocking, [&trouble] { return trouble; })),
            (std::vector<std::string>{
                "worker_blocked a: workers cannot complete 3 jobs of queue 'a' because the outbox "
                "has no room for the follow-ups",
                "worker_blocked b: workers cannot complete 1 job of queue 'b' because the worker's "
                "token is limited to 50 stored jobs (delete jobs, or use a token with a higher "
                "limit)"}));
}

TEST(ProblemFinderTest, StuckOutboxNamesTheSizeOfAJobThatCanNeverFit) {
  for (const auto& [bytes, advice] :
       {std::pair(1001u,
                  "the first has 1001 bytes, more than the target's max_bytes. Raise that, or "
                  "delete the job with holdfast transit delete, so that it never runs"),
        {1000u, "the target is full. Add workers to it, or raise its max_bytes"}}) {
    FakeEngine engine;
    engine.on_query = [size = bytes](const Query& query) {
      QueryResult result;
      if (std::holds_alternative<LaneListQuery>(query)) {
        result.lanes = {{.target = "b",
                         .source = "a",
                         .entries = 2,
                         .state = {.refusal = OutcomeCode::kQueueFullBytes},
                         .waited = LogDuration::Seconds(61)}};
      } else if (const auto* const target = std::get_if<QueueQuery>(&query)) {
        EXPECT_EQ(target->queue, "b");
        QueueRecord& queue = result.queues.emplace_back();
        queue.options.max_bytes = 1000;
        queue.bytes = queue.flow.Mutable().oversized_bytes = kOversizedBytesMax;
      } else if (std::holds_alternative<JobListQuery>(query)) {
        result.jobs.emplace_back().job.payload_size_bytes = size;
      }
      return result;
    };
    BlockingEngine blocking(&engine);
    EXPECT_EQ(LinesOfProblems(ProblemFinder(&blocking, NoWorkerTrouble)),
              std::vector<std::string>{absl::StrCat(
                  "outbox_stuck b: 2 jobs from queue 'a' cannot enter queue 'b': ", advice)});
  }
}

// Only the batch on the second page is forgotten.
QueryResult TwoPagesOfBatches(const Query& query) {
  QueryResult result;
  const auto* const list = std::get_if<BatchListQuery>(&query);
  if (list == nullptr) return result;
  const LogTime opened = LogTime() + LogDuration::Seconds(1000);
  result.now = opened + LogDuration::Seconds(3601);
  result.more = list->after_queue != "q" || list->after_name != "young";
  if (result.more) {
    result.batches = {
        {.queue = "q", .name = "busy", .counts = {.total = 2, .done = 1}, .created = opened},
        {.queue = "q", .name = "closed", .state = BatchState::kClosed, .created = opened},
        {.queue = "q", .name = "young", .created = opened + LogDuration::Seconds(1)}};
  } else {
    result.batches = {{.queue = "r",
                       .name = "-my rows",
                       .counts = {.total = 2, .done = 1, .failed = 1},
                       .created = opened}};
  }
  return result;
}

TEST(ProblemFinderTest, BatchIsForgottenIfItIsOpenForAnHourAndHasNothingPending) {
  const std::vector<std::string> expected = {
      "batch_open r: batch '-my rows' of queue 'r' has no pending jobs but is still open. Closing "
      "it sends its follow-ups, and rejects further jobs. If no more will come, run: holdfast "
      "batch close -- r '-my rows'"};
  FakeEngine engine;
  engine.on_query = TwoPagesOfBatches;
  BlockingEngine blocking(&engine);
  EXPECT_EQ(LinesOfProblems(ProblemFinder(&blocking, NoWorkerTrouble)), expected);

  // In a placed cluster, a shard that is down hides only its own batches.
  const ProblemFinder::Shards placed = {
      .list =
          [] {
            return std::vector<ShardId>{ShardId(0), ShardId(1)};
          },
      .ask =
          [](std::span<const ShardId> shards, const Query& query) {
            std::vector<QueryResult> results;
            for (const ShardId shard : shards) {
              results.push_back(shard == ShardId(1) ? TwoPagesOfBatches(query) : QueryResult());
              if (shard == ShardId(0)) results.back().status = absl::UnavailableError("down");
            }
            return results;
          }};
  EXPECT_EQ(LinesOfProblems(ProblemFinder(placed, NoWorkerTrouble)), expected);
}

TEST(ProblemFinderTest, StuckChildrenAndResultsNameOnlyRealQueues) {
  FakeEngine engine;
  engine.on_query = [](const Query&) {
    constexpr LogDuration kLong = LogDuration::Seconds(61);
    QueryResult result;
    result.lanes = {{.target = "*b", .source = "#1", .entries = 2, .waited = kLong},
                    {.target = "#1", .source = "b", .entries = 1, .waited = kLong},
                    {.target = "#1", .source = "#0", .entries = 3, .waited = kLong}};
    return result;
  };
  BlockingEngine blocking(&engine);
  const std::string advice =
      ": the target's shard has not accepted them. Check holdfast cluster status";
  EXPECT_EQ(
      LinesOfProblems(ProblemFinder(&blocking, NoWorkerTrouble)),
      (std::vector<std::string>{
          "outbox_stuck b: 2 children cannot enter queue 'b'" + advice,
          "outbox_stuck b: 1 result from queue 'b' cannot reach the parent jobs" + advice,
          "outbox_stuck : 3 results from purged jobs cannot reach the parent jobs" + advice}));
}

TEST(ProblemFinderTest, GroupIsHeldIfItHasReadyJobsBehindAnHourOldSuspension) {
  FakeEngine engine;
  engine.on_query = [](const Query& query) {
    QueryResult result;
    result.now = LogTime() + LogDuration::Seconds(100'000);
    const auto add = [&result](uint64_t job, uint64_t ready, LogDuration span, int64_t age_s) {
      result.groups.push_back({.counts = {ready},
                               .wait = GroupWait::kRetry,
                               .wait_end = result.now + span + LogDuration::Seconds(-age_s),
                               .holding_job = JobId(job)});
    };
    if (std::holds_alternative<QueueListQuery>(query)) {
      QueueRecord& queue = result.queues.emplace_back();
      queue.name = "q";
      queue.flow.Mutable().suspended = 4;
      queue.groups.Mutable().waiting[static_cast<size_t>(GroupWait::kRetry)] = 4;
    } else if (std::holds_alternative<GroupListQuery>(query)) {
      add(1, 1, kSuspensionSpan, 3601);
      add(2, 1, kSuspensionSpan, 9000);
      add(3, 1, kSuspensionSpan, 3599);
      add(4, 0, kSuspensionSpan, 50'000);
      add(5, 1, LogDuration::Seconds(86'400), 0);
    }
    return result;
  };
  BlockingEngine blocking(&engine);
  EXPECT_EQ(LinesOfProblems(ProblemFinder(&blocking, NoWorkerTrouble)),
            std::vector<std::string>{
                "group_suspended q: queue 'q' has 2 groups whose ready jobs wait for a job that "
                "has been suspended for over an hour. Run: holdfast why 2"});
}

TEST(ProblemFinderTest, GroupsAreReadOnlyWhereOneCanBeFull) {
  FakeEngine engine;
  engine.on_query = [](const Query& query) {
    QueryResult result;
    if (std::holds_alternative<QueueListQuery>(query)) {
      for (const uint64_t cap : {0u, 2u, 9u}) {
        QueueRecord& queue = result.queues.emplace_back();
        queue.name = "q" + std::to_string(cap);
        queue.counts[0] = 8;
        queue.options.group_max_jobs = cap;
        queue.groups.Mutable().groups = 4;
      }
    } else if (const auto* const list = std::get_if<GroupListQuery>(&query)) {
      EXPECT_EQ(list->queue, "q2");
      for (const char* name : {"a", "b", "c", "d"}) {
        result.groups.push_back({.name = name, .counts = {2}});
      }
    }
    return result;
  };
  BlockingEngine blocking(&engine);
  EXPECT_EQ(
      LinesOfProblems(ProblemFinder(&blocking, NoWorkerTrouble)),
      std::vector<std::string>{"group_full q2: queue 'q2' rejects new jobs for the full groups "
                               "'a', 'b', 'c' and others. Run: holdfast why q2"});
}

TEST(ProblemFinderTest, SlowSearchDoesNotHoldUpItsCaller) {
  OldSchedules engine;
  BlockingEngine blocking(&engine);
  absl::Notification answer;
  ProblemFinder finder(&blocking, [&answer] {
    answer.WaitForNotification();
    return TwoStuckWorkers();
  });
  EXPECT_TRUE(finder.Find(absl::Milliseconds(1))->empty());
  answer.Notify();
  EXPECT_EQ(finder.Find(absl::Minutes(1))->size(), 3u);
}

}  // namespace
}  // namespace holdfast

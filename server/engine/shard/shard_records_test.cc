// Queries for finished jobs, results and progress, while their rows are hot, cold or unflushed.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "base/types.h"
#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

class RecordQueries : public testing::Test {
 protected:
  static TestNode::Options MostlyCold() {
    TestNode::Options options;
    options.machine.window_jobs_max = 8;
    options.machine.window_jobs_low = 4;
    options.machine.hot_jobs_max = 16;
    options.overlay_bytes_max = 64 << 20;
    return options;
  }

  RecordQueries() : node_(MostlyCold()) {
    node_.Start();
    node_.events().RunUntilIdle();
  }

  Outcome Execute(const CommandBody& body) {
    const auto answer = node_.Execute(body);
    EXPECT_TRUE(node_.Await(answer).status.ok());
    EXPECT_EQ(answer->outcome.code, OutcomeCode::kOk);
    return answer->outcome;
  }
  QueryResult Ask(Query query) {
    const auto answer = node_.Ask(std::move(query));
    EXPECT_TRUE(node_.Await(answer).status.ok()) << answer->status;
    return *answer;
  }
  QueryResult Find(JobId job) {
    return Ask(JobQuery{.job = job, .with_finished = true, .with_note = true});
  }
  static JobListQuery Records(uint32_t limit) {
    return {.queue = "q",
            .state = JobState::kBuried,
            .after = {},
            .limit = limit,
            .finished = true,
            .with_notes = true};
  }
  static JobNote NoteOf(const JobView& view) { return view.note.value_or(JobNote()); }

  JobId Add(uint32_t keep_seconds = 3600) {
    JobSpec spec;
    spec.keep_seconds = keep_seconds;
    spec.group = "acme";
    return node_.Enqueued(node_.Enqueue("q", "body", spec));
  }
  LeaseRef Lease(JobId job) {
    const ReserveJobCommand reserve = {.job = job, .holder = {}, .lease = {}};
    return {job, Execute(reserve).grants.at(0).job.token};
  }
  JobId Finish(JobId job, const std::string& result) {
    Execute(DeleteCommand{{Lease(job)}, {{ResultKind::kText, result}}, "host:1"});
    return job;
  }
  void MakeCold() {
    node_.Flush();
    node_.Crash();
    node_.Start();
  }

  void ExpectList(const std::map<JobId, std::string>& results, SetOrder order, Prng* prng) {
    std::vector<std::pair<JobId, std::string>> listed;
    JobListQuery query = Records(1);
    query.order = order;
    for (bool more = true; more && listed.size() <= results.size();) {
      query.limit = static_cast<uint32_t>(1 + prng->Below(12));
      const QueryResult page = Ask(query);
      for (const JobView& view : page.jobs) {
        EXPECT_EQ(view.queue + " " + view.group, "q acme");
        listed.emplace_back(view.job.id, NoteOf(view).value);
      }
      more = page.more && !page.jobs.empty();
      query.after = page.last;
    }
    if (order == SetOrder::kDescending) std::ranges::reverse(listed);
    EXPECT_EQ(listed, (decltype(listed)(results.begin(), results.end())));
  }

  TestNode node_;
};

TEST_F(RecordQueries, RecordIsFoundOnlyWhenAskedForAndUntilItExpires) {
  const JobId job = Finish(Add(10), "sent");
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(Ask(JobQuery{.job = job}).code, OutcomeCode::kJobNotFound);
    const JobView view = Find(job).jobs.at(0);
    EXPECT_TRUE(IsFinished(view.job) && view.keeps_record);
    EXPECT_EQ(view.queue + " " + view.group + " " + NoteOf(view).worker, "q acme host:1");
    EXPECT_EQ(NoteOf(view).value, "sent");
    EXPECT_TRUE(view.payload.bytes.ends_with("body"));
    const JobView bare =
        Ask(JobQuery{.job = job, .with_finished = true, .with_payload = false}).jobs.at(0);
    EXPECT_TRUE(bare.payload.bytes.empty() && !bare.note.has_value());
    MakeCold();
  }
  node_.events().RunFor(12'000'000);
  EXPECT_EQ(Find(job).code, OutcomeCode::kJobNotFound);
  EXPECT_TRUE(Ask(Records(10)).jobs.empty());
}

TEST_F(RecordQueries, ProgressIsReplacedAndOutlastsARestart) {
  const LeaseRef lease = Lease(Add(0));
  for (const char* text : {"row 1", "row 20"}) {
    Execute(TouchCommand{{lease}, {}, ProgressView{5, text}});
    EXPECT_EQ(NoteOf(Find(lease.job).jobs.at(0)).value, text);
    MakeCold();
    const JobView view = Find(lease.job).jobs.at(0);
    EXPECT_EQ(NoteOf(view).value, text);
    EXPECT_FALSE(view.keeps_record);
  }
}

TEST_F(RecordQueries, ProgressDoesNotShortenAnExtendedLease) {
  const LeaseRef lease = Lease(Add(0));
  const auto due = [&] { return Find(lease.job).jobs.at(0).job.due; };
  Execute(TouchCommand{{lease}, LogDuration::Seconds(7200)});
  const LogTime extended = due();
  Execute(TouchCommand{{lease}, {}, ProgressView{5, "row 1"}});
  EXPECT_EQ(due(), extended);
  Execute(TouchCommand{{lease}, LogDuration::Seconds(3600), ProgressView{6, "row 2"}});
  EXPECT_LT(due(), extended);
}

TEST_F(RecordQueries, OutboxEntryShowsAsFinishedIfItKeepsARecord) {
  const JobId kept = Add();
  const JobId plain = Add(0);
  Execute(MoveCommand{.queue = "q", .moves = {{kept, "other"}, {plain, "other"}}});
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(Find(plain).code, OutcomeCode::kJobNotFound);
    EXPECT_EQ(Ask(JobQuery{.job = kept}).code, OutcomeCode::kJobNotFound);
    const JobView view = Find(kept).jobs.at(0);
    EXPECT_TRUE(IsFinished(view.job) && view.job.ending == Ending::kMoved);
    EXPECT_EQ(view.queue + " " + view.group + " " + NoteOf(view).target, "q acme other");
    EXPECT_NEAR(static_cast<double>((view.job.expires - view.job.due).micros()), 3600e6, 10e6);
    MakeCold();
  }
}

TEST_F(RecordQueries, QueuesCountTheirRecordsAndHideTheirHistories) {
  EXPECT_EQ(Ask(Records(1)).code, OutcomeCode::kQueueNotFound);
  const JobId job = Add();
  EXPECT_EQ(Ask(Records(1)).code, OutcomeCode::kOk);
  Finish(job, std::string(1000, 'r'));
  MakeCold();
  for (const Query& query : {Query(QueueQuery{.queue = "q"}), Query(QueueListQuery()),
                             Query(QueueListQuery{.after = {}, .prefix = "q"})}) {
    const QueryResult result = Ask(query);
    ASSERT_EQ(result.queues.size(), 1U);
    EXPECT_EQ(result.queues[0].finished->jobs, 1U);
    EXPECT_GT(result.queues[0].finished->bytes, 1000U);
  }
  EXPECT_EQ(Ask(QueueQuery{.queue = "<q"}).code, OutcomeCode::kQueueNotFound);
  Execute(DeleteQueueCommand{"q"});
  EXPECT_EQ(Find(job).code, OutcomeCode::kJobNotFound);
}

TEST_F(RecordQueries, ResultsBoundAPageOnlyIfTheyAreRead) {
  for (int i = 0; i < 17; ++i) Finish(Add(), std::string(kResultBytesMax, 'r'));
  JobListQuery query = Records(100);
  const QueryResult page = Ask(query);
  EXPECT_EQ(page.jobs.size(), 15U);
  EXPECT_TRUE(page.more);
  query.payload_bytes_max = 1 << 20;
  EXPECT_EQ(Ask(query).jobs.size(), 3U);
  query.with_notes = false;
  EXPECT_EQ(Ask(query).jobs.size(), 17U);
}

TEST_F(RecordQueries, PagesAreThoseOfTheModel) {
  constexpr uint64_t kSeed = 43;
  Prng prng(kSeed);
  std::map<JobId, std::string> results;
  for (int step = 0; step < 250 && !HasFailure(); ++step) {
    SCOPED_TRACE(absl::StrCat("seed ", kSeed, ", step ", step));
    const std::string result = absl::StrCat(step, std::string(prng.Below(400), 'r'));
    const JobId job = Add();
    if (prng.Chance(1, 10)) node_.Flush();
    results[Finish(job, result)] = result;
    if (prng.Chance(1, 20)) MakeCold();
    if (prng.Chance(1, 60)) {
      Execute(PurgeQueueCommand{"q", kPurgeFinished});
      EXPECT_EQ(Find(job).code, OutcomeCode::kJobNotFound);
      results.clear();
    }
    if (prng.Chance(1, 4)) ExpectList(results, static_cast<SetOrder>(prng.Below(2)), &prng);
  }
}

}  // namespace
}  // namespace holdfast

// Queries by dedup key, while the key's row is hot, cold or changing.

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

class JobsByKey : public testing::TestWithParam<DedupScope> {
 protected:
  static TestNode::Options FewHotRows() {
    TestNode::Options options;
    options.machine.window_jobs_max = 8;
    options.machine.window_jobs_low = 4;
    options.machine.hot_jobs_max = 16;
    return options;
  }

  // The key "k" comes last, so that it is far outside of the windows after a restart.
  JobsByKey() : node_(FewHotRows()) {
    node_.Start();
    node_.OnLoop([&] { node_.shard().RaiseTo(kNewestLevel); });
    node_.events().RunUntilIdle();
    for (int i = 0; i < 30; ++i) Put(absl::StrCat("earlier-", i));
    job_ = Put("k");
  }

  Answer<ExecuteResult> BeginPut(const std::string& key) {
    JobSpec spec;
    spec.dedup_key = key;
    spec.dedup_scope = GetParam();
    spec.on_repeat = OnRepeat::kReplace;
    return node_.Enqueue("q", "body", spec);
  }
  JobId Put(const std::string& key) { return node_.Enqueued(BeginPut(key)); }
  void Do(CommandBody body) {
    const auto answer = node_.Execute(std::move(body));
    EXPECT_EQ(node_.Await(answer).status, absl::OkStatus());
    EXPECT_EQ(answer->outcome.code, OutcomeCode::kOk);
  }
  void Restart() {
    node_.Flush();
    node_.Crash();
    node_.Start();
  }
  void MakeCold() {
    Restart();
    EXPECT_EQ(node_.shard().machine().FindHotJob(job_), nullptr);
  }

  // 0: not found.
  JobId IdIn(const Answer<QueryResult>& answer) {
    EXPECT_EQ(node_.Await(answer).status, absl::OkStatus());
    EXPECT_EQ(answer->code, answer->jobs.empty() ? OutcomeCode::kJobNotFound : OutcomeCode::kOk);
    return answer->jobs.empty() ? JobId() : answer->jobs.front().job.id;
  }
  JobId Find(const std::string& key) {
    return IdIn(node_.Ask(JobKeyQuery{.queue = "q", .dedup_key = key}));
  }

  TestNode node_;
  JobId job_;
};

TEST_P(JobsByKey, HotAndColdKeysFindTheirJobs) {
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(Find("k"), job_);
    EXPECT_EQ(Find("unknown"), JobId());
    MakeCold();
  }
  Do(DeleteJobCommand{.jobs = {job_}});
  EXPECT_EQ(Find("k"), JobId());
}

TEST_P(JobsByKey, OnlyAWindowEndsWithTime) {
  MakeCold();
  node_.events().RunFor(301'000'000);
  EXPECT_EQ(Find("k"), GetParam() == DedupScope::kWindow ? JobId() : job_);
}

TEST_P(JobsByKey, AHandOutEndsOnlyAWaitingKey) {
  Do(ReserveJobCommand{.job = job_, .holder = {}, .lease = {}});
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(Find("k"), GetParam() == DedupScope::kWaiting ? JobId() : job_);
    node_.Flush();
    node_.Crash();
    node_.Start();
  }
}

// A stale query does not wait for the replacement, so both read the old rows.
TEST_P(JobsByKey, AReplacementDuringAColdReadIsFollowed) {
  MakeCold();
  node_.reader().Pause();
  const auto replacement = BeginPut("k");
  node_.events().RunUntilIdle();
  const auto found = node_.Ask(JobKeyQuery{.queue = "q", .dedup_key = "k", .stale = true});
  node_.events().RunUntilIdle();
  ASSERT_FALSE(found.has_value());
  node_.reader().Resume();
  const JobId successor = node_.Enqueued(replacement);
  const JobId id = IdIn(found);
  EXPECT_TRUE(id == job_ || id == successor) << id.value();
  EXPECT_EQ(Find("k"), successor);
}

TEST_P(JobsByKey, KeysOfADeletedQueueAreGone) {
  MakeCold();
  Do(DeleteQueueCommand{.queue = "q"});
  EXPECT_EQ(Find("k"), JobId());
  Put("another");
  EXPECT_EQ(Find("k"), JobId());
}

INSTANTIATE_TEST_SUITE_P(Scopes, JobsByKey,
                         testing::Values(DedupScope::kWindow, DedupScope::kWaiting,
                                         DedupScope::kDone, DedupScope::kNaming));

using JobsByNamingKey = JobsByKey;

TEST_P(JobsByNamingKey, TheNewestUnfinishedJobIsFound) {
  std::vector<JobId> jobs = {job_};
  const auto add = [&] {
    Do(ReserveJobCommand{.job = jobs.back(), .holder = {}, .lease = {}});
    Restart();
    jobs.push_back(Put("k"));
  };
  add();
  add();
  // The third job gets the alias of the first, so the aliases are out of order.
  Do(DeleteJobCommand{{job_}, ReservedJobs::kCancel});
  jobs.erase(jobs.begin());
  add();
  for (; !jobs.empty(); jobs.pop_back()) {
    EXPECT_EQ(Find("k"), jobs.back());
    Restart();
    EXPECT_EQ(Find("k"), jobs.back());
    Do(DeleteJobCommand{{jobs.back()}, ReservedJobs::kCancel});
  }
  EXPECT_EQ(Find("k"), JobId());
}

INSTANTIATE_TEST_SUITE_P(Scopes, JobsByNamingKey, testing::Values(DedupScope::kNaming));

}  // namespace
}  // namespace holdfast

// Lists of jobs and groups against a model, while their rows are hot, cold or unflushed.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/prng.h"
#include "gtest/gtest.h"
#include "queue/model/feature_level.h"
#include "queue/model/option_table.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

class GroupLists : public testing::Test {
 protected:
  struct ModelJob {
    std::string group;
    uint32_t priority = 0;
    JobState state = JobState::kReady;
  };

  static TestNode::Options MostlyCold() {
    TestNode::Options options;
    options.machine.window_jobs_max = 8;
    options.machine.window_jobs_low = 4;
    options.machine.hot_jobs_max = 16;
    return options;
  }

  GroupLists() : node_(MostlyCold()) {
    node_.Start();
    node_.events().RunUntilIdle();
    QueueOptions options;
    options.group_failure = GroupFailure::kStop;
    Execute(PutQueueOptionsCommand{"q", options, kGroupOptionFields});
  }

  void Execute(const CommandBody& body) {
    const auto answer = node_.Execute(body);
    ASSERT_TRUE(node_.Await(answer).status.ok());
  }
  QueryResult Ask(Query query) {
    const auto answer = node_.Ask(std::move(query));
    EXPECT_TRUE(node_.Await(answer).status.ok());
    return *answer;
  }
  std::string AnyGroup() { return prng_.Chance(1, 4) ? "" : absl::StrCat("g", prng_.Below(25)); }

  void Change() {
    const uint64_t kind = prng_.Below(100);
    if (kind < 55 || jobs_.empty()) {
      const std::string group = AnyGroup();
      JobSpec spec;
      spec.group = group;
      spec.priority = static_cast<uint32_t>(prng_.Below(3));
      spec.buried = prng_.Chance(1, 10);
      jobs_[node_.Enqueued(node_.Enqueue("q", "job", spec))] = {
          group, spec.priority, spec.buried ? JobState::kBuried : JobState::kReady};
    } else if (kind < 80) {
      const auto job = jobs_.lower_bound(JobId(prng_.Below(jobs_.rbegin()->first.value() + 1)));
      Execute(DeleteJobCommand{.jobs = {job->first}, .reserved = ReservedJobs::kCancel});
      jobs_.erase(job);
    } else if (kind < 93) {
      ReserveTheJobInTurn();
    } else if (kind < 99) {
      node_.Flush();
      if (keeps_deleted_rows_) snapshots_.push_back(node_.store().Snapshot());
      if (kind < 96) return;
      node_.Crash();
      node_.Start();
    } else {
      const JobState state = prng_.Chance(1, 3) ? JobState::kReady : JobState::kBuried;
      Execute(PurgeQueueCommand{"q", static_cast<uint8_t>(1 << static_cast<int>(state))});
      std::erase_if(jobs_, [state](const auto& job) { return job.second.state == state; });
    }
  }

  void ReserveTheJobInTurn() {
    const QueryResult next = Ask(JobListQuery{.queue = "q", .after = {}, .in_turn = true});
    const auto answer = node_.Reserve("q", absl::ZeroDuration());
    for (const Grant& grant : node_.Await(answer).outcome.grants) {
      ASSERT_EQ(next.jobs.size(), 1u);
      EXPECT_EQ(next.jobs[0].job.id, grant.job.id);
      EXPECT_EQ(next.jobs[0].group, jobs_.at(grant.job.id).group);
      jobs_.at(grant.job.id).state = JobState::kReserved;
      ++turns_;
    }
  }

  // In the order of a list. The buried jobs were buried when they were enqueued.
  std::vector<JobId> Expected(JobState state, const std::string& group) const {
    std::vector<JobId> ids;
    for (const auto& [id, job] : jobs_) {
      if (job.state == state && (group.empty() || job.group == group)) ids.push_back(id);
    }
    if (state != JobState::kReady) return ids;
    std::stable_sort(ids.begin(), ids.end(), [this](JobId a, JobId b) {
      return jobs_.at(a).priority < jobs_.at(b).priority;
    });
    return ids;
  }

  void CheckJobs(JobState state, const std::string& group, SetOrder order) {
    JobListQuery query = {
        .queue = "q", .state = state, .after = {}, .order = order, .group = group};
    std::vector<JobId> ids;
    for (bool more = true; more && ids.size() <= jobs_.size();) {
      query.limit = static_cast<uint32_t>(1 + prng_.Below(12));
      const QueryResult page = Ask(query);
      ASSERT_LE(page.jobs.size(), query.limit);
      for (const JobView& view : page.jobs) {
        ids.push_back(view.job.id);
        EXPECT_EQ(view.group, jobs_[view.job.id].group);
      }
      more = page.more;
      ASSERT_TRUE(!more || !page.jobs.empty());
      query.after = page.last;
    }
    if (order == SetOrder::kDescending) std::reverse(ids.begin(), ids.end());
    EXPECT_EQ(ids, Expected(state, group)) << "group '" << group << "'";
  }

  void CheckGroups(GroupListQuery query) {
    using Counts = std::array<uint64_t, kJobStates>;
    std::map<std::string, Counts> counts;
    for (const auto& [id, job] : jobs_) ++counts[job.group][static_cast<size_t>(job.state)];
    std::vector<std::pair<std::string, Counts>> expected;
    for (const auto& [name, of_group] : counts) {
      const bool waits = of_group[static_cast<size_t>(JobState::kBuried)] > 0;
      if (name.empty() || !name.starts_with(query.prefix) || (query.only_waiting && !waits))
        continue;
      if (query.name.empty() || query.name == name) expected.emplace_back(name, of_group);
    }
    const auto first = [this](JobState state, const std::string& group) {
      const std::vector<JobId> ids = Expected(state, group);
      return ids.empty() ? JobId() : ids[0];
    };
    std::vector<std::pair<std::string, Counts>> listed;
    for (int pages = 0; pages < 100; ++pages) {
      query.limit = static_cast<uint32_t>(1 + prng_.Below(6));
      const QueryResult page = Ask(query);
      ASSERT_LE(page.groups.size(), query.limit);
      for (const JobGroupView& view : page.groups) {
        listed.emplace_back(view.name, view.counts);
        EXPECT_EQ(view.next_job, first(JobState::kReady, view.name));
        EXPECT_EQ(view.holding_job, first(JobState::kBuried, view.name));
        EXPECT_EQ(view.wait, view.holding_job == JobId() ? GroupWait::kNone : GroupWait::kBuried);
      }
      if (!page.more) break;
      query.after = page.last_group;
    }
    EXPECT_EQ(listed, expected);
    CheckOrders(query);
  }

  // An ordered list is the start of the whole list, once that is sorted.
  void CheckOrders(GroupListQuery query) {
    query.after = {};
    query.limit = 1000;
    const std::vector<JobGroupView> all = Ask(query).groups;
    for (const GroupOrder order : {GroupOrder::kBacklog, GroupOrder::kAge}) {
      std::vector<JobGroupView> sorted = all;
      std::ranges::stable_sort(
          sorted, {}, [order](const JobGroupView& view) { return RankOfGroup(view, order); });
      query.order = order;
      query.limit = 3;
      const QueryResult top = Ask(query);
      EXPECT_FALSE(top.more);
      ASSERT_EQ(top.groups.size(), std::min<size_t>(3, all.size()));
      for (size_t i = 0; i < top.groups.size(); ++i) EXPECT_EQ(top.groups[i].name, sorted[i].name);
    }
  }

  void Run(uint64_t seed) {
    prng_ = Prng(seed);
    for (int step = 0; step < 500 && !HasFailure(); ++step) {
      SCOPED_TRACE(absl::StrCat("seed ", seed, ", step ", step));
      Change();
      if (!prng_.Chance(1, 4)) continue;
      for (const JobState state : {JobState::kReady, JobState::kBuried}) {
        const auto order = static_cast<SetOrder>(prng_.Below(2));
        CheckJobs(state, "", order);
        CheckJobs(state, AnyGroup(), order);
      }
      CheckGroups({.queue = "q",
                   .prefix = prng_.Chance(1, 2) ? "g1" : "",
                   .only_waiting = prng_.Chance(1, 2)});
      CheckGroups({.queue = "q", .name = AnyGroup()});
    }
    EXPECT_GT(turns_, 10);
  }

  TestNode node_;
  Prng prng_{0};
  std::map<JobId, ModelJob> jobs_;
  int turns_ = 0;
  bool keeps_deleted_rows_ = false;  // the store's scans then stop early
  std::vector<std::shared_ptr<const StateSnapshot>> snapshots_;
};

TEST_F(GroupLists, AreThoseOfTheModelSeed1) { Run(1); }
TEST_F(GroupLists, AreThoseOfTheModelSeed2) { Run(2); }
TEST_F(GroupLists, AreThoseOfTheModelSeed3) { Run(3); }

TEST_F(GroupLists, AreThoseOfTheModelAmongDeletedRows) {
  keeps_deleted_rows_ = true;
  Run(4);
}

TEST_F(GroupLists, MissingQueueIsNotFound) {
  EXPECT_EQ(Ask(GroupListQuery{.queue = "other"}).code, OutcomeCode::kQueueNotFound);
  EXPECT_EQ(Ask(JobListQuery{.queue = "other", .after = {}, .group = "g"}).code,
            OutcomeCode::kQueueNotFound);
}

}  // namespace
}  // namespace holdfast

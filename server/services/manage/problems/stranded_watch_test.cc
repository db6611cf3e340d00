#include "server/services/manage/problems/stranded_watch.h"

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/testing/fake_engine.h"

namespace holdfast {
namespace {

// Where a child is, in the order of its path.
enum class ChildPlace : uint8_t {
  kSent,
  kQueue,
  kPurged,
  kEnding,
  kStopping,
  kStopped,
  kResult,
  kArrived,
  kLost
};

// The queue "parents" is in shard 0 of 16, so its Nth job has the id 16 * N. Each has called the
// queue "children" once. The fields change only between rounds, or on the engine's thread.
class StrandedWatchTest : public testing::Test {
 protected:
  StrandedWatchTest() {
    engine_.on_query = [this](const Query& query) {
      if (++queries_ == moves_at_) children_[1] = moves_to_;
      QueryResult result;
      result.now = now_;
      std::visit([&](const auto& asked) { Respond(asked, &result); }, query);
      return result;
    };
  }

  JobView Parent(uint64_t number) const {
    JobView view;
    view.job.id = JobId(16 * number);
    view.job.state = JobState::kDelayed;
    view.job.due = LogTime() + LogDuration::Micros(static_cast<int64_t>(number)) + kSuspensionSpan;
    view.job.kin.steps = 1;
    view.job.kin.open_children = children_.at(number) == ChildPlace::kArrived ? 0 : 1;
    if (has_timers_) {
      view.job.flow = {.is_suspended = 1, .needs_waits = 1};
      view.job.delay = LogDuration::Seconds(60);
      view.job.due = now_ + view.job.delay;
    }
    return view;
  }

  template <class Other>
  void Respond(const Other&, QueryResult*) const {}
  void Respond(const TotalsQuery&, QueryResult* result) const {
    result->totals.enqueued = ids_;
    result->totals.garbage_jobs = children_.begin()->second == ChildPlace::kPurged ? 1 : 0;
  }
  void Respond(const QueueQuery&, QueryResult* result) const {
    if (has_timers_) result->queues.emplace_back().flow.Mutable().timed = 1;
  }
  void Respond(const JobQuery& query, QueryResult* result) const {
    result->jobs = {Parent(query.job.value() / 16)};
  }
  void Respond(const StepListQuery& query, QueryResult* result) const {
    result->jobs = {Parent(query.job.value() / 16)};
    result->step_rows = {EncodeStepRow(
        {now_, EncodeStep({.kind = StepKind::kCall, .name = "call", .queue = "children"})})};
  }
  void Respond(const JobKeyQuery& query, QueryResult* result) const {
    if (is_down_) result->status = absl::UnavailableError("no leader");
    const ChildPlace place = children_.at(ParentInKey(query.dedup_key).value() / 16);
    if (place == ChildPlace::kQueue && !is_down_) result->jobs.emplace_back();
  }
  void Respond(const JobListQuery& query, QueryResult* result) const {
    if (query.queue != "parents") return ListLane(query.queue, result);
    if (has_timers_ && query.after.key > Parent(1).job.due.micros()) return;
    const uint64_t after = query.after.id == kJobIdEnd ? 0 : query.after.id / 16;
    for (auto child = children_.upper_bound(after); child != children_.end(); ++child) {
      result->more = result->jobs.size() == query.limit;
      if (result->more) return;
      result->last = ListKeyOf(result->jobs.emplace_back(Parent(child->first)).job);
    }
  }

  // Only the first parent's child is ever in a lane.
  void ListLane(const std::string& lane, QueryResult* result) const {
    const ChildPlace place = children_.begin()->second;
    const std::string purged = ShardEnd(ShardOfQueue("children", 16));
    if (place == ChildPlace::kSent && lane == ">*children #0") {
      result->jobs.emplace_back().job.created = SuspendedSince(Parent(1).job);
    } else if ((place == ChildPlace::kEnding && lane == ">! " + purged) ||
               (place == ChildPlace::kStopping && lane == ">!! children") ||
               (place == ChildPlace::kStopped && lane == ">! children") ||
               (place == ChildPlace::kResult && lane == ">#0 children")) {
      Job& child = result->jobs.emplace_back().job;
      child.kin.depth = 1;
      child.part_of = BatchOrParent::OfParent(JobId(16));
    }
  }

  static std::string Round(StrandedWatch* watch) {
    std::string text;
    for (const StrandedJobs& found : watch->Find({"parents"}, absl::Minutes(5))) {
      absl::StrAppend(&text, found.may_be_more ? "at least " : "", found.jobs, ":");
      for (const JobId id : found.ids) absl::StrAppend(&text, " ", id.value() / 16);
    }
    return text;
  }
  std::string FirstRound() {
    StrandedWatch watch(&blocking_);
    queries_ = 0;
    return Round(&watch);
  }

  const LogTime now_ = LogTime() + LogDuration::Seconds(1000);
  std::map<uint64_t, ChildPlace> children_ = {{1, ChildPlace::kLost}};  // by the parent's number
  uint64_t ids_ = uint64_t{1} << 32;
  bool has_timers_ = false;
  bool is_down_ = false;
  int moves_at_ = 0;  // the query before which the first child moves
  ChildPlace moves_to_ = ChildPlace::kLost;
  std::atomic<int> queries_ = 0;
  FakeEngine engine_;
  BlockingEngine blocking_{&engine_};
};

TEST_F(StrandedWatchTest, ReadsNoJobUnlessThereAreSuspendedOnesAndIdsHaveJumped) {
  StrandedWatch watch(&blocking_);
  EXPECT_TRUE(watch.Find({}, absl::Minutes(5)).empty());
  EXPECT_EQ(queries_, 0);
  ids_ = 1'000'000'000;
  EXPECT_EQ(Round(&watch), "");
  EXPECT_EQ(queries_, 1);
  ids_ += uint64_t{1} << 32;
  EXPECT_EQ(Round(&watch), "1: 1");
}

TEST_F(StrandedWatchTest, ChildThatMovesAtAnyMomentIsNeverLost) {
  ASSERT_EQ(FirstRound(), "1: 1");
  const int queries = queries_;
  for (int from = 0; from <= static_cast<int>(ChildPlace::kArrived); ++from) {
    for (int to = from; to <= static_cast<int>(ChildPlace::kArrived); ++to) {
      for (moves_at_ = 1; moves_at_ <= queries; ++moves_at_) {
        children_[1] = static_cast<ChildPlace>(from);
        moves_to_ = static_cast<ChildPlace>(to);
        ASSERT_EQ(FirstRound(), "") << from << " to " << to << " at query " << moves_at_;
      }
    }
  }
}

TEST_F(StrandedWatchTest, UnclearJobIsJudgedInALaterRound) {
  StrandedWatch watch(&blocking_);
  children_ = {{1, ChildPlace::kResult}, {2, ChildPlace::kLost}};
  is_down_ = true;
  EXPECT_EQ(Round(&watch), "");
  is_down_ = false;
  EXPECT_EQ(Round(&watch), "at least 1: 2");
  children_[1] = ChildPlace::kLost;
  EXPECT_EQ(Round(&watch), "2: 1 2");
  is_down_ = true;
  EXPECT_EQ(Round(&watch), "2: 1 2");
  children_ = {{1, ChildPlace::kArrived}, {2, ChildPlace::kArrived}};
  EXPECT_EQ(Round(&watch), "");
}

TEST_F(StrandedWatchTest, FindsALaterSuspensionWithATimerAndCountsItOnce) {
  has_timers_ = true;
  StrandedWatch watch(&blocking_);
  children_[1] = ChildPlace::kArrived;
  EXPECT_EQ(Round(&watch), "");
  children_[1] = ChildPlace::kLost;
  for (int round = 0; round < 30; ++round) Round(&watch);
  EXPECT_EQ(Round(&watch), "1: 1");
}

TEST_F(StrandedWatchTest, PassesOnceThroughAllPagesAfterEachRecovery) {
  for (uint64_t number = 1; number <= 1000; ++number) children_[number] = ChildPlace::kQueue;
  children_[7] = children_[1000] = ChildPlace::kLost;
  StrandedWatch watch(&blocking_);
  EXPECT_EQ(Round(&watch), "2: 7 1000");
  children_[7] = children_[1000] = ChildPlace::kArrived;
  EXPECT_EQ(Round(&watch), "");
  queries_ = 0;
  EXPECT_EQ(Round(&watch), "");
  EXPECT_EQ(queries_, 1);

  for (uint64_t number = 301; number <= 550; ++number) children_[number] = ChildPlace::kLost;
  ids_ += (uint64_t{1} << 32) - 1000;
  EXPECT_EQ(Round(&watch), "250:");
}

}  // namespace
}  // namespace holdfast

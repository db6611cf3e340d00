#include "server/frontend/beanstalk/inquiry.h"

#include <variant>

#include "gtest/gtest.h"
#include "server/engine/engine.h"
#include "server/engine/testing/fake_engine.h"
#include "server/frontend/beanstalk/node_view.h"
#include "server/frontend/beanstalk/request.h"

namespace holdfast::beanstalk {
namespace {

using Progress = Inquiry::Progress;

class InquiryTest : public ::testing::Test {
 protected:
  Inquiry Ask(std::string_view line) { return Inquiry(ParseLine(line, 100), "mine", &node_); }
  // A queue with one ready job.
  static QueueRecord Queue(const std::string& name) {
    QueueRecord queue;
    queue.name = name;
    queue.counts[static_cast<int>(JobState::kReady)] = 1;
    return queue;
  }

  FakeEngine engine_;
  NodeView node_{NodeView::Options{.engine = &engine_, .address = "", .grpc_address = ""}};
  std::string reply_;
};

TEST_F(InquiryTest, PeekReadyLooksAtTheUsedTube) {
  Inquiry peek = Ask("peek-ready");
  EXPECT_FALSE(peek.NeedsOthers());
  const auto query = std::get<JobListQuery>(peek.NextQuery());
  EXPECT_EQ(query.queue, "mine");
  EXPECT_EQ(query.state, JobState::kReady);
  QueryResult found;
  found.jobs.emplace_back().job.id = JobId(7);
  found.jobs.front().payload = FakeEngine::MakePayload("body");
  EXPECT_EQ(*peek.Take(found, &reply_), Progress::kReplied);
  EXPECT_EQ(reply_, "FOUND 7 4\r\nbody\r\n");
}

TEST_F(InquiryTest, ATubeThatNobodyUsesAndThatHasNoJobsIsNotFound) {
  Inquiry stats = Ask("stats-tube other");
  ASSERT_TRUE(stats.NeedsOthers());
  stats.SetOthers(std::make_shared<const ClientTotals>());
  EXPECT_FALSE(stats.NeedsOthers());
  EXPECT_EQ(std::get<QueueQuery>(stats.NextQuery()).queue, "other");
  EXPECT_EQ(*stats.Take(QueryResult(), &reply_), Progress::kReplied);
  EXPECT_EQ(reply_, "NOT_FOUND\r\n");
}

TEST_F(InquiryTest, AListHasTubesInUseAndThenThoseWithJobs) {
  Inquiry list = Ask("list-tubes");
  ClientTotals others;
  others.tubes["elsewhere"].users = 1;
  list.SetOthers(std::make_shared<const ClientTotals>(others));
  QueryResult page;
  page.queues = {Queue("a"), Queue("default")};
  page.more = true;
  EXPECT_EQ(*list.Take(page, &reply_), Progress::kNeedsMore);
  EXPECT_EQ(reply_, "");
  EXPECT_EQ(std::get<QueueListQuery>(list.NextQuery()).after, "default");
  page.queues = {Queue("elsewhere"), Queue("z")};
  page.more = false;
  EXPECT_EQ(*list.Take(page, &reply_), Progress::kReplied);
  EXPECT_EQ(reply_, "OK 34\r\n---\n- default\n- elsewhere\n- a\n- z\n\r\n");
}

TEST_F(InquiryTest, StatsAskForTotalsAndThenForQueues) {
  Inquiry stats = Ask("stats");
  stats.SetOthers(std::make_shared<const ClientTotals>());
  EXPECT_TRUE(std::holds_alternative<TotalsQuery>(stats.NextQuery()));
  EXPECT_EQ(*stats.Take(QueryResult(), &reply_), Progress::kNeedsMore);
  EXPECT_TRUE(std::holds_alternative<QueueListQuery>(stats.NextQuery()));
  QueryResult queues;
  queues.queues = {Queue("a")};
  EXPECT_EQ(*stats.Take(queues, &reply_), Progress::kReplied);
  EXPECT_NE(reply_.find("\ncurrent-tubes: 2\n"), std::string::npos) << reply_;
}

}  // namespace
}  // namespace holdfast::beanstalk

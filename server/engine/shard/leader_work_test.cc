#include "server/engine/shard/leader_work.h"

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

// Records its calls: "(" for a start, "." for a run of entries, ")" for a stop.
struct RecordingWork final : LeaderWork {
  void OnLeaderStart() override { calls += '('; }
  void OnApplied() override {
    ++entries;
    if (!calls.ends_with('.')) calls += '.';
  }
  void OnLeaderStop() override { calls += ')'; }

  std::string calls;
  int entries = 0;
};

class LeaderWorkTest : public ::testing::Test {
 protected:
  LeaderWorkTest() : node_({}) { EXPECT_TRUE(node_.StartFollowing().ok()); }

  void Add(LeaderWork* work) {
    node_.OnLoop([&] { node_.shard().works()->Add(work); });
  }
  void Remove(LeaderWork* work) {
    node_.OnLoop([&] { node_.shard().works()->Remove(work); });
  }
  void Lead() {
    node_.OnLoop([&] { node_.log().Lead(); });
    node_.events().RunUntilIdle();
  }
  void StepDown() {
    node_.OnLoop([&] { node_.log().StopLeading(absl::UnavailableError("another node leads")); });
    node_.events().RunUntilIdle();
  }
  void CommitAnotherLeadersEntry() {
    node_.OnLoop([&] {
      node_.log().Replace(raft::EntryType::kNoOp, "");
      node_.log().Commit();
    });
    node_.events().RunUntilIdle();
  }
  void Enqueue() { node_.Enqueued(node_.Enqueue("mail", "x")); }
  Answer<ExecuteResult> SubmitAsWork() {
    Answer<ExecuteResult> answer;
    node_.OnLoop([&] {
      Submission submission;
      submission.command =
          EncodeCommand({.request = {}, .body = KickCommand{.queue = "mail", .bound = 1}});
      submission.done = answer.Done();
      node_.shard().works()->Submit(std::move(submission));
    });
    node_.events().RunUntilIdle();
    return answer;
  }

  RecordingWork work_;
  RecordingWork other_;
  TestNode node_;
};

TEST_F(LeaderWorkTest, RunsOnlyBetweenAnElectionAndTheLossOfLeadership) {
  Add(&work_);
  CommitAnotherLeadersEntry();
  EXPECT_EQ(work_.calls, "");
  Lead();
  EXPECT_EQ(work_.calls, "(");
  Enqueue();
  Enqueue();
  EXPECT_EQ(work_.entries, 2);
  StepDown();
  CommitAnotherLeadersEntry();
  EXPECT_EQ(work_.calls, "(.)");
  Lead();
  EXPECT_EQ(work_.calls, "(.)(");
}

TEST_F(LeaderWorkTest, WorksComeAndGoIndependently) {
  Add(&work_);
  Lead();
  Add(&other_);
  EXPECT_EQ(other_.calls, "(");
  Remove(&work_);
  Enqueue();
  StepDown();
  Remove(&other_);
  Lead();
  EXPECT_EQ(work_.calls, "()");
  EXPECT_EQ(other_.calls, "(.)");
}

TEST_F(LeaderWorkTest, IsNotCalledAfterTheNodeHasStopped) {
  Add(&work_);
  Lead();
  node_.OnLoop([&] { node_.shard().Stop(); });
  EXPECT_EQ(work_.calls, "()");
  StepDown();
  Lead();
  EXPECT_EQ(work_.calls, "()");
}

TEST_F(LeaderWorkTest, CommandsRunOnTheLeaderAndAreRefusedElsewhere) {
  EXPECT_TRUE(absl::IsUnavailable(SubmitAsWork()->status));
  Lead();
  Enqueue();
  EXPECT_TRUE(SubmitAsWork()->status.ok());
}

TEST_F(LeaderWorkTest, CommandsDoNotFollowATransferOfLeadership) {
  Add(&work_);
  Lead();
  node_.log().SetCommits(ScriptedLog::Commits::kByHand);
  const Answer<ExecuteResult> in_flight = SubmitAsWork();
  node_.log().RefuseProposals(absl::UnavailableError("leadership is being handed over"));
  EXPECT_TRUE(absl::IsUnavailable(SubmitAsWork()->status));
  EXPECT_EQ(work_.calls, "(") << "the transfer may still fail";
  StepDown();
  EXPECT_FALSE(in_flight.has_value());
  CommitAnotherLeadersEntry();
  EXPECT_TRUE(absl::IsUnavailable(in_flight->status));
  EXPECT_EQ(work_.calls, "()");
}

}  // namespace
}  // namespace holdfast

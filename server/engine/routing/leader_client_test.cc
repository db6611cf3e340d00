// The leader clients of three nodes without threads: one log that all apply, one of them leads, and
// the connections between them break as the test says.

#include "server/engine/routing/leader_client.h"

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/routing/forward/forward_server.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

constexpr int64_t kSecond = 1'000'000;

// What is between a node and the one that leads: carries requests when the test lets it.
class Wire final : public Forwarder {
 public:
  struct Request {
    ReplicaId to;
    std::shared_ptr<const std::string> bytes;
    Done done;
  };

  void Forward(ReplicaId to, ShardId, std::shared_ptr<const std::string> bytes,
               Done done) override {
    requests.push_back({to, std::move(bytes), std::move(done)});
  }

  std::vector<Request> requests;  // on their way
};

ReplicaId OtherReplica() { return ReplicaId(2); }

// A node that follows, and beside it the one that leads, each with a log of its own to which the
// test writes the same entries: the leader's.
class LeaderClientTest : public ::testing::Test {
 protected:
  LeaderClientTest()
      : here_({.self = ReplicaId(1), .forwarder = &wire_}), there_({.self = OtherReplica()}) {
    CHECK_EQ(here_.StartFollowing(), absl::OkStatus());
    there_.Start();
    server_ =
        std::make_unique<ForwardServer>(ForwardServer::Options(), &there_.loop(), &there_.shard());
    here_.OnLoop([&] { here_.leader_client().OnLeader(OtherReplica()); });
    Settle();
  }

  // What the leader's log has and the follower's has not is applied there.
  void Replicate() {
    while (here_.log().last() < there_.log().committed()) {
      const raft::Entry entry = there_.log().entry(Next(here_.log().last()));
      here_.log().Replace(entry.type, *entry.data);
      here_.Commit();
    }
    here_.events().RunUntilIdle();
  }
  void Settle() {
    here_.events().RunUntilIdle();
    there_.events().RunUntilIdle();
    Replicate();
  }
  // Takes all requests that are on their way.
  std::vector<Wire::Request> TakeRequests() {
    here_.events().RunUntilIdle();
    return std::exchange(wire_.requests, {});
  }
  // The leader's answers to them, in order. They are not delivered.
  std::vector<std::shared_ptr<const std::string>> Execute(
      const std::vector<Wire::Request>& requests) {
    auto replies = std::make_shared<std::vector<std::shared_ptr<const std::string>>>();
    for (const Wire::Request& request : requests) {
      there_.OnLoop([&] {
        server_->Handle(request.bytes, [replies](std::shared_ptr<const std::string> reply) {
          replies->push_back(std::move(reply));
        });
      });
    }
    there_.events().RunUntilIdle();
    EXPECT_EQ(replies->size(), requests.size());
    return *replies;
  }
  void Deliver(Wire::Request request, Forwarder::Result result,
               std::shared_ptr<const std::string> reply = nullptr) {
    here_.OnLoop([&] { std::move(request.done)(result, std::move(reply)); });
    here_.events().RunUntilIdle();
  }
  // Carries everything there and back until nothing is on its way.
  void Carry() {
    for (int round = 0; round < 20; ++round) {
      std::vector<Wire::Request> requests = TakeRequests();
      if (requests.empty()) break;
      const auto replies = Execute(requests);
      for (size_t i = 0; i < requests.size(); ++i) {
        Deliver(std::move(requests[i]), Forwarder::Result::kReplied, replies[i]);
      }
      Replicate();
    }
    here_.events().RunUntilIdle();
  }
  // Opens the client's session and leaves one request on its way: the command itself.
  Wire::Request OneRequest() {
    for (;;) {
      std::vector<Wire::Request> requests = TakeRequests();
      CHECK_EQ(requests.size(), 1u);
      const auto decoded = DecodeForwardRequest(*requests[0].bytes);
      if (DecodeCommand(decoded->command)->command.request.has_session()) {
        return std::move(requests[0]);
      }
      const auto replies = Execute(requests);
      Deliver(std::move(requests[0]), Forwarder::Result::kReplied, replies[0]);
    }
  }
  uint64_t Ready(TestNode& node) {
    const QueueRecord* queue = node.shard().machine().FindQueue("mail");
    return queue == nullptr ? 0 : queue->counts[static_cast<int>(JobState::kReady)];
  }

  Wire wire_;
  TestNode here_;   // follows
  TestNode there_;  // leads
  std::unique_ptr<ForwardServer> server_;
};

TEST_F(LeaderClientTest, CommandsAreExecutedWhereTheShardLeads) {
  const auto enqueue = here_.Enqueue("mail", "hello");
  Carry();
  EXPECT_NE(here_.Enqueued(enqueue), JobId());
  EXPECT_EQ(Ready(there_), 1u);
  EXPECT_EQ(Ready(here_), 1u);
  const auto reserve = here_.Reserve("mail", absl::ZeroDuration());
  Carry();
  ASSERT_EQ(reserve->payloads.size(), 1u);
  EXPECT_EQ(DecodePayload(reserve->payloads[0].bytes)->body, "hello");
}

TEST_F(LeaderClientTest, LeaderThatLagsInAnUpgradeIsUnavailable) {
  const auto end_holds = [&] {
    const auto result =
        here_.Execute(PauseQueueCommand{.queue = "mail", .duration = {}, .ends_only_holds = true});
    Carry();
    return here_.Await(result).status.code();
  };
  EXPECT_EQ(end_holds(), absl::StatusCode::kUnimplemented);
  here_.OnLoop([&] { here_.shard().RaiseTo(kNewestLevel); });
  EXPECT_EQ(end_holds(), absl::StatusCode::kUnavailable);
  there_.OnLoop([&] { there_.shard().RaiseTo(kNewestLevel); });
  EXPECT_EQ(end_holds(), absl::StatusCode::kOk);
}

TEST_F(LeaderClientTest, WhatWasNotSentIsSentAgain) {
  const auto enqueue = here_.Enqueue("mail", "x");
  Deliver(OneRequest(), Forwarder::Result::kNotSent);
  EXPECT_TRUE(TakeRequests().empty()) << "not without a pause";
  here_.events().RunFor(kSecond / 10);
  Carry();
  EXPECT_NE(here_.Enqueued(enqueue), JobId());
  EXPECT_EQ(Ready(there_), 1u);
}

TEST_F(LeaderClientTest, WhatMayHaveBeenExecutedIsExecutedOnce) {
  const auto enqueue = here_.Enqueue("mail", "x");
  Wire::Request request = OneRequest();
  std::vector<Wire::Request> sent;
  sent.push_back(std::move(request));
  Execute(sent);  // and the answer is lost
  EXPECT_EQ(Ready(there_), 1u);
  Deliver(std::move(sent[0]), Forwarder::Result::kUnknown);
  here_.events().RunFor(kSecond / 10);
  Carry();
  EXPECT_NE(here_.Enqueued(enqueue), JobId());
  EXPECT_EQ(Ready(there_), 1u);
}

TEST_F(LeaderClientTest, AReserveWhoseAnswerWasLostGivesTheSameJob) {
  here_.Enqueue("mail", "x");
  Carry();
  const auto reserve = here_.Reserve("mail", absl::ZeroDuration());
  std::vector<Wire::Request> sent;
  sent.push_back(OneRequest());
  Execute(sent);
  EXPECT_EQ(Ready(there_), 0u);
  Deliver(std::move(sent[0]), Forwarder::Result::kUnknown);
  here_.events().RunFor(kSecond / 10);
  Carry();
  ASSERT_EQ(reserve->payloads.size(), 1u);
  EXPECT_EQ(reserve->outcome.grants[0].job.token, LeaseToken(1));
}

TEST_F(LeaderClientTest, AnotherLeaderIsAskedWhatTheFirstDidNotAnswer) {
  const auto enqueue = here_.Enqueue("mail", "x");
  Wire::Request first = OneRequest();
  here_.OnLoop([&] { here_.leader_client().OnLeader(ReplicaId(3)); });
  std::vector<Wire::Request> again = TakeRequests();
  ASSERT_EQ(again.size(), 1u);
  EXPECT_EQ(again[0].to, ReplicaId(3));
  // The first one had executed it, and its answer comes after all.
  std::vector<Wire::Request> late;
  late.push_back(std::move(first));
  const auto replies = Execute(late);
  Deliver(std::move(late[0]), Forwarder::Result::kReplied, replies[0]);
  EXPECT_NE(here_.Enqueued(enqueue), JobId());
  Deliver(std::move(again[0]), Forwarder::Result::kUnknown);
  EXPECT_TRUE(TakeRequests().empty());
}

TEST_F(LeaderClientTest, WhatNobodyAnswersIsUnknownAndWhatNobodyGotIsNot) {
  const auto unknown = here_.Enqueue("mail", "x");
  Wire::Request request = OneRequest();
  here_.OnLoop([&] { here_.leader_client().OnLeader(ReplicaId()); });
  const auto unavailable = here_.Enqueue("mail", "y");
  here_.events().RunFor(11 * kSecond);
  EXPECT_EQ(unknown->status.code(), absl::StatusCode::kUnknown);
  EXPECT_EQ(unavailable->status.code(), absl::StatusCode::kUnavailable);
}

// The leader receives the request that opens the session, and its disk delays the commit. This was
// once reported as a leader that cannot be reached, even after a failure that was long over.
TEST_F(LeaderClientTest, SlowCommitIsNotBlamedOnTheNetwork) {
  const auto enqueue = here_.Enqueue("mail", "x");
  Deliver(std::move(TakeRequests().at(0)), Forwarder::Result::kNotSent);
  here_.events().RunFor(11 * kSecond);
  EXPECT_EQ(enqueue->status,
            absl::UnavailableError("shard 0 has a leader, but its commits take too long. Look for "
                                   "a slow disk or an overloaded node with holdfast problems"));
}

TEST_F(LeaderClientTest, LeaderThatReceivesNothingCannotBeReached) {
  const auto enqueue = here_.Enqueue("mail", "x");
  for (int tenth = 0; tenth < 110; ++tenth) {
    for (Wire::Request& request : TakeRequests()) {
      Deliver(std::move(request), Forwarder::Result::kNotSent);
    }
    here_.events().RunFor(kSecond / 10);
  }
  EXPECT_EQ(enqueue->status, absl::UnavailableError("shard 0: its leader cannot be reached"));
}

TEST_F(LeaderClientTest, WhileNobodyCanLeadWhatWasNotExecutedIsRefusedWithTheReason) {
  const auto sent = here_.Enqueue("mail", "x");
  const Wire::Request request = OneRequest();
  here_.OnLoop([&] { here_.leader_client().OnLeader(ReplicaId()); });
  const auto waits = here_.Enqueue("mail", "x");
  here_.events().RunUntilIdle();
  EXPECT_FALSE(waits.has_value());
  here_.OnLoop([&] { here_.leader_client().SetObstacle("2 of 3 members cannot be reached"); });
  EXPECT_EQ(waits->status,
            absl::UnavailableError("shard 0 has no leader: 2 of 3 members cannot be reached"));
  const auto later = here_.Enqueue("mail", "x");
  here_.events().RunUntilIdle();
  EXPECT_EQ(later->status, waits->status);
  EXPECT_FALSE(sent.has_value()) << "it may have been executed: its outcome may come yet";
  here_.OnLoop([&] { here_.leader_client().SetObstacle(""); });
  const auto patient = here_.Enqueue("mail", "x");
  here_.events().RunUntilIdle();
  EXPECT_FALSE(patient.has_value()) << "there may be a leader soon";
}

TEST_F(LeaderClientTest, AReserveDoesNotWaitAtANodeThatIsCutOff) {
  const auto reserve = here_.Reserve("mail", absl::Hours(1));
  Carry();
  here_.OnLoop([&] { here_.leader_client().OnLeader(ReplicaId()); });
  EXPECT_FALSE(reserve.has_value()) << "there may be a leader soon";
  here_.OnLoop([&] { here_.leader_client().SetObstacle("2 of 3 members cannot be reached"); });
  here_.events().RunUntilIdle();
  ASSERT_TRUE(reserve.has_value());
  EXPECT_EQ(reserve->status,
            absl::UnavailableError("shard 0 has no leader: 2 of 3 members cannot be reached"));
}

TEST_F(LeaderClientTest, ASessionThatEndedIsReplacedByAnother) {
  here_.Enqueue("mail", "x");
  Carry();
  there_.events().RunFor(120 * kSecond);  // it is not used
  Settle();
  const auto enqueue = here_.Enqueue("mail", "y");
  Carry();
  here_.events().RunFor(kSecond / 10);
  Carry();
  EXPECT_NE(here_.Enqueued(enqueue), JobId());
  EXPECT_EQ(Ready(there_), 2u);
}

// Under a number of another session it might be done twice. It ended the node once.
TEST_F(LeaderClientTest, WhatMayHaveBeenExecutedInASessionThatEndedIsUnknown) {
  const auto first = here_.Enqueue("mail", "x");
  std::vector<Wire::Request> executed;
  executed.push_back(OneRequest());
  const auto second = here_.Enqueue("mail", "y");
  std::vector<Wire::Request> late = TakeRequests();
  ASSERT_EQ(late.size(), 1u);
  Execute(executed);
  there_.events().RunFor(120 * kSecond);
  const auto replies = Execute(late);
  Deliver(std::move(late[0]), Forwarder::Result::kReplied, replies[0]);
  Deliver(std::move(executed[0]), Forwarder::Result::kUnknown);
  here_.events().RunFor(kSecond / 10);
  Carry();
  here_.events().RunFor(kSecond / 10);
  Carry();
  EXPECT_NE(here_.Enqueued(second), JobId());
  ASSERT_TRUE(first->status.code() == absl::StatusCode::kUnknown) << first->status;
  EXPECT_EQ(Ready(there_), 2u);
}

TEST_F(LeaderClientTest, AReserveIsNotGivenMoreJobsThanItAskedFor) {
  for (int i = 0; i < 2; ++i) there_.Enqueue("mail", "x");
  Settle();
  const auto reserve = here_.Reserve("mail", absl::ZeroDuration());
  Wire::Request request = OneRequest();
  ExecuteResult wrong;
  wrong.outcome.grants.resize(2);
  wrong.payloads.resize(2);
  for (Grant& grant : wrong.outcome.grants) grant.job.id = JobId(1);
  Deliver(std::move(request), Forwarder::Result::kReplied,
          std::make_shared<const std::string>(EncodeForwardReply(wrong)));
  EXPECT_EQ(reserve->status.code(), absl::StatusCode::kUnknown) << reserve->status;
  EXPECT_TRUE(reserve->outcome.grants.empty());
}

TEST_F(LeaderClientTest, AReserveWaitsAtItsOwnReplicaAndAsksWhenAJobComes) {
  const auto reserve = here_.Reserve("mail", absl::Seconds(30));
  Carry();
  EXPECT_FALSE(reserve.has_value());
  const LogIndex before = there_.log().last();
  here_.events().RunFor(kSecond);
  EXPECT_TRUE(TakeRequests().empty());
  EXPECT_EQ(there_.log().last(), before) << "nothing of the waiting is in the log";
  there_.Enqueue("mail", "x");
  Settle();
  Carry();
  EXPECT_EQ(reserve->payloads.size(), 1u);
}

TEST_F(LeaderClientTest, AReserveThatLostTheRaceAsksNoMoreBeforeItsReplicaKnows) {
  const auto reserve = here_.Reserve("mail", absl::Seconds(30));
  Carry();
  there_.Enqueue("mail", "x");
  Settle();  // the job is seen here
  const auto taken = there_.Reserve("mail", absl::ZeroDuration());
  there_.events().RunUntilIdle();
  ASSERT_EQ(taken->payloads.size(), 1u);  // and this is not
  std::vector<Wire::Request> requests = TakeRequests();
  ASSERT_EQ(requests.size(), 1u);
  const auto replies = Execute(requests);
  Deliver(std::move(requests[0]), Forwarder::Result::kReplied, replies[0]);
  here_.events().RunFor(kSecond);
  EXPECT_TRUE(TakeRequests().empty());
  Replicate();
  EXPECT_TRUE(TakeRequests().empty());
  EXPECT_FALSE(reserve.has_value());
}

TEST_F(LeaderClientTest, ACancelledReserveGivesItsJobBack) {
  here_.Enqueue("mail", "x");
  Carry();
  ReserveId id;
  const auto reserve = here_.Reserve("mail", absl::Seconds(30), &id);
  std::vector<Wire::Request> requests;
  requests.push_back(OneRequest());
  here_.router().CancelReserve(id);
  here_.events().RunUntilIdle();
  const auto replies = Execute(requests);
  EXPECT_EQ(Ready(there_), 0u);
  Deliver(std::move(requests[0]), Forwarder::Result::kReplied, replies[0]);
  Carry();
  EXPECT_EQ(reserve->outcome.code, OutcomeCode::kNothingReady);
  EXPECT_EQ(Ready(there_), 1u);
}

TEST_F(LeaderClientTest, LeadingHereItNeedsNobody) {
  const auto enqueue = here_.Enqueue("mail", "x");
  Wire::Request request = OneRequest();
  there_.OnLoop([&] { there_.log().StopLeading(absl::UnavailableError("another leads")); });
  Settle();
  here_.log().SetCommits(ScriptedLog::Commits::kAtOnce);
  here_.OnLoop([&] {
    here_.leader_client().OnLeader(ReplicaId(1));
    here_.log().Lead();
  });
  EXPECT_NE(here_.Enqueued(enqueue), JobId());
  EXPECT_EQ(Ready(here_), 1u);
  const auto plain = here_.Enqueue("mail", "y");
  EXPECT_NE(here_.Enqueued(plain), JobId());
  EXPECT_TRUE(TakeRequests().empty());
}

TEST_F(LeaderClientTest, StoppingAnswersEverything) {
  const auto enqueue = here_.Enqueue("mail", "x");
  Wire::Request request = OneRequest();
  const auto reserve = here_.Reserve("other", absl::Seconds(30));
  here_.events().RunUntilIdle();
  here_.OnLoop([&] {
    here_.leader_client().Stop();
    here_.shard().Stop();
  });
  here_.events().RunUntilIdle();
  EXPECT_EQ(enqueue->status.code(), absl::StatusCode::kUnknown);
  EXPECT_FALSE(reserve->status.ok());
}

// --- Order.

class LeaderOrderTest : public LeaderClientTest {
 protected:
  void Send(size_t bytes = 1) { sent_.push_back(here_.Enqueue("mail", std::string(bytes, 'x'))); }
  static Answer<ExecuteResult> EnqueueInSlot(TestNode* node, uint64_t slot, uint64_t number) {
    EnqueueEncoder command(
        {.session = {}, .digest_high = slot, .digest_low = number, .slot = {slot, 0, number}},
        "mail", 0);
    command.Add(JobSpec(), PayloadView());
    Answer<ExecuteResult> answer;
    node->router().Enqueue("mail", std::move(command), answer.Done(), kNoClient);
    return answer;
  }
  void SendInSlot(uint64_t slot, uint64_t number) {
    sent_.push_back(EnqueueInSlot(&here_, slot, number));
  }
  void OpenSession() {
    Send();
    Carry();
  }
  void LeadHere() {
    there_.OnLoop([&] { there_.log().StopLeading(absl::UnavailableError("another leads")); });
    here_.OnLoop([&] {
      here_.leader_client().OnLeader(ReplicaId(1));
      here_.log().Lead();
    });
    here_.events().RunUntilIdle();
  }
  void CarryOne(Wire::Request request) {
    std::vector<Wire::Request> one;
    one.push_back(std::move(request));
    const auto replies = Execute(one);
    Deliver(std::move(one[0]), Forwarder::Result::kReplied, replies.at(0));
  }
  void ExpectInOrder() {
    for (int round = 0; round < 5; ++round) {
      here_.events().RunFor(kSecond / 10);
      Carry();
    }
    for (size_t i = 1; i < sent_.size(); ++i) {
      EXPECT_LT(here_.Enqueued(sent_[i - 1]), here_.Enqueued(sent_[i])) << "enqueue " << i;
    }
  }

  std::vector<Answer<ExecuteResult>> sent_;
};

TEST_F(LeaderOrderTest, CommandsArePipelined) {
  OpenSession();
  for (int i = 0; i < 10; ++i) Send();
  EXPECT_EQ(TakeRequests().size(), 10u);
}

TEST_F(LeaderOrderTest, LostCommandIsNotOvertaken) {
  OpenSession();
  for (const auto loss : {Forwarder::Result::kNotSent, Forwarder::Result::kUnknown}) {
    for (int i = 0; i < 3; ++i) Send();
    std::vector<Wire::Request> requests = TakeRequests();
    ASSERT_EQ(requests.size(), 3u);
    CarryOne(std::move(requests[0]));
    CarryOne(std::move(requests[2]));
    Deliver(std::move(requests[1]), loss);
    Send();
    ExpectInOrder();
  }
  EXPECT_EQ(Ready(there_), sent_.size());
}

TEST_F(LeaderOrderTest, RefusalBeforeTheLeaderIsReadyIsNotOvertaken) {
  OpenSession();
  there_.OnLoop([&] { there_.log().StopLeading(absl::UnavailableError("an election")); });
  Send();
  Send();
  std::vector<Wire::Request> requests = TakeRequests();
  ASSERT_EQ(requests.size(), 2u);
  CarryOne(std::move(requests[0]));
  there_.OnLoop([&] { there_.log().Lead(); });
  CarryOne(std::move(requests[1]));
  ExpectInOrder();
}

TEST_F(LeaderOrderTest, RefusalWhoseReplyWasLostIsNotOvertaken) {
  server_ = std::make_unique<ForwardServer>(ForwardServer::Options{.gate = &there_.enqueue_gate()},
                                            &there_.loop(), &there_.shard());
  OpenSession();
  Send();
  std::vector<Wire::Request> refused = TakeRequests();
  there_.enqueue_gate().Set(EnqueueGate::Keeper::kReserve, absl::ResourceExhaustedError("full"));
  Execute(refused);
  there_.enqueue_gate().Set(EnqueueGate::Keeper::kReserve, absl::OkStatus());
  Send();
  Carry();
  Deliver(std::move(refused.at(0)), Forwarder::Result::kUnknown);
  ExpectInOrder();
}

TEST_F(LeaderOrderTest, FailedTransferKeepsTheOrderOfSmallAndLargeCommands) {
  LeadHere();
  here_.log().RefuseProposals(absl::UnavailableError("leadership is changing"));
  Send();
  Send(200 << 10);  // waits in the bulk scheduler
  Send();
  here_.events().RunUntilIdle();
  here_.log().RefuseProposals(absl::OkStatus());
  Send();
  ExpectInOrder();
}

TEST_F(LeaderOrderTest, CommandsWaitForWhatTheOldLeaderProposed) {
  LeadHere();
  here_.log().SetCommits(ScriptedLog::Commits::kByHand);
  Send();
  here_.events().RunUntilIdle();
  here_.log().RefuseProposals(absl::UnavailableError("leadership is changing"));
  Send();
  here_.events().RunUntilIdle();
  there_.OnLoop([&] { there_.log().Lead(); });
  here_.OnLoop([&] {
    here_.log().StopLeading(absl::UnavailableError("another leads"));
    here_.leader_client().OnLeader(OtherReplica());
  });
  Send();
  here_.events().RunFor(kSecond);
  EXPECT_TRUE(TakeRequests().empty()) << "the first enqueue is undecided";
  here_.log().Replace(raft::EntryType::kNoOp, "");
  here_.Commit();
  ExpectInOrder();
  EXPECT_EQ(Ready(there_), 3u);
}

// The late answer once ended the call, so the new leader's grant was dropped and its job stranded.
TEST_F(LeaderOrderTest, FormerLeadersEmptyAnswerDoesNotEndAReserve) {
  OpenSession();
  const auto reserve = here_.Reserve("mail", absl::ZeroDuration());
  Wire::Request first = OneRequest();
  const auto rival = there_.Reserve("mail", absl::ZeroDuration());
  there_.events().RunUntilIdle();
  ASSERT_EQ(rival->payloads.size(), 1u);
  here_.OnLoop([&] { here_.leader_client().OnLeader(ReplicaId(3)); });
  std::vector<Wire::Request> again = TakeRequests();
  ASSERT_EQ(again.size(), 1u);

  CarryOne(std::move(first));
  there_.Enqueue("mail", "y");
  there_.events().RunUntilIdle();
  CarryOne(std::move(again[0]));
  ASSERT_TRUE(reserve.has_value());
  EXPECT_EQ(reserve->payloads.size(), 1u);
}

TEST_F(LeaderOrderTest, ForwardedCommandKeepsItsSlot) {
  for (const uint64_t number : {2u, 1u}) SendInSlot(1, number);
  Carry();
  EXPECT_EQ(sent_[1]->outcome.code, OutcomeCode::kOutcomeForgotten);
  EXPECT_EQ(Ready(there_), 1u);
}

TEST_F(LeaderOrderTest, IdleSessionIsReplacedBeforeCommandsUseIt) {
  OpenSession();
  here_.events().RunFor(120 * kSecond);
  there_.events().RunFor(120 * kSecond);
  Send();
  RequestIdentity request;
  request.digest_low = 1;
  EnqueueEncoder with_id(request, "mail", 0);
  with_id.Add(JobSpec(), PayloadView());
  here_.router().Enqueue("mail", std::move(with_id), sent_.emplace_back().Done(), kNoClient);
  ExpectInOrder();
}

// --- The other side.

// The first answer was lost, its lease ended, and another has the job: the repeated request must
// not be told that it has it.
TEST_F(LeaderClientTest, ARepeatedReserveIsNotGivenWhatItLostMeanwhile) {
  JobSpec spec;
  spec.lease = LogDuration::Seconds(1);
  there_.Enqueue("mail", "x", spec);
  const auto reserve = here_.Reserve("mail", absl::ZeroDuration());
  std::vector<Wire::Request> sent;
  sent.push_back(OneRequest());
  Execute(sent);
  there_.events().RunFor(2 * kSecond);
  const auto other = there_.Reserve("mail", absl::ZeroDuration());
  there_.events().RunUntilIdle();
  ASSERT_EQ(other->payloads.size(), 1u);
  Deliver(std::move(sent[0]), Forwarder::Result::kUnknown);
  here_.events().RunFor(kSecond / 10);
  Carry();
  EXPECT_EQ(reserve->status, absl::OkStatus());
  EXPECT_TRUE(reserve->outcome.grants.empty());
  EXPECT_EQ(reserve->outcome.code, OutcomeCode::kNothingReady);
}

TEST_F(LeaderClientTest, ARepeatedReserveOfAJobThatIsGoneFindsNothing) {
  there_.Enqueued(there_.Enqueue("mail", "x"));
  const auto reserve = here_.Reserve("mail", absl::ZeroDuration());
  std::vector<Wire::Request> sent;
  sent.push_back(OneRequest());
  Execute(sent);
  there_.Execute(PurgeQueueCommand{.queue = "mail", .states = 0xf});
  there_.events().RunUntilIdle();
  Deliver(std::move(sent[0]), Forwarder::Result::kUnknown);
  here_.events().RunFor(kSecond / 10);
  Carry();
  EXPECT_EQ(reserve->outcome.code, OutcomeCode::kNothingReady);
  EXPECT_TRUE(there_.fatal().empty());
}

TEST_F(LeaderClientTest, AReplyIsBoundedAndTheRestIsGivenBack) {
  server_ = std::make_unique<ForwardServer>(ForwardServer::Options{.reply_bytes_max = 100},
                                            &there_.loop(), &there_.shard());
  for (int i = 0; i < 5; ++i) there_.Enqueue("mail", std::string(60, 'x'));
  ReserveRequest request;
  request.queues = {"mail"};
  request.max = 5;
  const auto reserve = here_.Reserve(std::move(request));
  Carry();
  EXPECT_EQ(reserve->payloads.size(), 1u);
  EXPECT_EQ(Ready(there_), 4u);
}

TEST_F(LeaderClientTest, AnEnqueueForALeaderWithoutRoomIsRefused) {
  server_ = std::make_unique<ForwardServer>(ForwardServer::Options{.gate = &there_.enqueue_gate()},
                                            &there_.loop(), &there_.shard());
  there_.Enqueued(there_.Enqueue("mail", "x"));
  there_.enqueue_gate().Set(EnqueueGate::Keeper::kReserve,
                            absl::ResourceExhaustedError("little space"));
  const auto refused = here_.Enqueue("mail", "y");
  const auto reserve = here_.Reserve("mail", absl::ZeroDuration());
  Carry();
  EXPECT_EQ(refused->status, absl::ResourceExhaustedError("little space"));
  EXPECT_EQ(reserve->payloads.size(), 1u) << "workers go on";
}

TEST_F(LeaderClientTest, ARequestThatCannotBeReadIsRefusedAndNotLogged) {
  const LogIndex before = there_.log().last();
  for (const std::string& bytes : {std::string(), std::string("\x01"), std::string("\x02\0", 2),
                                   std::string("\x01\0c\0", 4)}) {
    std::vector<Wire::Request> requests;
    requests.push_back({OtherReplica(), std::make_shared<const std::string>(bytes), nullptr});
    const auto reply = DecodeForwardReply(Execute(requests)[0]);
    ASSERT_TRUE(reply.ok());
    EXPECT_EQ(reply->status.code(), absl::StatusCode::kInvalidArgument) << reply->status;
  }
  EXPECT_EQ(there_.log().last(), before);
}

}  // namespace
}  // namespace holdfast

// Commands, waiting reserves and ended leases at nodes that have no replica of the shard.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "queue/model/option_table.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/routing/forward/watch_server.h"
#include "server/engine/routing/queue_watcher.h"
#include "server/engine/routing/testing/placed_nodes.h"

namespace holdfast {
namespace {

class PlacedCommands : public testing::Test {
 protected:
  using Reserving = Answer<ExecuteResult>;

  // Returns once it waits.
  Reserving WaitAt(uint64_t n, std::vector<std::string> queues = {"mail"}, Holder holder = {}) {
    ReserveRequest request;
    request.queues = std::move(queues);
    request.wait = absl::Hours(1);
    request.holder = holder;
    Reserving reserve = nodes_.node(n).Reserve(std::move(request), &last_id_);
    nodes_.RunFor(kSettleMillis);
    return reserve;
  }
  void EnqueueAt(uint64_t n, const std::string& queue = "mail", const JobSpec& spec = {}) {
    nodes_.node(n).Enqueue(queue, "x", spec);
    nodes_.RunFor(kSettleMillis);
  }
  void ExecuteAt(uint64_t n, CommandBody body) {
    const auto answer = nodes_.node(n).Execute(std::move(body));
    nodes_.RunFor(kSettleMillis);
    ASSERT_EQ(answer->status, absl::OkStatus());
    ASSERT_EQ(answer->outcome.code, OutcomeCode::kOk);
  }
  void JudgeLost(uint64_t leader, const Holder& holder) {
    TestNode& node = nodes_.node(leader);
    Submission submission;
    submission.command =
        EncodeCommand({.request = {}, .body = NodeLostCommand{holder.node, holder.incarnation}});
    node.OnLoop([&] { node.shard().Submit(std::move(submission)); });
    nodes_.RunFor(kSettleMillis);
  }
  Holder OpenHolderAt(uint64_t n) {
    return nodes_.node(n).router().OpenHolder(
        LeasesAtClose::kRelease, [this](const EndedLease& lease) { ended_.push_back(lease); });
  }
  static bool HasJob(const Reserving& reserve) {
    return reserve.has_value() && reserve->outcome.grants.size() == 1;
  }

  // Enough for a session, a command and an offer, but not for a repeated offer after those.
  static constexpr int64_t kSettleMillis = 9;
  PlacedNodes nodes_{3};
  ReserveId last_id_;
  std::vector<EndedLease> ended_;
};

TEST_F(PlacedCommands, JobThatIsSetAsideWakesOnlyReservesThatKnowWaits) {
  EnqueueAt(1);
  const Job job = WaitAt(1)->outcome.grants.at(0).job;
  const Reserving older = WaitAt(2);
  const std::string error = EncodeStep({.kind = StepKind::kError, .name = "a"});
  ExecuteAt(1, CompleteCommand{
                   .held = {job.id, job.token}, .mode = CompleteMode::kSuspend, .steps = {error}});
  nodes_.RunFor(100);
  const size_t watches = nodes_.sent(RequestKind::kWatch);
  nodes_.RunFor(1000);
  EXPECT_EQ(nodes_.sent(RequestKind::kWatch), watches);

  // The newer reserve arrives during a pause, so it has to wait behind the older one.
  ExecuteAt(1, PauseQueueCommand{"mail", LogDuration::Seconds(1)});
  ReserveRequest request;
  request.queues = {"mail"};
  request.wait = absl::Hours(1);
  request.knows_waits = true;
  const Reserving newer = nodes_.node(2).Reserve(std::move(request));
  nodes_.RunFor(1200);
  EXPECT_TRUE(HasJob(newer));
  EXPECT_FALSE(older.has_value());
  EnqueueAt(1);
  EXPECT_TRUE(HasJob(older));
}

TEST_F(PlacedCommands, RepliesCarryTheLeadersTimeAndLevel) {
  nodes_.node(1).events().RunFor(3'600'000'000);
  const auto enqueue = nodes_.node(2).Enqueue("mail", "x");
  nodes_.RunFor(kSettleMillis);
  ASSERT_EQ(enqueue->status, absl::OkStatus());
  EXPECT_EQ(enqueue->now, nodes_.node(1).shard().machine().now());
  EXPECT_EQ(nodes_.node(2).shard().machine().level(), kFirstLevel);
  EXPECT_EQ(nodes_.node(2).leader_client().level(), kNewestLevel);
  EXPECT_EQ(nodes_.node(2).leader_client().forwarded(), 1u);
  EXPECT_EQ(nodes_.node(1).leader_client().forwarded(), 0u);
}

TEST_F(PlacedCommands, OneWatchWakesWaitersInOrderAndOnlyAsManyAsThereAreJobs) {
  const std::vector<Reserving> reserves = {WaitAt(2), WaitAt(2), WaitAt(2)};
  EXPECT_EQ(nodes_.watches(1), 1u);
  const uint64_t forwarded = nodes_.node(2).leader_client().forwarded();
  for (size_t i = 0; i < reserves.size(); ++i) {
    EXPECT_FALSE(reserves[i].has_value());
    EnqueueAt(1);
    EXPECT_TRUE(HasJob(reserves[i])) << i;
  }
  EXPECT_EQ(nodes_.node(2).leader_client().forwarded(), forwarded + 3);
}

TEST_F(PlacedCommands, AWaiterThatLosesARaceKeepsItsPlace) {
  const std::vector<Reserving> reserves = {WaitAt(2), WaitAt(2)};
  nodes_.node(1).Enqueue("mail", "x");
  nodes_.RunFor(1);
  const Reserving faster = nodes_.node(1).Reserve("mail", absl::ZeroDuration());
  nodes_.RunFor(kSettleMillis);
  ASSERT_TRUE(HasJob(faster));
  EnqueueAt(1);
  EXPECT_TRUE(HasJob(reserves[0]));
}

TEST_F(PlacedCommands, TheLeadersWorkersAndOtherNodesTakeTurns) {
  const std::vector<Reserving> reserves = {WaitAt(2), WaitAt(1), WaitAt(3), WaitAt(1)};
  for (size_t i = 0; i < reserves.size(); ++i) {
    EnqueueAt(1);
    EXPECT_TRUE(HasJob(reserves[i])) << i;
  }
}

TEST_F(PlacedCommands, AnOfferToADeadNodeIsPassedOn) {
  WaitAt(2);
  const Reserving own = WaitAt(1);
  nodes_.CutOff(2);
  EnqueueAt(1);
  nodes_.RunFor(20);
  EXPECT_TRUE(HasJob(own));
}

TEST_F(PlacedCommands, AWakeUpThatTakesAnotherQueuesJobIsPassedOn) {
  const Reserving both = WaitAt(2, {"mail", "urgent"});
  const Reserving second = WaitAt(2);
  nodes_.node(1).Enqueue("mail", "x", {.priority = 9});
  EnqueueAt(1, "urgent");
  nodes_.RunFor(kSettleMillis);
  ASSERT_TRUE(HasJob(both));
  EXPECT_EQ(both->outcome.grants[0].queue, "urgent");
  EXPECT_TRUE(HasJob(second));
}

TEST_F(PlacedCommands, DelaysPausesAndRatesWakeWatchers) {
  QueueOptions options;
  options.max_rate = {.jobs = 2, .burst = 1, .period = LogDuration::Seconds(1)};
  ExecuteAt(1, PutQueueOptionsCommand{"mail", options, kFieldMaxRate});
  ExecuteAt(1, PauseQueueCommand{.queue = "mail", .duration = LogDuration::Seconds(1)});
  const std::vector<Reserving> reserves = {WaitAt(2), WaitAt(2), WaitAt(2)};
  const size_t requests = nodes_.sent(RequestKind::kWatch);
  EnqueueAt(1);
  EnqueueAt(1);
  EnqueueAt(1, "mail", {.delay = LogDuration::Seconds(3)});
  for (const auto& [place, millis] : std::map<size_t, int64_t>{{0, 1100}, {1, 600}, {2, 1500}}) {
    EXPECT_FALSE(reserves[place].has_value()) << place;
    nodes_.RunFor(millis);
    EXPECT_TRUE(HasJob(reserves[place])) << place;
  }
  EXPECT_LE(nodes_.sent(RequestKind::kWatch), requests + 6);
}

TEST_F(PlacedCommands, AWatchIsRenewedAfterAReconnectAndFindsWhatItMissed) {
  const Reserving reserve = WaitAt(2);
  nodes_.CutOff(2);
  EnqueueAt(1);
  nodes_.RunFor(1000);
  EXPECT_LT(nodes_.sent(RequestKind::kWatch), 12u);
  nodes_.Reconnect(2);
  nodes_.RunFor(300);
  EXPECT_TRUE(HasJob(reserve));
}

TEST_F(PlacedCommands, WaitersFollowTheLeader) {
  // These nodes do not share sessions, so the reserves bring their own identity.
  std::vector<Reserving> reserves;
  for (uint64_t n = 1; n <= 3; ++n) {
    ReserveRequest request;
    request.queues = {"mail"};
    request.wait = absl::Hours(1);
    request.request = {
        .session = {}, .digest_high = n, .digest_low = n, .lifetime = LogDuration::Seconds(60)};
    reserves.push_back(nodes_.node(n).Reserve(std::move(request)));
  }
  nodes_.RunFor(20);
  EXPECT_EQ(nodes_.watches(1), 2u);
  nodes_.Lead(2);
  nodes_.RunFor(100);
  EXPECT_EQ(nodes_.watches(1), 0u);
  EXPECT_EQ(nodes_.watches(2), 2u);
  for (size_t i = 0; i < reserves.size(); ++i) EnqueueAt(2);
  for (const Reserving& reserve : reserves) EXPECT_TRUE(HasJob(reserve));
}

TEST_F(PlacedCommands, WaitersLeaveTheLocalReplicaWhenTheClusterIsPlaced) {
  TestNode& node = nodes_.node(2);
  node.OnLoop([&] { node.leader_client().SetRole({}); });
  const Reserving offer;
  auto waiter = std::make_unique<Waiter>();
  waiter->request.queues = {"mail"};
  waiter->request.wait = absl::Hours(1);
  waiter->deadline_micros = INT64_MAX;
  waiter->offer_only = true;
  waiter->done = offer.Done();
  node.OnLoop([&] { node.leader_client().WaitForOffer(std::move(waiter)); });
  EXPECT_FALSE(offer.has_value());
  node.OnLoop([&] { node.leader_client().SetRole({.is_placed = true}); });
  ASSERT_TRUE(offer.has_value());
  EXPECT_EQ(offer->outcome.code, OutcomeCode::kOk);
}

TEST_F(PlacedCommands, ALateStartOfItsOwnTermDoesNotHideALaterLeader) {
  TestNode& node = nodes_.node(2);
  node.OnLoop([&] { node.log().Lead(); });
  nodes_.RunFor(1);
  node.OnLoop([&] { node.log().StopLeading(absl::UnavailableError("a later term")); });
  const auto enqueue = node.Enqueue("mail", "x");
  nodes_.RunFor(50);
  EXPECT_TRUE(enqueue.has_value());
}

TEST_F(PlacedCommands, WatchesEndWithTheirWaitersOrTheirNode) {
  const Reserving cancelled = WaitAt(2);
  nodes_.node(2).router().CancelReserve(last_id_);
  const Reserving late = nodes_.node(2).Reserve("late", absl::Milliseconds(50));
  const Reserving drained = WaitAt(3);
  nodes_.node(3).router().Drain();
  nodes_.RunFor(250);
  for (const Reserving& reserve : {cancelled, late, drained}) {
    EXPECT_EQ(reserve->outcome.code, OutcomeCode::kNothingReady);
  }
  EXPECT_EQ(nodes_.watches(1), 0u);

  WaitAt(2);
  const size_t requests = nodes_.sent(RequestKind::kWatch);
  nodes_.RunFor(30'000);
  EXPECT_EQ(nodes_.watches(1), 1u);
  EXPECT_EQ(nodes_.sent(RequestKind::kWatch), requests + 1);
  nodes_.CutOff(2);
  nodes_.RunFor(25'000);
  EXPECT_EQ(nodes_.watches(1), 0u);
}

TEST_F(PlacedCommands, ManyQueuesShareARequestAndTheLimitRefusesMore) {
  std::vector<std::string> queues;
  queues.reserve(800);
  for (int i = 0; i < 800; ++i) queues.push_back(absl::StrCat("q", i));
  const Reserving many = WaitAt(2, queues);
  EXPECT_EQ(nodes_.watches(1), 800u);
  EXPECT_EQ(nodes_.sent(RequestKind::kWatch), 1u);
  nodes_.watches(1) += WatchServer::kWatchesMax;
  const Reserving refused = WaitAt(3);
  EXPECT_EQ(refused->status.code(), absl::StatusCode::kResourceExhausted);
  EnqueueAt(1, "q799");
  EXPECT_TRUE(HasJob(many));
}

TEST_F(PlacedCommands, AnOfferThatBringsNoJobIsNotRepeatedAtFullSpeed) {
  EnqueueAt(1);
  TestNode& node = nodes_.node(2);
  int offers = 0;
  std::function<void()> wait = [&] {
    auto waiter = std::make_unique<Waiter>();
    waiter->request.queues = {"mail"};
    waiter->request.wait = absl::Hours(1);
    waiter->deadline_micros = INT64_MAX;
    waiter->offer_only = true;
    waiter->done = [&](const ExecuteResult&) {
      ++offers;
      node.loop().Post([&wait] { wait(); });
    };
    node.leader_client().WaitForOffer(std::move(waiter));
  };
  node.OnLoop(wait);
  nodes_.RunFor(1000);
  EXPECT_GT(offers, 50);
  EXPECT_LE(offers, 1'000'000 / QueueWatcher::kRestMicros + QueueWatcher::kMissesMax);
}

TEST_F(PlacedCommands, AHolderHearsOfAnEndedLeaseOnceAlsoIfItsReplicaReportsIt) {
  const Reserving reserve = WaitAt(2, {"mail"}, OpenHolderAt(2));
  EnqueueAt(1, "mail", {.lease = LogDuration::Seconds(1)});
  nodes_.RunFor(1100);
  ASSERT_EQ(ended_.size(), 1u);
  EXPECT_EQ(ended_[0].job, reserve->outcome.grants[0].job.id);
  EXPECT_EQ(ended_[0].why, EndedLease::Why::kExpired);
  nodes_.node(2).holders().Notify(EndedLease(ended_[0]));
  EXPECT_EQ(ended_.size(), 1u);
}

TEST_F(PlacedCommands, AnIdleNodeLearnsOfItsLossWhenItReturns) {
  const Holder holder = OpenHolderAt(2);
  WaitAt(2, {"mail"}, holder);
  EnqueueAt(1);
  nodes_.CutOff(2);
  JudgeLost(1, holder);
  nodes_.RunFor(2000);
  EXPECT_EQ(nodes_.losses(2), 0);
  nodes_.Reconnect(2);
  nodes_.RunFor(300);
  EXPECT_EQ(nodes_.losses(2), 1);
  ASSERT_EQ(ended_.size(), 1u);
  EXPECT_EQ(ended_[0].why, EndedLease::Why::kHolderClosed);
}

TEST_F(PlacedCommands, ANodeWithHoldersAsksANewLeaderWhetherItIsLost) {
  const Holder holder = OpenHolderAt(2);
  nodes_.CutOff(2);
  nodes_.Lead(3);
  JudgeLost(3, holder);
  nodes_.Reconnect(2);
  nodes_.RunFor(300);
  EXPECT_EQ(nodes_.losses(2), 1);
}

TEST_F(PlacedCommands, AReserveOfALostNodeContinuesUnderTheNextIncarnation) {
  const Holder holder = OpenHolderAt(2);
  const Reserving reserve = WaitAt(2, {"mail"}, holder);
  JudgeLost(1, holder);
  EnqueueAt(1);
  ASSERT_TRUE(HasJob(reserve));
  EXPECT_EQ(reserve->outcome.grants[0].job.holder.incarnation, holder.incarnation + 1);
  EXPECT_EQ(nodes_.losses(2), 1);
}

}  // namespace
}  // namespace holdfast

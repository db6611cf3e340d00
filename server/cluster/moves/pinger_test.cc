#include "server/cluster/moves/pinger.h"

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/testing/simulated_executor.h"
#include "gtest/gtest.h"
#include "queue/model/feature_level.h"

namespace holdfast {
namespace {

// Pingers on one loop. Node n has disk n, and an exchange takes a millisecond.
class PingerTest : public testing::Test {
 protected:
  struct Node final : Forwarder {
    Node(PingerTest* of_test, NodeId self)
        : test(of_test),
          id(self),
          pinger({.self = self, .incarnation = 5, .zone = "z", .shards = 4},
                 {.loop = &test->loop_,
                  .forwarder = this,
                  .on_heard = [](NodeId) {},
                  .on_change = [](NodeId) {},
                  .on_report = [] {}}) {}

    void Forward(ReplicaId to, ShardId, std::shared_ptr<const std::string> request,
                 Done done) override {
      ++sent;
      if (test->silent_.contains(to.value()) || test->silent_.contains(id.value())) return;
      test->loop_.RunAt(test->loop_.MonotonicMicros() + 1000,
                        [this, to, request = std::move(request), done = std::move(done)]() mutable {
                          Pinger& peer = test->At(to.value());
                          peer.OnRequest(id, DecodePing(*request, 4).value_or(Ping()));
                          std::move(done)(Result::kReplied,
                                          peer.ReplyTo(id, Pinger::Occasion::kRoutine));
                        });
    }

    PingerTest* const test;
    const NodeId id;
    Pinger pinger;
    int sent = 0;
  };

  void Begin(uint64_t nodes, FeatureLevel level = kLevelOfPlacement) {
    members_.level = level;
    for (uint64_t n = 1; n <= nodes; ++n) {
      members_.members[NodeId(n)] = {NodeId(n), DiskId(n), "", MemberState::kVoter};
      nodes_.push_back(std::make_unique<Node>(this, NodeId(n)));
    }
    loop_.Run([this] {
      for (const auto& node : nodes_) {
        node->pinger.SetMembers(members_);
        for (const auto& other : nodes_) node->pinger.OnConnected(other->id);
      }
      Tick();
    });
    events_.RunFor(1'100'000);
  }
  void Tick() {
    for (const auto& node : nodes_) node->pinger.Tick();
    loop_.RunAt(loop_.MonotonicMicros() + Pinger::kTickMicros, [this] { Tick(); });
  }
  Pinger& At(uint64_t n) { return nodes_[n - 1]->pinger; }
  const NodeFacts& SecondAtFirst() { return At(1).Facts().at(NodeId(2)); }
  int TakeSent(uint64_t n) { return std::exchange(nodes_[n - 1]->sent, 0); }

  EventQueue events_;
  SimulatedExecutor loop_{&events_};
  MembersView members_;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::set<uint64_t> silent_;
};

TEST_F(PingerTest, IdlePairMakesOneExchangeASecond) {
  Begin(2);
  events_.RunFor(2'000'000);
  TakeSent(1);
  TakeSent(2);
  events_.RunFor(10'000'000);
  EXPECT_EQ(TakeSent(1), 10);
  EXPECT_EQ(TakeSent(2), 0);
  EXPECT_TRUE(SecondAtFirst().is_up);
  EXPECT_EQ(SecondAtFirst().zone, "z");
  EXPECT_TRUE(At(2).Facts().at(NodeId(1)).is_up);
}

TEST_F(PingerTest, SendsNothingBelowItsLevel) {
  Begin(2, kLevelOfCatalog);
  EXPECT_EQ(TakeSent(1) + TakeSent(2), 0);
}

TEST_F(PingerTest, SilentNodeGoesDownAndIsAskedAgainAfterEachTimeout) {
  Begin(2);
  silent_ = {2};
  events_.RunFor(1'500'000);
  EXPECT_TRUE(SecondAtFirst().is_up);
  TakeSent(1);
  events_.RunFor(10'000'000);
  EXPECT_FALSE(SecondAtFirst().is_up);
  EXPECT_EQ(At(1).SaidBy(NodeId(2)), nullptr);
  EXPECT_EQ(TakeSent(1), 5);
  silent_ = {};
  events_.RunFor(2'000'000);
  EXPECT_TRUE(SecondAtFirst().is_up);
  loop_.Run([this] { At(1).OnDisconnected(NodeId(2)); });
  EXPECT_FALSE(SecondAtFirst().is_up);
}

TEST_F(PingerTest, LoopThatWasHeldUpTakesNobodyForDown) {
  Begin(2);
  silent_ = {2};
  loop_.Pause();
  events_.RunFor(60'000'000);
  loop_.Resume();
  events_.RunFor(500'000);
  EXPECT_TRUE(SecondAtFirst().is_up);
}

TEST_F(PingerTest, OvertakenPingOnlyAddsItsReport) {
  Begin(2);
  loop_.Run([this] {
    Pinger& first = At(1);
    first.OnRequest(NodeId(2), {.incarnation = 5, .sequence = 101, .placement_version = 8});
    first.OnRequest(NodeId(2), {.incarnation = 5,
                                .sequence = 100,
                                .placement_version = 7,
                                .report = ReplicaReport{.version = 7}});
    first.OnRequest(NodeId(2), {.incarnation = 4, .sequence = 200, .placement_version = 6});
    EXPECT_EQ(SecondAtFirst().placement_version, 8);
    EXPECT_EQ(SecondAtFirst().replicas_version, 7);
    first.OnRequest(NodeId(2), {.incarnation = 6, .sequence = 1, .placement_version = 9});
    EXPECT_EQ(SecondAtFirst().placement_version, 9);
  });
}

TEST_F(PingerTest, NewLeadsGoOutAtOnceButNotInAStorm) {
  Begin(20);
  TakeSent(20);
  for (uint64_t term = 1; term <= 500; ++term) {
    loop_.Run([this, term] { At(20).SetLeads({{ShardId(1), Term(term)}}); });
    events_.RunFor(2000);
    if (term == 1) {
      EXPECT_EQ(At(1).SaidBy(NodeId(20))->leads.size(), 1);
    }
  }
  EXPECT_LE(TakeSent(20), 360);
  events_.RunFor(100'000);
  EXPECT_EQ(At(1).SaidBy(NodeId(20))->leads.at(0).term, Term(500));
}

TEST_F(PingerTest, OnlyThePlannerGetsReports) {
  Begin(3);
  loop_.Run([this] {
    At(1).BeginPlanning();
    for (uint64_t n = 1; n <= 3; ++n) At(n).SetReport({.version = 1, .replicas = {{}}});
  });
  EXPECT_FALSE(At(1).HasAllReports());
  events_.RunFor(1'500'000);
  EXPECT_TRUE(At(1).HasAllReports());
  EXPECT_EQ(SecondAtFirst().replicas.size(), 1);
  EXPECT_TRUE(At(3).Facts().at(NodeId(2)).replicas.empty());
}

TEST_F(PingerTest, NodeWhoseDiskIsReplacedIsDownAndKeepsItsZone) {
  Begin(2);
  members_.members[NodeId(2)].disk = DiskId();
  loop_.Run([this] { At(1).SetMembers(members_); });
  events_.RunFor(5'000'000);
  EXPECT_FALSE(SecondAtFirst().is_up);
  EXPECT_EQ(SecondAtFirst().zone, "z");
}

}  // namespace
}  // namespace holdfast

// Queries and waits for jobs at a node without the shard, from its router to the other nodes.

#include "server/engine/routing/shard_reader.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/prng.h"
#include "gtest/gtest.h"
#include "server/engine/routing/forward/read_codec.h"
#include "server/engine/routing/forward/read_server.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

constexpr int64_t kReadTestSecond = 1'000'000;

// Node 1 asks. Each node has its own log, so a test makes replicas alike by doing the same to them.
// At first, nodes 2 and 3 both lead, and node 1 is vacant and takes node 2 for the leader.
class ReadCluster final : public Forwarder {
 public:
  enum class Link : uint8_t { kUp, kRefused, kSilent };

  ReadCluster() {
    for (uint64_t id = 1; id <= 3; ++id) {
      Member& member = members_[id];
      member.node =
          std::make_unique<TestNode>(TestNode::Options{.self = ReplicaId(id), .forwarder = this});
      CHECK(member.node->StartFollowing().ok());
      member.server = std::make_unique<ReadServer>(&node(id).loop(), &node(id).shard(),
                                                   [&member] { return member.has_copy; });
    }
    Lead(2);
    Lead(3);
    SetRole({.is_placed = true, .has_copy = false, .others = {NodeId(2), NodeId(3)}});
    Follow(2);
  }

  void Forward(ReplicaId to, ShardId, std::shared_ptr<const std::string> request,
               Done done) override {
    sent_.push_back({to.value(), std::move(request), std::move(done)});
    ++requests_;
  }
  ReplicaId ReplicaOfNode(NodeId node) const override { return ReplicaId(node.value()); }

  TestNode& node(uint64_t id) { return *members_[id].node; }
  size_t requests() const { return requests_; }
  size_t waits_at(uint64_t id) { return node(id).shard().job_waits()->size(); }
  void SetLink(uint64_t id, Link link) { members_[id].link = link; }
  void SetHasNoCopy(uint64_t id) { members_[id].has_copy = false; }

  void Lead(uint64_t id) {
    node(id).OnLoop([&] { node(id).log().Lead(); });
    node(id).events().RunUntilIdle();
    // Unlike a group, the scripted log refuses read barriers until it leads.
    node(id).OnLoop([&] { node(id).leader_client().OnLeader(ReplicaId(id)); });
    node(id).OnLoop([&] { node(id).shard().RaiseTo(kNewestLevel); });
    Settle();
  }
  void Depose(uint64_t id) {
    node(id).OnLoop([&] { node(id).log().StopLeading(absl::UnavailableError("another leads")); });
  }
  void Follow(uint64_t leader) {
    node(1).OnLoop([&] { node(1).leader_client().OnLeader(ReplicaId(leader)); });
    Settle();
  }
  void SetRole(const ShardRole& role) {
    node(1).OnLoop([&] { node(1).leader_client().SetRole(role); });
    Settle();
  }

  JobId Add(uint64_t id, const JobSpec& spec = {}) {
    return node(id).Enqueued(node(id).Enqueue("mail", "body", spec));
  }
  void Finish(uint64_t id, const std::string& result = "result") {
    const Job job = node(id).Await(node(id).Reserve("mail", {})).outcome.grants.at(0).job;
    node(id).Execute(
        DeleteCommand{.leases = {{job.id, job.token}}, .results = {{ResultKind::kText, result}}});
    Settle();
  }
  Answer<QueryResult> Ask(Query query) {
    Answer<QueryResult> answer = node(1).Ask(std::move(query));
    Settle();
    return answer;
  }
  Answer<QueryResult> Wait(JobId job, absl::Duration wait = absl::Hours(1), WaitId* id = nullptr) {
    Answer<QueryResult> answer;
    const WaitId given = node(1).router().WaitForJob({.job = job, .wait = wait}, answer.Done());
    if (id != nullptr) *id = given;
    Settle();
    return answer;
  }

  // Runs the nodes and carries their messages, without time passing.
  void Settle() {
    for (bool is_busy = true; is_busy;) {
      is_busy = !sent_.empty();
      for (Request& request : std::exchange(sent_, {})) Deliver(std::move(request));
      for (uint64_t id = 1; id <= 3; ++id) is_busy |= node(id).events().RunUntilIdle() > 0;
    }
  }
  void RunFor(int64_t micros) {
    constexpr int64_t kStepMicros = 50'000;
    for (; micros > 0; micros -= kStepMicros) {
      for (uint64_t id = 1; id <= 3; ++id) node(id).events().RunFor(kStepMicros);
      Settle();
    }
  }

 private:
  struct Member {
    std::unique_ptr<ReadServer> server;
    std::unique_ptr<TestNode> node;
    Link link = Link::kUp;
    bool has_copy = true;
  };
  struct Request {
    uint64_t to;
    std::shared_ptr<const std::string> bytes;
    Done done;
  };

  void Deliver(Request request) {
    Member& member = members_[request.to];
    ReadServer::Reply reply = [this, &member, done = std::move(request.done)](
                                  std::shared_ptr<const std::string> bytes) mutable {
      if (member.link == Link::kSilent) return;
      if (member.link == Link::kRefused) bytes = nullptr;
      node(1).loop().Post([bytes, done = std::move(done)]() mutable {
        std::move(done)(bytes != nullptr ? Result::kReplied : Result::kUnknown, bytes);
      });
    };
    if (member.link != Link::kUp) return std::move(reply)(nullptr);
    member.node->OnLoop([&] { member.server->Handle(request.bytes, std::move(reply)); });
  }

  std::array<Member, 4> members_;  // by id
  std::deque<Request> sent_;
  size_t requests_ = 0;
};

using ReadLink = ReadCluster::Link;

Ending EndingOfWait(const Answer<QueryResult>& answer) {
  CHECK_EQ(answer->status, absl::OkStatus());
  return answer->jobs.at(0).job.ending;
}

TEST(ShardReader, VacantNodeGetsTheLeadersAnswer) {
  ReadCluster cluster;
  const JobId job = cluster.Add(2);
  cluster.node(2).Flush();
  const Answer<QueryResult> found = cluster.Ask(JobQuery{.job = job});
  EXPECT_EQ(
      found->jobs.at(0).payload.bytes,
      cluster.node(2).Await(cluster.node(2).Ask(JobQuery{.job = job})).jobs.at(0).payload.bytes);
  EXPECT_EQ(cluster.Ask(QueueListQuery())->queues.at(0).name, "mail");
  EXPECT_EQ(cluster.Ask(JobQuery{.job = JobId(77)})->code, OutcomeCode::kJobNotFound);
  const Answer<QueryResult> replicas = cluster.Ask(ReplicasQuery());
  EXPECT_TRUE(replicas->status.ok() && replicas->replicas.empty());
}

TEST(ShardReader, KeyIsFoundAtTheLeader) {
  ReadCluster cluster;
  const JobId job = cluster.Add(2, {.dedup_key = "k"});
  for (const bool stale : {false, true}) {
    JobKeyQuery query = {.queue = "mail", .dedup_key = "k", .stale = stale};
    EXPECT_EQ(cluster.Ask(query)->jobs.at(0).job.id, job);
    query.dedup_key = "other";
    EXPECT_EQ(cluster.Ask(query)->code, OutcomeCode::kJobNotFound);
  }
}

TEST(ShardReader, ProspectSaysWhetherTheLeaderRemembersTheRequest) {
  ReadCluster cluster;
  cluster.Add(2);
  const JobId second = cluster.Add(2);
  ReserveRequest reserve;
  reserve.queues = {"mail"};
  reserve.request.digest_low = 5;
  cluster.node(2).Await(cluster.node(2).Reserve(reserve));
  for (const uint64_t digest : {5, 6}) {
    reserve.request.digest_low = digest;
    Answer<absl::StatusOr<Prospect>> answer;
    cluster.node(1).OnLoop([&] {
      cluster.node(1).leader_client().reader()->AskProspect({{"mail"}, 9, reserve.request},
                                                            answer.Done());
    });
    cluster.Settle();
    ASSERT_TRUE(answer->ok());
    EXPECT_EQ((*answer)->remembers, digest == 5);
    EXPECT_EQ((*answer)->offer.heads.at(0).job, second);
  }
}

TEST(ShardReader, QueryFollowsTheLeaderForALimitedTime) {
  ReadCluster cluster;
  cluster.Add(3);
  cluster.Depose(2);
  const Answer<QueryResult> refused = cluster.Ask(TotalsQuery());
  cluster.SetLink(2, ReadLink::kSilent);
  const Answer<QueryResult> unheard = cluster.Ask(TotalsQuery());
  cluster.RunFor(kReadTestSecond);
  cluster.Follow(3);
  EXPECT_EQ(refused->totals.enqueued, 1u);
  EXPECT_EQ(unheard->totals.enqueued, 1u);

  cluster.Follow(0);
  const Answer<QueryResult> late = cluster.Ask(TotalsQuery());
  cluster.RunFor(4 * kReadTestSecond);
  const Answer<QueryResult> own = cluster.Ask(TotalsQuery());
  EXPECT_FALSE(late.has_value());
  cluster.RunFor(kReadTestSecond);
  EXPECT_TRUE(absl::IsUnavailable(late->status));
  cluster.Lead(1);
  EXPECT_EQ(own->status, absl::OkStatus());
}

TEST(ShardReader, ObstacleEndsQueriesAtOnce) {
  ReadCluster cluster;
  cluster.Follow(0);
  const Answer<QueryResult> before = cluster.Ask(TotalsQuery());
  cluster.node(1).OnLoop([&] { cluster.node(1).leader_client().SetObstacle("2 of 3 are down"); });
  EXPECT_EQ(before->status, absl::UnavailableError("could not read from shard 0: 2 of 3 are down"));
  EXPECT_EQ(cluster.Ask(TotalsQuery())->status, before->status);
}

TEST(ShardReader, QueriesInFlightAreBounded) {
  ReadCluster cluster;
  cluster.SetLink(2, ReadLink::kSilent);
  std::vector<Answer<QueryResult>> answers(RemoteReads::kInFlightMax + 10);
  for (Answer<QueryResult>& answer : answers) answer = cluster.Ask(TotalsQuery());
  EXPECT_EQ(cluster.requests(), RemoteReads::kInFlightMax);
  cluster.Follow(3);
  for (const Answer<QueryResult>& answer : answers) EXPECT_EQ(answer->status, absl::OkStatus());
}

TEST(ShardReader, StaleQueryFindsAnyCompleteReplica) {
  ReadCluster cluster;
  const TotalsQuery stale = {.stale = true};
  cluster.Add(3);
  cluster.Depose(2);
  cluster.Depose(3);
  cluster.Follow(0);
  cluster.SetHasNoCopy(2);
  EXPECT_EQ(cluster.Ask(stale)->totals.enqueued, 1u);

  cluster.SetLink(2, ReadLink::kSilent);
  const Answer<QueryResult> slow = cluster.Ask(stale);
  cluster.RunFor(kReadTestSecond);
  EXPECT_EQ(slow->totals.enqueued, 1u);

  cluster.SetLink(2, ReadLink::kUp);
  cluster.SetLink(3, ReadLink::kRefused);
  EXPECT_TRUE(absl::IsUnavailable(cluster.Ask(stale)->status));
  // The vacant replica does not answer, whatever its role says.
  cluster.SetRole({.is_placed = true});
  EXPECT_TRUE(absl::IsUnavailable(cluster.Ask(stale)->status));
}

TEST(ShardReader, FollowerAnswersOnlyStaleQueriesItself) {
  ReadCluster cluster;
  cluster.Lead(1);
  cluster.Add(1);
  cluster.Depose(1);
  cluster.Follow(2);
  cluster.SetRole({.is_placed = true});
  EXPECT_EQ(cluster.Ask(TotalsQuery{.stale = true})->totals.enqueued, 1u);
  EXPECT_EQ(cluster.Ask(ReplicasQuery())->replicas.size(), 1u);
  EXPECT_EQ(cluster.requests(), 0u);
  EXPECT_EQ(cluster.Ask(TotalsQuery())->totals.enqueued, 0u);
}

TEST(ShardReader, DamagedRequestsDoNotStopTheLeader) {
  ReadCluster cluster;
  const JobId job = cluster.Add(2, {.group = "g"});
  cluster.node(2).Flush();
  const std::vector<ReadRequest> requests = {
      Query(JobQuery{.job = job}),
      Query(JobListQuery{.queue = "mail", .after = {}, .group = "g"}),
      Query(JobListQuery{.queue = "mail", .after = {}}),
      Query(GroupListQuery{.queue = "mail"}),
      Query(JobKeyQuery{.queue = "mail", .dedup_key = "k"}),
      ProspectQuery{.queues = {"mail"}},
      AddWaits{.waits = {{.request = {.job = job}}}}};
  Prng prng(1);
  size_t answered = 0;
  for (int i = 0; i < 3000; ++i) {
    std::string bytes = EncodeReadRequest(requests[prng.Below(requests.size())]);
    for (int j = 0; j < 2; ++j) {
      bytes[prng.Below(bytes.size())] = static_cast<char>(prng.Below(prng.Chance(1, 4) ? 256 : 4));
    }
    cluster.Forward(ReplicaId(2), ShardId(), std::make_shared<const std::string>(bytes),
                    [&](Forwarder::Result, const auto& reply) {
                      answered += StatusOfReadReply(*reply).ok() ? 1 : 0;
                    });
    cluster.Settle();
  }
  EXPECT_GT(answered, 300u);
  EXPECT_TRUE(cluster.node(2).fatal().empty());
}

TEST(ShardReader, WaitEndsWithTheJobOrItsDeadline) {
  ReadCluster cluster;
  const JobId job = cluster.Add(2);
  const Answer<QueryResult> brief = cluster.Wait(job, absl::Seconds(3));
  const Answer<QueryResult> lasting = cluster.Wait(job);
  EXPECT_EQ(cluster.Wait(JobId(77))->code, OutcomeCode::kJobNotFound);
  cluster.RunFor(2 * kReadTestSecond);
  // The next session gets the time that is left.
  cluster.Follow(0);
  cluster.Follow(2);
  EXPECT_FALSE(brief.has_value());
  cluster.RunFor(kReadTestSecond);
  EXPECT_EQ(EndingOfWait(brief), Ending::kNone);
  cluster.RunFor(30 * kReadTestSecond);
  EXPECT_EQ(cluster.waits_at(2), 1u);
  cluster.Finish(2);
  EXPECT_EQ(EndingOfWait(lasting), Ending::kDone);

  cluster.RunFor(3 * kReadTestSecond);
  const size_t requests = cluster.requests();
  cluster.RunFor(10 * kReadTestSecond);
  EXPECT_EQ(cluster.requests(), requests);
}

TEST(ShardReader, ManyWaitsShareFewRequestsAndGetLargeResults) {
  ReadCluster cluster;
  const JobId job = cluster.Add(2, {.keep_seconds = 60});
  const std::string result(16 << 10, 'r');
  const size_t waits = 2 * WaitServer::kNewsBytesMax / result.size();
  size_t answered = 0;
  for (size_t i = 0; i < waits; ++i) {
    cluster.node(1).router().WaitForJob(
        {.job = job, .wait = absl::Hours(1)},
        [&](const QueryResult& answer) { answered += answer.jobs.at(0).note->value == result; });
  }
  cluster.Settle();
  EXPECT_EQ(cluster.waits_at(2), waits);
  EXPECT_LT(cluster.requests(), 10u);
  cluster.Finish(2, result);
  EXPECT_EQ(answered, waits);
}

TEST(ShardReader, JobThatEndsBetweenLeadersEndsAsUnknown) {
  ReadCluster cluster;
  const JobId gone = cluster.Add(2);
  const JobId staying = cluster.Add(2);
  cluster.Add(3);
  cluster.Add(3);
  const Answer<QueryResult> first = cluster.Wait(gone);
  const Answer<QueryResult> second = cluster.Wait(staying);
  cluster.Depose(2);
  cluster.Finish(3);
  cluster.RunFor(2 * kReadTestSecond);
  EXPECT_EQ(cluster.waits_at(2), 0u);
  cluster.Follow(3);
  EXPECT_EQ(EndingOfWait(first), Ending::kUnknown);
  EXPECT_EQ(first->jobs.at(0).queue, "mail");
  cluster.Finish(3);
  EXPECT_EQ(EndingOfWait(second), Ending::kDone);
}

TEST(ShardReader, WaitMovesWithPlacementAndLeadership) {
  ReadCluster cluster;
  cluster.SetRole({});
  cluster.Lead(1);
  cluster.Add(2);
  const Answer<QueryResult> answer = cluster.Wait(cluster.Add(1));
  cluster.Depose(1);
  cluster.Follow(2);
  EXPECT_EQ(cluster.requests(), 0u);
  cluster.SetRole({.is_placed = true});
  EXPECT_EQ(cluster.waits_at(1), 0u);
  EXPECT_EQ(cluster.waits_at(2), 1u);
  cluster.Lead(1);
  EXPECT_EQ(cluster.waits_at(1), 1u);
  cluster.Finish(1);
  EXPECT_EQ(EndingOfWait(answer), Ending::kDone);
}

TEST(ShardReader, CancelAndDrainEndWaitsAtBothNodes) {
  ReadCluster cluster;
  const JobId job = cluster.Add(2);
  WaitId id;
  const Answer<QueryResult> cancelled = cluster.Wait(job, absl::Hours(1), &id);
  const Answer<QueryResult> drained = cluster.Wait(job);
  cluster.node(1).router().CancelWait(id);
  cluster.node(2).router().Drain();  // ends only the leader's own waits
  cluster.RunFor(10 * kReadTestSecond);
  EXPECT_TRUE(absl::IsCancelled(cancelled->status));
  EXPECT_EQ(cluster.waits_at(2), 1u);
  cluster.node(1).router().Drain();
  cluster.Settle();
  EXPECT_TRUE(absl::IsUnavailable(drained->status));
  EXPECT_EQ(cluster.waits_at(2), 0u);
  EXPECT_EQ(EndingOfWait(cluster.Wait(job, absl::ZeroDuration())), Ending::kNone);
}

TEST(ShardReader, WaitOutlastsABrokenConnectionButNotAPartition) {
  ReadCluster cluster;
  const Answer<QueryResult> answer = cluster.Wait(cluster.Add(2));
  cluster.SetLink(2, ReadLink::kRefused);
  cluster.RunFor(3 * kReadTestSecond);
  cluster.SetLink(2, ReadLink::kUp);
  cluster.RunFor(10 * kReadTestSecond);
  EXPECT_FALSE(answer.has_value());
  EXPECT_EQ(cluster.waits_at(2), 1u);
  cluster.SetLink(2, ReadLink::kSilent);
  cluster.RunFor(9 * kReadTestSecond);
  EXPECT_TRUE(absl::IsUnavailable(answer->status));
  EXPECT_EQ(cluster.waits_at(2), 0u);
}

TEST(ShardReader, QueueKeepsToItsShareOfTheAskersWaits) {
  ReadCluster cluster;
  const JobWait wait = {.job = cluster.Add(2), .wait = absl::Hours(1)};
  const std::array<Answer<QueryResult>, 2> answers;
  cluster.node(1).OnLoop([&] {
    for (size_t i = 0; i < answers.size(); ++i) {
      cluster.node(1).leader_client().reader()->AddWait(WaitId(i + 1), wait, 1, answers[i].Done());
    }
  });
  cluster.Settle();
  EXPECT_FALSE(answers[0].has_value());
  EXPECT_TRUE(absl::IsResourceExhausted(answers[1]->status));
  EXPECT_EQ(cluster.waits_at(2), 1u);
}

}  // namespace
}  // namespace holdfast

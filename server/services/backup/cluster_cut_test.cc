#include "server/services/backup/cluster_cut.h"

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/testing/simulated_executor.h"
#include "queue/model/feature_level.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/testing/sample_shard.h"
#include "server/services/backup/backup_sessions.h"
#include "server/services/backup/backup_sources.h"
#include "storage/memory_state/memory_state_store.h"

namespace holdfast {
namespace {

// Node 1 serves the backup. Node 2 has shard 0, node 3 has shard 1, and nodes 1 and 4 have none.
class PlacedBackup : public testing::Test, private Engine, private BackupPeers {
 protected:
  PlacedBackup() {
    for (uint32_t i = 0; i < 2; ++i) {
      shards_.emplace_back(&stores_[NodeId(i + 2)], ShardId(i), 2);
      shards_.back().Apply(RaiseLevelCommand{kLevelOfOutbox});
    }
    for (uint64_t node = 1; node <= 4; ++node) Start(NodeId(node));
  }

  void Start(NodeId node) {
    backup::v1::Header header;
    header.set_shards(2);
    const auto find_position = [this, node](ShardId shard, auto, auto done) {
      const bool is_here = node.value() == shard.value() + 2;
      if (is_here || node == stalled_) ++barriers_;
      if (node != stalled_) done(is_here ? shards_[shard.value()].applied().index : LogIndex());
    };
    nodes_[node] = std::make_unique<BackupSessions>(
        BackupSessions::Parts{.cut = {.clocks = &clocks_,
                                      .engine = this,
                                      .store = &stores_[node],
                                      .find_position = find_position,
                                      .flush_soon = [] {}},
                              .describe = [header] { return header; },
                              .disk_has_room = [] { return true; },
                              .is_placed = [] { return true; },
                              .peers = this,
                              .sources = [this] { return sources_; }});
  }
  void Carry() {
    for (; !calls_.empty(); calls_.pop_front()) calls_.front()();
  }
  // Polls for longer than any step takes. Returns whether the backup is ready.
  absl::StatusOr<bool> Begin() {
    backup::v1::BeginBackupRequest request;
    request.set_backup_id(1);
    backup::v1::BeginBackupResponse response;
    for (int i = 0; i < 10; ++i) {
      const absl::Status status = nodes_[NodeId(1)]->Begin(request, &response);
      Carry();
      RETURN_IF_ERROR(status);
    }
    return response.has_header();
  }
  absl::StatusOr<bool> FlushAndBegin() {
    for (SampleShard& shard : shards_) RETURN_IF_ERROR(shard.Flush());
    return Begin();
  }
  absl::StatusOr<LogIndex> PinnedIndex(uint32_t shard) {
    backup::v1::ReadBackupRequest request;
    request.set_backup_id(1);
    request.set_shard(shard);
    absl::StatusOr<backup::v1::ReadBackupResponse> response;
    nodes_[NodeId(1)]->Read(request, [&](auto answer) { response = std::move(answer); });
    Carry();
    RETURN_IF_ERROR(response.status());
    return DecodeChunk(response->chunk())->descriptor.value().index;
  }
  OutcomeCode DeliverToShard1() {
    return shards_[1].Apply(DeliverCommand{.to = ShardId(1), .transfer = ++transfers_}).code;
  }
  void Pass(int64_t micros) {
    events_.RunFor(micros);
    for (auto& [id, node] : nodes_) node->Expire();
  }

  EventQueue events_;
  SimulatedExecutor clocks_{&events_};
  std::map<NodeId, MemoryStateStore> stores_;
  std::deque<SampleShard> shards_;
  std::map<NodeId, std::unique_ptr<BackupSessions>> nodes_;
  ClusterCut::Sources sources_ = {{NodeId(2)}, {NodeId(3)}};
  NodeId down_;
  NodeId stalled_;  // its barriers never end
  int barriers_ = 0;
  std::map<NodeId, backup::v1::PinShareRequest> last_pins_;
  std::set<NodeId> released_;

 private:
  template <class Response, class Serve>
  void Call(NodeId node, Done<Response> done, Serve serve) {
    calls_.emplace_back([this, node, done, serve] {
      if (node == down_) return done(absl::UnavailableError("down"));
      done(serve(nodes_[node].get()));
    });
  }
  void Pin(NodeId node, backup::v1::PinShareRequest request,
           Done<backup::v1::PinShareResponse> done) override {
    last_pins_[node] = request;
    Call(node, done, [request](BackupSessions* at) { return at->PinShare(request); });
  }
  void Read(NodeId node, backup::v1::ReadShareRequest request,
            Done<backup::v1::ReadBackupResponse> done) override {
    Call(node, done, [request](BackupSessions* at) { return at->ReadShare(request); });
  }
  void Hold(NodeId node, backup::v1::HoldShareRequest request) override {
    if (request.release()) released_.insert(node);
    calls_.emplace_back([this, node, request] { nodes_[node]->HoldShare(request); });
  }

  void Ask(Query, QueryDone done) override {
    QueryResult result;
    for (SampleShard& shard : shards_) {
      result.totals.outbox_traffic += shard.machine().totals().outbox_traffic;
    }
    std::move(done)(std::move(result));
  }
  void Execute(const Command& command, ExecuteDone done, ClientKey) override {
    for (SampleShard& shard : shards_) shard.Apply(command.body);
    std::move(done)(ExecuteResult());
  }
  void Enqueue(std::string_view, EnqueueEncoder, ExecuteDone, ClientKey) override {}
  ReserveId Reserve(ReserveRequest, ExecuteDone) override { return {}; }
  void CancelReserve(ReserveId) override {}
  WaitId WaitForJob(JobWait, QueryDone) override { return {}; }
  void CancelWait(WaitId) override {}
  Holder OpenHolder(LeasesAtClose, LeaseEndedFn, EndsHeard, StreamDigest) override { return {}; }
  void CloseHolder(Holder, LeasesAtClose) override {}
  EngineInfo Info() const override { return {}; }

  std::deque<std::function<void()>> calls_;
  uint64_t transfers_ = 0;
};

TEST_F(PlacedBackup, DeliveryBetweenTwoNodesPinsCausesAnotherTry) {
  ASSERT_TRUE(shards_[0].Flush().ok());
  EXPECT_FALSE(Begin().value());
  // Shard 0 is pinned. This entry stands for a departure, whose arrival shard 1 then flushes.
  shards_[0].Apply(ExpireCommand());
  const LogIndex departure = shards_[0].applied().index;
  EXPECT_EQ(DeliverToShard1(), OutcomeCode::kOk);
  EXPECT_FALSE(FlushAndBegin().value());
  EXPECT_EQ(DeliverToShard1(), OutcomeCode::kOutboxPaused);
  EXPECT_TRUE(FlushAndBegin().value());
  EXPECT_GE(PinnedIndex(0).value(), departure);
  EXPECT_EQ(DeliverToShard1(), OutcomeCode::kOk);
}

TEST_F(PlacedBackup, SourcesThatAreDownOrHaveNoCopyAreSkipped) {
  down_ = NodeId(4);
  sources_ = {{NodeId(4), NodeId(1), NodeId(2)}, {NodeId(2), NodeId(3)}};
  ASSERT_TRUE(FlushAndBegin().value());
  EXPECT_EQ(PinnedIndex(0).value(), shards_[0].applied().index);
  EXPECT_EQ(PinnedIndex(1).value(), shards_[1].applied().index);
  EXPECT_TRUE(absl::IsInvalidArgument(PinnedIndex(2).status()));
}

TEST_F(PlacedBackup, ShardWithoutASourceFailsTheBackupAndReleasesTheOthers) {
  down_ = NodeId(3);
  const absl::Status status = FlushAndBegin().status();
  EXPECT_EQ(status, absl::UnavailableError("cannot back up shard 1 from node 3: down"));
  EXPECT_TRUE(released_.contains(NodeId(2)));
}

TEST_F(PlacedBackup, SlowSourceIsReplaced) {
  stalled_ = NodeId(4);
  sources_[1] = {NodeId(4), NodeId(3)};
  EXPECT_FALSE(FlushAndBegin().value());
  Pass(ClusterCut::kFirstPatienceMicros);
  EXPECT_TRUE(Begin().value());
  EXPECT_EQ(released_, std::set{NodeId(4)});
  EXPECT_EQ(barriers_, 3);  // shard 0 stayed pinned
}

TEST_F(PlacedBackup, ShareLastsWhileOtherShardsAreRead) {
  ASSERT_TRUE(FlushAndBegin().value());
  for (int i = 0; i < 3; ++i) {
    Pass(BackupSessions::kIdleMicrosMax);
    ASSERT_TRUE(PinnedIndex(0).ok());
  }
  EXPECT_TRUE(PinnedIndex(1).ok());
}

TEST_F(PlacedBackup, PinOutlivesTheDropOfItsReplica) {
  ASSERT_TRUE(FlushAndBegin().value());
  const KeyRange range = ShardRange(ShardId(1));
  const auto nothing = stores_[NodeId(3)].Stage(range.begin, range.end).value();
  ASSERT_TRUE(nothing->Finish().ok());
  ASSERT_TRUE(nothing->Install({}).ok());
  EXPECT_EQ(PinnedIndex(1).value(), shards_[1].applied().index);
}

TEST_F(PlacedBackup, LateRequestAfterARestartDoesNotReplaceThePin) {
  ASSERT_TRUE(FlushAndBegin().value());
  Pass(1);
  Start(NodeId(3));
  EXPECT_NE(nodes_[NodeId(3)]->PinShare(last_pins_[NodeId(3)])->pin_id(), 0u);
  EXPECT_TRUE(absl::IsFailedPrecondition(PinnedIndex(1).status()));
}

TEST(BackupSources, SettledCopiesThatAreUpComeFirst) {
  const auto ids = [](std::vector<uint64_t> numbers) {
    return std::vector<NodeId>(numbers.begin(), numbers.end());
  };
  MembersView members;
  for (const NodeId node : ids({1, 2, 3, 4, 5, 6, 7})) members.members[node].node = node;
  members.members[NodeId(6)].state = MemberState::kLearner;
  const PlacementRow row = {
      .voters = ids({1, 2, 3, 4}), .incoming = ids({2}), .outgoing = ids({5})};
  const std::set<NodeId> up = {NodeId(2), NodeId(3), NodeId(4), NodeId(5), NodeId(6), NodeId(7)};
  EXPECT_EQ(BackupSourcesOf({row, members, up, NodeId(2), NodeId(4)}), ids({4, 3, 6, 2, 5, 1}));
  EXPECT_EQ(BackupSourcesOf({row, members, up, NodeId(6), NodeId(4)}), ids({6, 4, 3, 2, 5, 1}));
}

}  // namespace
}  // namespace holdfast

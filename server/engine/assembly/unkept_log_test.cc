#include "server/engine/assembly/unkept_log.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "gtest/gtest.h"
#include "replication/node/node_group_io.h"
#include "replication/node/testing/simulated_clocks.h"

namespace holdfast {
namespace {

constexpr ShardId kShard(0);
constexpr ReplicaId kSelf(7);

using Events = std::vector<std::string>;

// Records what a log delivers.
class RecordingMachine final : public StateMachine {
 public:
  void OnAppended(absl::Span<const raft::Entry> /*entries*/) override {}
  void OnCommitted(absl::Span<const raft::Entry> entries) override {
    for (const raft::Entry& entry : entries) {
      const bool has_commands = entry.type == raft::EntryType::kCommands;
      events.push_back(absl::StrCat(entry.term.value(), "/", entry.index.value(), " ",
                                    has_commands ? *entry.data : "empty"));
      if (on_next_entry) std::exchange(on_next_entry, nullptr)();
    }
  }
  void OnLeaderStart(Term term) override { events.push_back(absl::StrCat("leads ", term.value())); }
  void OnLeaderStop(const absl::Status& /*why*/) override { events.emplace_back("stops"); }
  void Pin(absl::AnyInvocable<void(absl::StatusOr<std::shared_ptr<const PinnedState>>) &&> /*done*/)
      override {
    events.emplace_back("pins");
  }
  absl::StatusOr<std::shared_ptr<StagedState>> Stage(
      const raft::SnapshotDescriptor& /*snapshot*/) override {
    return absl::UnimplementedError("no snapshots");
  }
  void Install(const raft::SnapshotDescriptor& /*snapshot*/,
               std::shared_ptr<StagedState> /*staged*/,
               absl::AnyInvocable<void(const absl::Status&) &&> /*done*/) override {
    events.emplace_back("installs");
  }

  Events events;
  std::function<void()> on_next_entry;
};

class UnkeptLogTest : public ::testing::Test {
 protected:
  void SetUp() override {
    executor_.Run([this] { EXPECT_TRUE(log_.Start(AppliedState()).ok()); });
  }

  NodeGroupIo::Parts IoParts() {
    NodeGroupIo::Parts parts;
    parts.on_view = [this](const GroupView& view) { view_ = view; };
    return parts;
  }
  // Returns the entry's index.
  uint64_t Propose(const std::string& data) {
    const absl::StatusOr<LogPosition> position =
        log_.Propose(std::make_shared<const std::string>(data));
    return position.ok() && position->term == Term(1) ? position->index.value() : 0;
  }
  uint64_t BarrierIndex() {
    uint64_t reached = 0;
    log_.ReadBarrier([&reached](const absl::StatusOr<LogIndex>& index) {
      reached = index.value_or(LogIndex()).value();
    });
    return reached;
  }
  Events TakeEvents() { return std::exchange(machine_.events, {}); }

  EventQueue queue_;
  SimulatedExecutor executor_{&queue_};
  SimulatedClocks clocks_{&executor_};
  ClusterClock clock_{&clocks_};
  GroupView view_;
  NodeGroupIo io_{kShard, IoParts()};
  RecordingMachine machine_;
  UnkeptLog log_{
      kShard, kSelf, {.executor = &executor_, .clock = &clock_, .io = &io_, .machine = &machine_}};
};

TEST_F(UnkeptLogTest, LeadsOnceItsFirstEntryIsDelivered) {
  EXPECT_EQ(TakeEvents(), (Events{"1/1 empty", "leads 1"}));
  EXPECT_TRUE(view_.leading);
  EXPECT_EQ(view_.leader, kSelf);
  EXPECT_EQ(executor_.pending(), 0u);
}

TEST_F(UnkeptLogTest, OneLaterTaskCommitsProposalsInOrder) {
  TakeEvents();
  executor_.Run([this] {
    EXPECT_EQ(Propose("a"), 2u);
    EXPECT_EQ(Propose("b"), 3u);
  });
  EXPECT_EQ(TakeEvents(), Events());
  EXPECT_EQ(queue_.RunUntilIdle(), 1);
  EXPECT_EQ(TakeEvents(), (Events{"1/2 a", "1/3 b"}));
}

TEST_F(UnkeptLogTest, ProposalDuringDeliveryWaitsForTheNextTask) {
  TakeEvents();
  machine_.on_next_entry = [this] { EXPECT_EQ(Propose("c"), 4u); };
  executor_.Run([this] {
    Propose("a");
    Propose("b");
  });
  ASSERT_TRUE(queue_.RunOne());
  EXPECT_EQ(TakeEvents(), (Events{"1/2 a", "1/3 b"}));
  EXPECT_EQ(queue_.RunUntilIdle(), 1);
  EXPECT_EQ(TakeEvents(), (Events{"1/4 c"}));
}

TEST_F(UnkeptLogTest, ReadBarrierCoversOnlyCommittedEntries) {
  uint64_t during_delivery = 0;
  machine_.on_next_entry = [&] { during_delivery = BarrierIndex(); };
  executor_.Run([this] {
    Propose("a");
    Propose("b");
    EXPECT_EQ(BarrierIndex(), 1u);
  });
  queue_.RunUntilIdle();
  EXPECT_EQ(during_delivery, 3u);
}

TEST_F(UnkeptLogTest, ReleasesAnEntryAfterDelivery) {
  const auto data = std::make_shared<const std::string>("a");
  executor_.Run([&] { EXPECT_TRUE(log_.Propose(data).ok()); });
  queue_.RunUntilIdle();
  EXPECT_EQ(data.use_count(), 1);
}

TEST_F(UnkeptLogTest, LogTimeAdvancesWithoutTicks) {
  const auto start = static_cast<uint64_t>(executor_.WallMicros());
  EXPECT_EQ(log_.clock()->Now().micros(), start);
  EXPECT_EQ(queue_.RunFor(5'000'000), 0);
  EXPECT_EQ(log_.clock()->Now().micros(), start + 5'000'000);
}

}  // namespace
}  // namespace holdfast

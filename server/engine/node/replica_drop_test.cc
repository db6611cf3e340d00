// A replica's drop through the real Group, Shard and Flusher.

#include <atomic>
#include <cstdint>
#include <memory>

#include "absl/synchronization/notification.h"
#include "gtest/gtest.h"
#include "replication/node/tombstone.h"
#include "server/engine/node/node_engine.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "storage/faulty/faulty_state_store.h"
#include "storage/memory_log/memory_log_store.h"

namespace holdfast {
namespace {

TEST(ReplicaDrop, MakesRoomForAFlushThatThenLeavesTheShardOut) {
  constexpr ShardId kDropped(0);
  constexpr ShardId kKept(1);
  MemoryLogStore log;
  FaultyStateDisk disk;
  std::atomic<bool> is_full = true;
  disk.SetRule([&is_full](StateOperation operation, uint64_t) {
    if (operation == StateOperation::kStageFinish) is_full = false;
    return operation == StateOperation::kFlush && is_full ? absl::ResourceExhaustedError("no space")
                                                          : absl::OkStatus();
  });
  const std::unique_ptr<StateStore> state = disk.Open();
  absl::Notification full;
  absl::Notification has_room;
  NodeEngine::Options options;
  options.node = NodeId(1);
  options.disk = DiskId(7);
  options.initial_voters = {ReplicaId(7)};
  options.shards = 2;
  options.on_disk_full = [&](const absl::Status& status) {
    (status.ok() ? has_room : full).Notify();
  };
  const auto fatal = [](const absl::Status& status) { ADD_FAILURE() << status; };
  {
    NodeEngine engine(options, &log, state.get(), fatal);
    ASSERT_TRUE(engine.Start().ok());
    engine.FlushSoon();
    full.WaitForNotification();
    engine.loop(engine.LoopIndexOf(kDropped))->Post([&] { engine.group(kDropped)->Drop(); });
    has_room.WaitForNotification();
    engine.Stop(Flusher::LastFlush::kDo);
  }
  EXPECT_FALSE(ReadApplied(*state->Snapshot(), kDropped).value().has_value());
  EXPECT_TRUE(ReadApplied(*state->Snapshot(), kKept).value().has_value());
  EXPECT_TRUE(ReadTombstone(log, kDropped).has_value());

  options.incarnation = 2;
  NodeEngine engine(options, &log, state.get(), fatal);
  ASSERT_TRUE(engine.Start().ok());
  EXPECT_EQ(log.LastIndex(kDropped), LogIndex());
}

}  // namespace
}  // namespace holdfast

#include "server/engine/shard/overlay/restore_machine.h"

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "queue/model/records.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "storage/memory_state/memory_state_store.h"

namespace holdfast {
namespace {

constexpr ShardId kShard(0);

// A shard that has applied nothing but has been written, by a machine of the version.
absl::StatusOr<std::optional<AppliedRow>> RestoreVersion(uint32_t version, Machine* machine) {
  GlobalsRow globals;
  globals.machine_version = version;
  StateBatch batch;
  batch.Put(Table::kMeta, LayoutKey(kShard), EncodeLayoutRow(kLayoutVersion));
  batch.Put(Table::kMeta, AppliedKey(kShard),
            EncodeAppliedRow(
                {.index = LogIndex(7), .term = Term(1), .state_hash = machine->StateHash()}));
  batch.Put(Table::kMeta, SmallRowKeyBytes(kShard, GlobalsKey()), EncodeSmallRow(globals));
  MemoryStateStore store;
  EXPECT_TRUE(store.Flush(batch).ok());
  return RestoreMachine(*store.Snapshot(), kShard, machine);
}

TEST(RestoreMachine, StateOfThisVersionIsRestored) {
  Machine machine({.shard = kShard, .shards = 1});
  const auto applied = RestoreVersion(1, &machine);
  ASSERT_TRUE(applied.ok()) << applied.status();
  EXPECT_EQ((*applied)->index, LogIndex(7));
}

TEST(RestoreMachine, StateOfANewerProgramIsRefused) {
  Machine machine({.shard = kShard, .shards = 1});
  const auto applied = RestoreVersion(kNewestLevel.value() + 1, &machine);
  EXPECT_EQ(applied.status().code(), absl::StatusCode::kFailedPrecondition) << applied.status();
  const std::string level = "feature level " + std::to_string(kNewestLevel.value() + 1);
  EXPECT_NE(applied.status().message().find(level), std::string::npos) << applied.status();
}

}  // namespace
}  // namespace holdfast

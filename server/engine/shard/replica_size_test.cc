#include "server/engine/shard/replica_size.h"

#include <string>

#include "gtest/gtest.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

TEST(ReplicaSize, CountsTheRecordsOfJobsBesideTheirPayloads) {
  TestNode node({.shards = 1});
  node.Start();
  const Machine& machine = node.shard().machine();
  EXPECT_EQ(EstimateReplicaBytes(machine), 0);
  for (int i = 0; i < 10; ++i) node.Enqueued(node.Enqueue("tiny", "x"));
  node.Enqueued(node.Enqueue("large", std::string(1000, 'x')));
  const uint64_t payloads = machine.FindQueue("tiny")->bytes + machine.FindQueue("large")->bytes;
  EXPECT_EQ(EstimateReplicaBytes(machine), payloads + 11 * kStoredRecordBytes);
}

}  // namespace
}  // namespace holdfast

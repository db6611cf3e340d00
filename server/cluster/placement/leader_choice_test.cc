#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/cluster/placement/planner.h"

namespace holdfast {
namespace {

// How many runs of four consecutive shards have four different leaders, in a new cluster.
size_t RunsWithFourLeaders(uint64_t nodes, uint32_t shards) {
  std::map<NodeId, PlacedNode> founders;
  for (uint64_t id = 1; id <= nodes; ++id) founders[NodeId(id)].zone = std::to_string(id % 3);
  const std::vector<PlacementRow> rows = FirstPlacement({.replicas = 3}, founders, shards).rows;
  size_t runs = 0;
  for (size_t first = 0; first < shards; ++first) {
    std::set<NodeId> leaders;
    for (size_t i = 0; i < 4; ++i) leaders.insert(rows[(first + i) % shards].leader);
    leaders.erase(NodeId());
    if (leaders.size() == 4) ++runs;
  }
  return runs;
}

// The parts of a hot queue lie in consecutive shards. Among 100 nodes, even counts alone keep them
// apart, so only small clusters show whether the planner avoids neighbors.
TEST(LeaderChoice, ConsecutiveShardsHaveDifferentLeaders) {
  for (const uint64_t nodes : {6, 9, 12, 15}) {
    for (const uint32_t shards : {16, 64, 128}) {
      EXPECT_GE(100 * RunsWithFourLeaders(nodes, shards), size_t{90} * shards)
          << nodes << " nodes, " << shards << " shards";
    }
  }
}

}  // namespace
}  // namespace holdfast

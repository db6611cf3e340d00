// Random failures and commands. The model checks each step, and this test where the planner ends.

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "base/prng.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/placement/placement_draft.h"
#include "server/cluster/placement/planner.h"
#include "server/cluster/placement/testing/model_cluster.h"

namespace holdfast {
namespace {

constexpr uint64_t kPlannerSeeds = 60;

std::vector<NodeId> ModelVoters(const ModelCluster& model) {
  std::vector<NodeId> voters;
  for (const auto& [node, member] : model.members.members) {
    if (member.state == MemberState::kVoter) voters.push_back(node);
  }
  return voters;
}

bool SurvivesLossOf(const ModelCluster& model, NodeId node) {
  return std::ranges::all_of(model.groups, [&](const ModelCluster::Group& group) {
    std::vector<NodeId> voters = group.voters;
    std::ranges::replace(voters, node, NodeId());
    return model.HasQuorum(voters);
  });
}

void DisturbModel(ModelCluster* model, const std::string& zones, Prng* prng) {
  std::vector<NodeId> voters = ModelVoters(*model);
  prng->Shuffle(&voters);
  const NodeId node = voters.front();
  const auto ask = [&](const PlacementChange& change) { model->Change(change).IgnoreError(); };
  const uint64_t kind = prng->Below(13);
  if (kind < 2) model->Join(zones[prng->Below(zones.size())]);
  if (kind == 2 || kind == 3) model->Kill(node);
  if (kind == 4 || kind == 5) model->Revive(node);
  if (kind == 6) ask(DrainChange{node, prng->Chance(2, 3)});
  if (kind == 7) model->SetFreeReserves(node, static_cast<double>(prng->Below(20)) / 2);
  if (kind == 8 && voters.size() > 3 && model->facts[node].is_up) model->Remove(node);
  if (kind == 9 && SurvivesLossOf(*model, node)) model->LoseDisk(node);
  if (kind == 10) ask(SettingsChange{.replicas = std::vector{0U, 3U, 3U, 5U}[prng->Below(4)]});
  if (kind == 11) {
    voters.resize(std::min<size_t>(voters.size(), model->table.settings.replicas));
    ask(PinChange{ShardId(static_cast<uint32_t>(prng->Below(3))), voters});
  }
  if (kind == 12 && voters.size() > 3 && SurvivesLossOf(*model, node)) {
    model->Kill(node);
    if (model->members.members[node].disk != DiskId()) model->Remove(node);
  }
}

// No single move to a healthy node could improve the spread, or the balance at the same spread.
void ExpectNoBetterMove(const ModelCluster& model, const std::vector<NodeId>& healthy) {
  std::map<NodeId, size_t> loads = model.Replicas();
  for (const PlacementRow& row : model.table.rows) {
    if (!row.pinned.empty()) continue;
    for (const NodeId from : row.voters) {
      for (const NodeId to : NodesWithout(healthy, row.voters)) {
        const size_t after = model.Clustering(NodesWith(NodesWithout(row.voters, {from}), {to}));
        ASSERT_GE(after, model.Clustering(row.voters));
        ASSERT_TRUE(after > model.Clustering(row.voters) || loads[from] < loads[to] + 2);
      }
    }
  }
}

void ExpectModelHeals(ModelCluster* model) {
  for (const auto& [node, member] : MembersView(model->members).members) {
    model->Revive(node);
    model->SetFreeReserves(node, 1000);
    model->Change(DrainChange{node, false}).IgnoreError();
  }
  ASSERT_TRUE(model->Settle()) << ::testing::PrintToString(
      ExplainWaits(model->now()).begin()->second);
  EXPECT_THAT(ExplainWaits(model->now()), ::testing::IsEmpty());
  EXPECT_THAT(ForecastPlacement(model->now()).moves, ::testing::IsEmpty());
  const std::vector<NodeId> voters = ModelVoters(*model);
  EXPECT_EQ(voters.size(), model->members.members.size());
  ASSERT_EQ(model->table.is_placed(), model->table.settings.replicas != kAllReplicas);
  const std::vector<size_t> wanted = VotersWanted(model->now());
  std::map<NodeId, size_t> leaders = model->Leaders();
  for (size_t shard = 0; shard < wanted.size(); ++shard) {
    const PlacementRow& row = model->table.rows[shard];
    EXPECT_EQ(model->groups[shard].voters.size(), wanted[shard]);
    EXPECT_THAT(
        NodesWithout(NodesWithout(row.pinned, row.voters), NodesWithout(row.pinned, voters)),
        ::testing::IsEmpty());
    for (const NodeId node : row.voters) EXPECT_LT(leaders[row.leader], leaders[node] + 2);
  }
  ExpectNoBetterMove(*model, voters);
}

// With the failures in place, the planner must come to rest, and say why a shard is not whole.
void ExpectModelRests(ModelCluster* model) {
  model->Run(100);
  uint64_t version = 0;
  for (int i = 0; i < 100 && version != model->table.version; ++i) {
    version = model->table.version;
    model->Run(12);
  }
  ASSERT_EQ(version, model->table.version);
  const auto waits = ExplainWaits(model->now());
  for (uint32_t shard = 0; shard < model->table.rows.size(); ++shard) {
    const PlacementRow& row = model->table.rows[shard];
    EXPECT_TRUE(!row.is_open() || model->groups[shard].leader == NodeId())
        << waits.at(ShardId(shard));
    if (model->table.settings.replicas == kAllReplicas) continue;
    const auto is_fine = [&](NodeId node) {
      return model->facts[node].is_up && !model->table.nodes[node].drains &&
             model->members.members[node].state == MemberState::kVoter;
    };
    EXPECT_TRUE(std::ranges::all_of(row.voters, is_fine) || waits.contains(ShardId(shard)));
  }
}

TEST(PlannerAtRandom, KeepsItsRulesAndConverges) {
  // With this seed, a move was never cancelled, because its other newcomers had not caught up.
  std::vector<uint64_t> seeds = {1274};
  for (uint64_t seed = 1; seed <= kPlannerSeeds; ++seed) seeds.push_back(seed);
  for (const uint64_t seed : seeds) {
    if (HasFailure()) return;
    SCOPED_TRACE("seed " + std::to_string(seed));
    Prng prng(seed);
    const std::string zones = std::vector{"-", "abc", "abc", "ab", "abcd", "aabc-"}[prng.Below(6)];
    std::string founders(prng.Between(3, 9), ' ');
    for (char& zone : founders) zone = zones[prng.Below(zones.size())];
    ModelCluster model(founders, static_cast<uint32_t>(prng.Between(3, 20)), seed);
    for (auto& group : model.groups) group.bytes = prng.Below(2 * ModelCluster::kReserveBytes);
    model.table.settings = {.replicas = 3, .repair_after_micros = 90'000'000};
    for (int i = 0; i < 25; ++i) {
      model.Run(static_cast<int>(prng.Below(prng.Chance(1, 8) ? 120 : 6)));
      DisturbModel(&model, zones, &prng);
    }
    ExpectModelRests(&model);
    ExpectModelHeals(&model);
    EXPECT_THAT(model.faults, ::testing::IsEmpty());
  }
}

}  // namespace
}  // namespace holdfast

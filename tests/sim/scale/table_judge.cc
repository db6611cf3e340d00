#include "tests/sim/scale/table_judge.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "queue/tables/catalog.h"
#include "server/cluster/placement/placement_codec.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"

namespace holdfast::sim::scale {

std::string Describe(const std::vector<NodeId>& nodes) {
  return absl::StrJoin(nodes, ",",
                       [](std::string* out, NodeId node) { absl::StrAppend(out, node.value()); });
}

std::string Describe(const PlacementRow& row) {
  std::string text = absl::StrCat(Describe(row.voters), " led by ", row.leader.value());
  if (!row.pinned.empty()) absl::StrAppend(&text, ", pinned to ", Describe(row.pinned));
  if (!row.is_open()) return text;
  return absl::StrCat(text, ", open with cause ", static_cast<int>(row.cause), ": +",
                      Describe(row.incoming), " -", Describe(row.outgoing));
}

void TableJudge::OnCatalog(LogIndex applied, const Machine& machine) {
  if (applied <= applied_) return;
  applied_ = applied;
  const Catalog& catalog = machine.catalog();
  if (catalog.StampOf(kPlacementSection) == catalog_stamp_) return;
  catalog_stamp_ = catalog.StampOf(kPlacementSection);
  std::string bytes;
  for (int i = 0; const CatalogRow* piece = catalog.Find(absl::StrCat(kPlacementSection, i)); ++i) {
    bytes += piece->value;
  }
  const absl::StatusOr<PlacementTable> table = DecodePlacement(bytes);
  if (!table.ok())
    return cluster_->world().Fail("tables are never lost", table.status().ToString());
  OnSeen(*table);
  if (table->version < catalog_version_) {
    cluster_->world().Fail(
        "tables are never lost",
        absl::StrCat("the catalog goes from table ", catalog_version_, " to ", table->version));
  }
  catalog_version_ = table->version;
}

void TableJudge::OnSeen(const PlacementTable& table) {
  if (table.version == 0) return;
  World& world = cluster_->world();
  const auto [known, is_new] = tables_.try_emplace(table.version, table);
  if (!is_new) {
    if (known->second == table) return;
    return world.Fail("one table for each version",
                      absl::StrCat("there are two tables ", table.version));
  }
  changed_at_ = world.now();
  ++world.stats().tables;
  world.Note(table.version);
  world.Trace("table ", table.version, ": replicas ", table.settings.replicas,
              table.is_placed() ? "" : ", no rows");
  const PlacementTable& before = std::prev(known)->second;
  for (uint32_t shard = 0; shard < table.rows.size(); ++shard) {
    const PlacementRow& row = table.rows[shard];
    if (before.is_placed() && before.rows[shard] == row) continue;
    if (world.traces()) world.Trace("table ", table.version, " shard ", shard, ": ", Describe(row));
    const bool follows = before.is_placed() && before.version + 1 == table.version;
    if (follows && before.rows[shard].voters != row.voters) {
      CheckRow(shard, before.rows[shard], table);
    }
  }
}

size_t TableJudge::MostInOneZone(const std::vector<NodeId>& nodes) const {
  if (cluster_->shape().zones == 0) return 0;
  std::map<std::string, size_t> counts;
  size_t most = 0;
  for (const NodeId node : nodes) most = std::max(most, ++counts[cluster_->node(node).zone()]);
  return most;
}

void TableJudge::CheckRow(uint32_t shard, const PlacementRow& before, const PlacementTable& table) {
  World& world = cluster_->world();
  const PlacementRow& row = table.rows[shard];
  if (row.cause == MoveCause::kCancel) {
    ++world.stats().cancelled_moves;
    return;
  }
  world.stats().replica_moves += row.incoming.size();
  const auto what = [&] {
    return absl::StrCat("table ", table.version, " changes shard ", shard, " from ",
                        Describe(before), " to ", Describe(row));
  };
  const size_t eligible = cluster_->EligibleNodes(table).size();
  const size_t wanted =
      table.settings.replicas == kAllReplicas ? eligible : table.settings.replicas;
  if (row.voters.size() < std::min({before.voters.size(), wanted, eligible})) {
    world.Fail("a row keeps its voters", what());
  }
  const bool is_optional = row.cause == MoveCause::kBalance || row.cause == MoveCause::kDisk ||
                           row.cause == MoveCause::kZones;
  if (is_optional && MostInOneZone(row.voters) > MostInOneZone(before.voters)) {
    world.Fail("moves keep zone tolerance", what());
  }
  if (!row.incoming.empty()) CheckThrottle(shard, table);
}

// Halted moves hold no slots, and the planner knows the leaders only by their reports. So this
// counts the moves between running nodes, in calm.
void TableJudge::CheckThrottle(uint32_t shard, const PlacementTable& table) {
  const int64_t since = cluster_->world().now() - 2 * kSecond;
  if (!cluster_->IsCalm(since)) return;
  const auto runs = [&](NodeId node) { return cluster_->IsCalmAt(node, since); };
  const auto sender_of = [&](uint32_t moved) {
    const ShardJudge& judge = cluster_->judge(ShardId(moved));
    const bool is_known = judge.Leader() != nullptr && judge.led_since() < since;
    return is_known ? judge.Leader()->process().id() : NodeId();
  };
  std::map<NodeId, int> receives;
  int sends = 0;
  for (uint32_t other = 0; other < table.rows.size(); ++other) {
    const PlacementRow& row = table.rows[other];
    if (row.cause == MoveCause::kCancel || row.incoming.empty() || sender_of(other) == NodeId() ||
        !runs(sender_of(other)) || !std::ranges::all_of(row.incoming, runs)) {
      continue;
    }
    for (const NodeId node : row.incoming) ++receives[node];
    sends += sender_of(other) == sender_of(shard) ? 1 : 0;
  }
  const auto receives_more = [&receives](NodeId node) { return receives[node] > 1; };
  if (sends <= 2 && std::ranges::none_of(table.rows[shard].incoming, receives_more)) return;
  cluster_->world().Fail("moves are throttled",
                         absl::StrCat("table ", table.version, " also moves shard ", shard));
}

}  // namespace holdfast::sim::scale

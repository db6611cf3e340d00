#include "cli/placement/placement_output.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "cli/flags/values.h"
#include "client/duration.h"

namespace holdfast {
namespace {

namespace plv1 = placement::v1;
using PlacedIds = google::protobuf::RepeatedField<uint64_t>;

constexpr size_t kPlacedShardsNamedMax = 16;

std::string SafetyWord(plv1::Safety safety) {
  return EnumWord(plv1::Safety_Name(safety), "SAFETY_");
}

std::string MoveCauseWord(plv1::MoveCause cause) {
  return EnumWord(plv1::MoveCause_Name(cause), "MOVE_CAUSE_");
}

std::string PlacedStateWord(const plv1::NodePlacement& node) {
  if (!node.joined() && node.state() != v1::MEMBER_STATE_LEAVING) return "invited";
  return EnumWord(v1::MemberState_Name(node.state()), "MEMBER_STATE_");
}

template <class Items>
nlohmann::json PlacedListJson(const Items& items) {
  return std::vector<typename Items::value_type>(items.begin(), items.end());
}

nlohmann::json ShardMoveJson(const plv1::ShardMove& move) {
  return {{"shard", move.shard()},
          {"cause", MoveCauseWord(move.cause())},
          {"from_nodes", PlacedListJson(move.from_nodes())},
          {"to_nodes", PlacedListJson(move.to_nodes())},
          {"bytes", move.bytes()}};
}

nlohmann::json PlacedNodeJson(const plv1::NodePlacement& node) {
  return {{"node_id", node.node_id()},       {"zone", node.zone()},
          {"state", PlacedStateWord(node)},  {"up", node.up()},
          {"draining", node.draining()},     {"replicas", node.replicas()},
          {"copies", node.copies()},         {"leaders", node.leaders()},
          {"bytes", node.bytes()},           {"commands_per_second", node.commands_per_second()},
          {"disk_bytes", node.disk_bytes()}, {"disk_free_bytes", node.disk_free_bytes()},
          {"disk_sick", node.disk_sick()},   {"client_address", node.client_address()},
          {"can_stop", node.can_stop()},     {"stop_obstacle", node.stop_obstacle()}};
}

nlohmann::json PlacedShardJson(const plv1::ShardPlacement& shard) {
  nlohmann::json json = {{"shard", shard.shard()},
                         {"voters", PlacedListJson(shard.voters())},
                         {"leader", shard.leader()},
                         {"preferred_leader", shard.preferred_leader()},
                         {"safety", SafetyWord(shard.safety())},
                         {"missing_replicas", shard.missing_replicas()},
                         {"pinned", PlacedListJson(shard.pinned())},
                         {"wait", shard.wait()},
                         {"stalled", shard.stalled()},
                         {"bytes", shard.bytes()},
                         {"commands_per_second", shard.commands_per_second()}};
  if (shard.has_move()) json["move"] = ShardMoveJson(shard.move());
  return json;
}

std::string RoundedBytesText(uint64_t bytes) {
  if (bytes < 1024) return absl::StrCat(bytes, " B");
  auto size = static_cast<double>(bytes) / 1024;
  for (const char* const unit : {"KiB", "MiB", "GiB"}) {
    if (size < 1024) return absl::StrFormat("%.1f %s", size, unit);
    size /= 1024;
  }
  return absl::StrFormat("%.1f TiB", size);
}

std::string PlacedIdsText(const PlacedIds& nodes) {
  return nodes.empty() ? "-" : absl::StrJoin(nodes, ",");
}

std::string PlacementPolicyText(const plv1::PlacementPolicy& settings) {
  return absl::StrCat("replicas ",
                      settings.replicas() == 0 ? "all" : absl::StrCat(settings.replicas()),
                      ", repair after ", absl::FormatDuration(FromProto(settings.repair_after())),
                      ", balance ", settings.balance() ? "on" : "off", "\n");
}

TableRow PlacedNodeRow(const plv1::NodePlacement& node, const std::set<uint64_t>& standbys) {
  const bool drains = node.draining() && node.state() == v1::MEMBER_STATE_VOTER;
  std::string state = PlacedStateWord(node);
  if (drains) state = node.replicas() + node.copies() == 0 ? "drained" : "draining";
  if (node.joined() && standbys.contains(node.node_id())) state = "standby";
  TableRow row = {node.zone().empty() ? "-" : Printable(node.zone()),
                  absl::StrCat(node.node_id()),
                  state,
                  !node.up()         ? "no"
                  : node.disk_sick() ? "sick disk"
                                     : "yes",
                  absl::StrCat(node.replicas()),
                  absl::StrCat(node.leaders())};
  if (node.up()) {
    row.insert(row.end(),
               {RoundedBytesText(node.bytes()), absl::StrCat(node.commands_per_second()),
                node.disk_bytes() == 0 ? "-" : RoundedBytesText(node.disk_free_bytes())});
  } else {
    row.insert(row.end(), 3, "-");
  }
  row.emplace_back(node.can_stop() ? "yes" : "no");
  return row;
}

std::string PlacedNodesText(const plv1::PlacementView& view, const std::set<uint64_t>& standbys) {
  std::vector<const plv1::NodePlacement*> nodes;
  for (const plv1::NodePlacement& node : view.nodes()) nodes.push_back(&node);
  std::ranges::stable_sort(nodes, {}, [](const plv1::NodePlacement* node) { return node->zone(); });
  std::vector<TableRow> rows = {{"ZONE", "NODE", "STATE", "UP", "REPLICAS", "LEADS", "JOB BYTES",
                                 "COMMANDS/S", "DISK FREE", "CAN STOP"}};
  for (const plv1::NodePlacement* const node : nodes) {
    rows.push_back(PlacedNodeRow(*node, standbys));
  }
  return TableText(rows);
}

TableRow ShardMoveRow(const plv1::ShardMove& move) {
  return {absl::StrCat(move.shard()), MoveCauseWord(move.cause()), PlacedIdsText(move.from_nodes()),
          PlacedIdsText(move.to_nodes()), RoundedBytesText(move.bytes())};
}

std::string OpenMovesText(const plv1::PlacementView& view) {
  std::vector<TableRow> rows = {{"SHARD", "CAUSE", "FROM", "TO", "TO COPY", "PROGRESS"}};
  for (const plv1::ShardPlacement& shard : view.shards()) {
    if (!shard.has_move()) continue;
    rows.push_back(ShardMoveRow(shard.move()));
    rows.back().push_back(Printable(shard.wait()));
  }
  return rows.size() == 1 ? "" : "\n" + TableText(rows) + "\n";
}

// A line "shards 1, 4: WHAT" for each key.
std::string ShardLinesText(const std::map<std::string, std::vector<uint32_t>>& shards_by_text) {
  std::string text;
  for (const auto& [what, shards] : shards_by_text) {
    const size_t named = std::min(shards.size(), kPlacedShardsNamedMax);
    absl::StrAppend(&text, shards.size() == 1 ? "shard " : "shards ",
                    absl::StrJoin(shards.data(), shards.data() + named, ", "));
    if (named < shards.size()) absl::StrAppend(&text, " and ", shards.size() - named, " more");
    absl::StrAppend(&text, ": ", what, "\n");
  }
  return text;
}

std::string UnsafeShardText(const plv1::ShardPlacement& shard) {
  if (shard.safety() == plv1::SAFETY_UNREACHABLE) return "unreachable, because no leader answers";
  const uint32_t missing = shard.missing_replicas();
  const std::string lack =
      absl::StrCat(missing, missing == 1 ? " replica is missing" : " replicas are missing");
  if (shard.safety() == plv1::SAFETY_DEGRADED) {
    return "degraded, because " + (missing > 0 ? lack : "a replica is down or behind");
  }
  return absl::StrCat("endangered, because ", missing > 0 ? lack + " and " : "",
                      "one more failure would cost the majority");
}

std::string PlacementWarningsText(const google::protobuf::RepeatedPtrField<std::string>& warnings) {
  std::string text;
  for (const std::string& each : warnings)
    absl::StrAppend(&text, "warning: ", Printable(each), "\n");
  return text;
}

}  // namespace

nlohmann::json PlacementJson(const plv1::PlacementView& view) {
  nlohmann::json nodes = nlohmann::json::array();
  for (const plv1::NodePlacement& node : view.nodes()) nodes.push_back(PlacedNodeJson(node));
  nlohmann::json shards = nlohmann::json::array();
  for (const plv1::ShardPlacement& shard : view.shards()) shards.push_back(PlacedShardJson(shard));
  const plv1::PlacementPolicy& settings = view.settings();
  return {{"version", view.version()},
          {"placed", view.placed()},
          {"settled", view.settled()},
          {"settings",
           {{"replicas", settings.replicas()},
            {"repair_after", absl::FormatDuration(FromProto(settings.repair_after()))},
            {"balance", settings.balance()}}},
          {"nodes", std::move(nodes)},
          {"shards", std::move(shards)},
          {"warnings", PlacedListJson(view.warnings())}};
}

nlohmann::json PlacementOutcomeJson(const plv1::PlacementOutcome& outcome) {
  nlohmann::json moves = nlohmann::json::array();
  for (const plv1::ShardMove& move : outcome.moves()) moves.push_back(ShardMoveJson(move));
  return {{"dry_run", outcome.dry_run()},
          {"moves", std::move(moves)},
          {"bytes", outcome.bytes()},
          {"warnings", PlacedListJson(outcome.warnings())},
          {"risks", PlacedListJson(outcome.risks())},
          {"placement", PlacementJson(outcome.placement())}};
}

std::string ShardTroublesText(const plv1::PlacementView& view) {
  std::map<std::string, std::vector<uint32_t>> unsafe;
  std::map<std::string, std::vector<uint32_t>> waiting;
  std::map<std::string, std::vector<uint32_t>> pinned;
  for (const plv1::ShardPlacement& shard : view.shards()) {
    if (shard.safety() != plv1::SAFETY_SAFE) {
      unsafe[UnsafeShardText(shard)].push_back(shard.shard());
    }
    const bool is_moving = shard.has_move() && shard.safety() != plv1::SAFETY_UNREACHABLE;
    if (!is_moving && !shard.wait().empty()) {
      waiting[Printable(shard.wait())].push_back(shard.shard());
    }
    if (!shard.pinned().empty()) {
      pinned["pinned to nodes " + PlacedIdsText(shard.pinned())].push_back(shard.shard());
    }
  }
  return ShardLinesText(unsafe) + ShardLinesText(waiting) + ShardLinesText(pinned);
}

std::string PlacementText(const plv1::PlacementView& view, const std::set<uint64_t>& standbys) {
  return absl::StrCat(view.shards_size(), view.shards_size() == 1 ? " shard, " : " shards, ",
                      PlacementPolicyText(view.settings()), PlacedNodesText(view, standbys),
                      OpenMovesText(view), ShardTroublesText(view), PlacementProgressText(view),
                      "\n", PlacementWarningsText(view.warnings()));
}

std::string PlacedShardsText(const plv1::PlacementView& view) {
  std::vector<TableRow> rows = {{"SHARD", "NODES", "LEADER", "SAFETY", "JOB BYTES", "COMMANDS/S"}};
  for (const plv1::ShardPlacement& shard : view.shards()) {
    rows.push_back({absl::StrCat(shard.shard()), PlacedIdsText(shard.voters()),
                    shard.leader() == 0 ? "-" : absl::StrCat(shard.leader()),
                    SafetyWord(shard.safety()), RoundedBytesText(shard.bytes()),
                    absl::StrCat(shard.commands_per_second())});
  }
  return TableText(rows);
}

std::string PlacementProgressText(const plv1::PlacementView& view) {
  int moving = 0;
  int waiting = 0;
  int unsafe = 0;
  int unreachable = 0;
  for (const plv1::ShardPlacement& shard : view.shards()) {
    if (shard.safety() == plv1::SAFETY_UNREACHABLE) {
      ++unreachable;
      continue;
    }
    moving += shard.has_move() ? 1 : 0;
    waiting += !shard.has_move() && !shard.wait().empty() ? 1 : 0;
    unsafe += shard.safety() != plv1::SAFETY_SAFE ? 1 : 0;
  }
  if (view.settled() && unsafe == 0) return "settled: every shard is safe and in its place";
  if (view.settled()) {
    return absl::StrCat("settled, but not safe: ", unsafe, " of ", view.shards_size(),
                        " shards have too few replicas");
  }
  std::vector<std::string> parts;
  if (unreachable > 0) parts.push_back(absl::StrCat(unreachable, " without a leader"));
  if (moving > 0) parts.push_back(absl::StrCat(moving, " moving"));
  if (waiting > 0) parts.push_back(absl::StrCat(waiting, " waiting to move"));
  if (unsafe > 0) parts.push_back(absl::StrCat(unsafe, " not safe"));
  if (!parts.empty()) {
    return absl::StrCat("not settled: of ", view.shards_size(), " shards, ",
                        absl::StrJoin(parts, ", "));
  }
  for (const plv1::NodePlacement& node : view.nodes()) {
    const bool leaves = node.state() == v1::MEMBER_STATE_LEAVING;
    if (!leaves && node.joined()) continue;
    return absl::StrCat("not settled: node ", node.node_id(), " has not ",
                        leaves ? "left" : "joined", " yet");
  }
  return "not settled: the nodes are taking up a change";
}

std::string PlacementOutcomeText(const plv1::PlacementOutcome& outcome) {
  std::string text = PlacementPolicyText(outcome.placement().settings());
  if (outcome.dry_run() && !outcome.moves().empty()) {
    std::vector<TableRow> rows = {{"SHARD", "CAUSE", "FROM", "TO", "TO COPY"}};
    for (const plv1::ShardMove& move : outcome.moves()) rows.push_back(ShardMoveRow(move));
    absl::StrAppend(&text, TableText(rows));
  }
  const char* const will = outcome.dry_run() ? " would " : " will ";
  if (outcome.moves().empty()) {
    absl::StrAppend(&text, "no shard", will, "move now\n");
  } else {
    absl::StrAppend(&text, outcome.moves_size(), outcome.moves_size() == 1 ? " move" : " moves",
                    will, "copy about ", RoundedBytesText(outcome.bytes()), "\n");
  }
  absl::StrAppend(&text, PlacementWarningsText(outcome.warnings()));
  for (const std::string& risk : outcome.risks()) {
    absl::StrAppend(&text, "risk: ", Printable(risk), "\n");
  }
  if (outcome.dry_run()) absl::StrAppend(&text, "dry run: nothing was changed\n");
  return text;
}

}  // namespace holdfast

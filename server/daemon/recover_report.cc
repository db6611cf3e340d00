#include "server/daemon/recover_report.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <numeric>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "replication/raft/config_changer.h"

namespace holdfast {
namespace {

constexpr size_t kQueuesAtStakeShown = 50;  // as text

const char* RoleIn(const CopyPosition& position, ReplicaId replica) {
  if (position.last == LogIndex()) return "none";
  if (raft::IsVoter(position.configuration, replica)) return "voter";
  return raft::IsMember(position.configuration, replica) ? "learner" : "removed";
}

std::string TimeOf(const CopyPosition& position) {
  if (position.time == LogTime()) return "-";
  const auto micros = static_cast<int64_t>(position.time.micros());
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMicros(micros),
                          absl::UTCTimeZone());
}

uint64_t JobsAtStake(const InventoryQueue& queue) {
  return std::accumulate(queue.jobs.begin(), queue.jobs.end(), uint64_t{0});
}

// A silent node has what the table says.
bool HasCopyOf(ShardId shard, NodeId id, const StoppedNode& node, const RecoverySurvey& survey) {
  if (id == node.identity().node) return node.positions[shard.value()].last != LogIndex();
  const auto other = survey.responding.find(id);
  if (other != survey.responding.end()) return other->second.replicas.contains(shard);
  const PlacementRow row = node.RowOf(shard);
  return survey.silent.contains(id) && (row.voters.empty() || row.Names(id));
}

}  // namespace

RecoverReport::RecoverReport(RecoverConfig::Format format, const StoppedNode* node,
                             std::vector<ShardId> shards)
    : is_json_(format == RecoverConfig::Format::kJson), node_(node), shards_(std::move(shards)) {
  const Identity& identity = node->identity();
  json_ = {{"node_id", identity.node.value()},
           {"cluster_id", identity.cluster.cluster_id},
           {"members", nlohmann::json::array()},
           {"warnings", nlohmann::json::array()}};
  std::vector<uint64_t> ids;
  for (const auto& [id, member] : node->members.members) {
    json_["members"].push_back({{"node_id", id.value()}, {"address", member.address}});
    ids.push_back(id.value());
  }
  Say(absl::StrCat("node ", identity.node.value(), " of cluster ", identity.cluster.cluster_id,
                   "; its members: ", absl::StrJoin(ids, ", "), "\n"));
  AddPositions();
}

void RecoverReport::AddPositions() {
  Say(absl::StrFormat("%-6s %-8s %8s %12s %12s %12s  %s\n", "SHARD", "ROLE", "TERM", "LAST",
                      "COMMITTED", "FLUSHED", "LAST ENTRY AT"));
  for (const ShardId shard : shards_) {
    CopyPosition position = node_->positions[shard.value()];
    // An interrupted recovery has added entries, whose times would understate the loss.
    if (node_->identity().recovery.has_value()) position.time = LogTime();
    const char* const role = RoleIn(position, node_->replica());
    json_["shards"].push_back({{"shard", shard.value()},
                               {"role", role},
                               {"term", position.term.value()},
                               {"last", position.last.value()},
                               {"committed", position.committed.value()},
                               {"flushed", position.flushed.value()},
                               {"last_entry_at", TimeOf(position)}});
    Say(absl::StrFormat("%-6d %-8s %8d %12d %12d %12d  %s\n", shard.value(), role,
                        position.term.value(), position.last.value(), position.committed.value(),
                        position.flushed.value(), TimeOf(position)));
  }
  Say("Later entries are lost if only the lost nodes had them. Of two survivors, the one with\n"
      "the larger (TERM, LAST) has more of a shard. Commands after COMMITTED may never have been\n"
      "acknowledged, but the recovery executes them.\n");
}

void RecoverReport::AddCopies(const RecoverySurvey& survey) {
  nlohmann::json copies = nlohmann::json::array();
  Say("\nNodes with a copy:\n");
  for (const auto& member : survey.members.members) {
    const NodeId id = member.first;
    const auto has_copy = [&](ShardId shard) { return HasCopyOf(shard, id, *node_, survey); };
    if (std::ranges::none_of(shards_, has_copy)) continue;
    const auto silent = survey.silent.find(id);
    const bool is_silent = silent != survey.silent.end();
    const char* state = is_silent ? "no response" : "running";
    if (id == node_->identity().node) state = "this node";
    copies.push_back({{"node_id", id.value()}, {"state", state}});
    Say(absl::StrCat("  node ", id.value(), " at ", Printable(member.second.address), ": ", state,
                     is_silent ? " (" + Printable(silent->second) + ")" : "", "\n"));
  }
  Say(copies.empty() ? "  none\n\n" : "\n");
  Set("copies", std::move(copies));
}

void RecoverReport::AddStakes(const RecoveryStakes& stakes) {
  if (!stakes.caveat.empty()) Warn(stakes.caveat);
  if (stakes.counted_on == NodeId()) return;
  std::vector<InventoryQueue> queues = stakes.queues;
  std::ranges::stable_sort(queues, std::ranges::greater(), JobsAtStake);
  nlohmann::json listed = nlohmann::json::array();
  std::string table = absl::StrFormat("%-6s %10s %10s %10s %10s  %s\n", "SHARD", "READY", "DELAYED",
                                      "RESERVED", "BURIED", "QUEUE");
  uint64_t jobs = 0;
  for (const InventoryQueue& queue : queues) {
    const auto [ready, delayed, reserved, buried] = queue.jobs;
    jobs += JobsAtStake(queue);
    listed.push_back({{"name", queue.name},
                      {"shard", queue.shard.value()},
                      {"ready", ready},
                      {"delayed", delayed},
                      {"reserved", reserved},
                      {"buried", buried}});
    if (listed.size() > kQueuesAtStakeShown) continue;
    absl::StrAppendFormat(&table, "%-6d %10d %10d %10d %10d  %s\n", queue.shard.value(), ready,
                          delayed, reserved, buried, Printable(queue.name));
  }
  if (queues.size() > kQueuesAtStakeShown) table += "--format json lists the smaller queues too.\n";
  Say(absl::StrCat("At stake, as node ", stakes.counted_on.value(), " has them (queues: ",
                   queues.size(), ", jobs: ", jobs, ")\n", queues.empty() ? "" : table));
  Set("counted_on", stakes.counted_on.value());
  Set("queues", std::move(listed));
}

void RecoverReport::AddLostTransfers(const std::vector<LostTransfers>& lost) {
  nlohmann::json listed = nlohmann::json::array();
  for (const LostTransfers& gap : lost) {
    listed.push_back(
        {{"from_shard", gap.from.value()}, {"to_shard", gap.to.value()}, {"transfers", gap.count}});
    Warn(
        absl::StrCat("children, results, moved jobs, dead letters or follow-ups are lost: "
                     "they left shard ",
                     gap.from.value(), ", and this node's copy of shard ", gap.to.value(),
                     " lacks their arrival (transfers: ", gap.count, ")"));
  }
  Set("lost_transfers", std::move(listed));
}

void RecoverReport::Say(const std::string& lines) const {
  if (is_json_) return;
  std::fputs(lines.c_str(), stdout);
  std::fflush(stdout);
}

void RecoverReport::Set(const char* key, nlohmann::json value) { json_[key] = std::move(value); }

void RecoverReport::Warn(const std::string& sentence) {
  const std::string printable = Printable(sentence);
  std::fprintf(stderr, "warning: %s\n", printable.c_str());
  json_["warnings"].push_back(printable);
}

void RecoverReport::Finish() const {
  if (is_json_) std::printf("%s\n", PrintableJson(json_.dump(2)).c_str());
}

}  // namespace holdfast

#include "server/services/placement/placement_view.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"
#include "server/cluster/placement/placement_advice.h"
#include "server/cluster/placement/placement_draft.h"
#include "server/cluster/placement/removal_plan.h"
#include "server/cluster/placement/stopped_shards.h"

namespace holdfast {
namespace {

namespace plv1 = placement::v1;

static_assert(static_cast<int>(MoveCause::kResize) == plv1::MOVE_CAUSE_RESIZE &&
              static_cast<int>(MoveCause::kCancel) == plv1::MOVE_CAUSE_CANCEL);
static_assert(static_cast<int>(ShardSafety::kSafe) + 1 == plv1::SAFETY_SAFE &&
              static_cast<int>(ShardSafety::kUnreachable) + 1 == plv1::SAFETY_UNREACHABLE);

void AddPlacedNodeIds(const std::vector<NodeId>& nodes,
                      google::protobuf::RepeatedField<uint64_t>* out) {
  for (const NodeId node : nodes) out->Add(node.value());
}

void FillShardMove(const ForecastMove& move, plv1::ShardMove* out) {
  out->set_shard(move.shard.value());
  out->set_cause(static_cast<plv1::MoveCause>(move.cause));
  AddPlacedNodeIds(move.from, out->mutable_from_nodes());
  AddPlacedNodeIds(move.to, out->mutable_to_nodes());
  out->set_bytes(move.bytes);
}

// nullptr: the node is down, so what it last reported may be wrong by now.
const NodeFacts* LiveFactsOf(const PlacementCase& now, NodeId node) {
  const auto facts = now.facts.find(node);
  return facts != now.facts.end() && facts->second.is_up ? &facts->second : nullptr;
}

void FillShardsFromReplicas(const PlacementCase& now, plv1::PlacementView* view) {
  std::vector<Term> terms(now.shards);
  for (const auto& [node, facts] : now.facts) {
    if (!facts.is_up) continue;
    for (const ReplicaFacts& replica : facts.replicas) {
      const uint32_t number = replica.shard.value();
      if (number >= now.shards) continue;
      plv1::ShardPlacement* const shard = view->mutable_shards(static_cast<int>(number));
      shard->set_bytes(std::max(shard->bytes(), replica.bytes));
      if (!replica.leading || replica.term < terms[number]) continue;
      terms[number] = replica.term;
      shard->set_leader(node.value());
      shard->set_stalled(replica.is_stalled);
      shard->set_commands_per_second(replica.commands_per_second);
    }
  }
}

void FillShardFromRow(const PlacementRow& row, plv1::ShardPlacement* shard) {
  AddPlacedNodeIds(row.voters, shard->mutable_voters());
  AddPlacedNodeIds(row.pinned, shard->mutable_pinned());
  shard->set_preferred_leader(row.leader.value());
  if (!row.is_open()) return;
  FillShardMove({.shard = ShardId(shard->shard()),
                 .cause = row.cause,
                 .from = row.outgoing,
                 .to = row.incoming,
                 .bytes = shard->bytes() * row.incoming.size()},
                shard->mutable_move());
}

void FillPlacedShards(const PlacementCase& now, plv1::PlacementView* view) {
  for (uint32_t shard = 0; shard < now.shards; ++shard) view->add_shards()->set_shard(shard);
  FillShardsFromReplicas(now, view);
  std::vector<NodeId> all_voters;
  for (const auto& [node, member] : now.members.members) {
    if (member.state == MemberState::kVoter && member.disk != DiskId()) all_voters.push_back(node);
  }
  const std::vector<ShardSafety> safety = JudgeShards(now);
  const std::vector<uint32_t> missing = MissingReplicas(now);
  const std::map<ShardId, std::string> waits = ExplainWaits(now);
  for (plv1::ShardPlacement& shard : *view->mutable_shards()) {
    shard.set_safety(static_cast<plv1::Safety>(static_cast<int>(safety[shard.shard()]) + 1));
    shard.set_missing_replicas(missing[shard.shard()]);
    if (const auto wait = waits.find(ShardId(shard.shard())); wait != waits.end()) {
      shard.set_wait(wait->second);
    }
    if (shard.shard() < now.table.rows.size()) {
      FillShardFromRow(now.table.rows[shard.shard()], &shard);
    } else {
      AddPlacedNodeIds(all_voters, shard.mutable_voters());
    }
  }
}

v1::MemberState PlacedStateOf(MemberState state) {
  if (state == MemberState::kVoter) return v1::MEMBER_STATE_VOTER;
  return state == MemberState::kLearner ? v1::MEMBER_STATE_LEARNER : v1::MEMBER_STATE_LEAVING;
}

void FillPlacedNode(const PlacementCase& now, const ClusterMember& member,
                    plv1::NodePlacement* node) {
  node->set_node_id(member.node.value());
  node->set_state(PlacedStateOf(member.state));
  node->set_joined(member.disk != DiskId());
  if (const auto placed = now.table.nodes.find(member.node); placed != now.table.nodes.end()) {
    node->set_zone(placed->second.zone);
    node->set_draining(placed->second.drains);
  }
  node->set_stop_obstacle(StopObstacle(now, member.node));
  node->set_can_stop(node->stop_obstacle().empty());
  const auto heard = now.facts.find(member.node);
  if (heard == now.facts.end() || !heard->second.was_heard) return;
  const NodeFacts& facts = heard->second;
  node->set_zone(facts.zone);
  node->set_client_address(facts.client_address);
  node->set_disk_bytes(facts.disk.bytes);
  node->set_disk_free_bytes(facts.disk.free_bytes);
  node->set_up(facts.is_up);
  if (!facts.is_up) return;
  node->set_disk_sick(facts.ailments.has_sick_disk);
  node->set_copies(static_cast<uint32_t>(facts.replicas.size()));
  for (const ReplicaFacts& replica : facts.replicas) {
    node->set_bytes(node->bytes() + replica.bytes);
    node->set_commands_per_second(node->commands_per_second() + replica.commands_per_second);
  }
}

// REQUIRES: the view has its shards.
void FillPlacedNodes(const PlacementCase& now, plv1::PlacementView* view) {
  std::map<uint64_t, uint32_t> replicas;
  std::map<uint64_t, uint32_t> leaders;
  for (const plv1::ShardPlacement& shard : view->shards()) {
    ++leaders[shard.leader()];
    for (const uint64_t voter : shard.voters()) ++replicas[voter];
  }
  for (const auto& [id, member] : now.members.members) {
    plv1::NodePlacement* const node = view->add_nodes();
    FillPlacedNode(now, member, node);
    node->set_replicas(member.state == MemberState::kLearner ? now.shards : replicas[id.value()]);
    node->set_leaders(leaders[id.value()]);
  }
}

// Without a table, no move shows that a new member is still copying the shards.
bool HasAllMembersVoting(const NodeFacts& facts, const plv1::PlacementView& view) {
  return std::ranges::all_of(facts.replicas, [&view](const ReplicaFacts& replica) {
    const auto shard = static_cast<int>(replica.shard.value());
    return shard < view.shards_size() &&
           std::ssize(replica.voters) == view.shards(shard).voters_size();
  });
}

// A cluster with too few nodes settles, so that a script can wait between its steps.
// REQUIRES: the view has its shards and nodes.
bool IsPlacementSettled(const PlacementCase& now, const plv1::PlacementView& view) {
  if (!AreAllVotersUpToDate(now)) return false;
  for (const plv1::ShardPlacement& shard : view.shards()) {
    if (shard.has_move() || !shard.wait().empty()) return false;
  }
  for (const plv1::NodePlacement& node : view.nodes()) {
    if (node.state() == v1::MEMBER_STATE_LEAVING || !node.joined()) return false;
    // The planner enters a new node when it first hears from it.
    if (view.placed() && !now.table.nodes.contains(NodeId(node.node_id()))) return false;
    const NodeFacts* const facts = LiveFactsOf(now, NodeId(node.node_id()));
    if (facts == nullptr) continue;
    if (node.copies() != node.replicas()) return false;
    if (view.placed() && facts->placement_version < now.table.version) return false;
    if (!view.placed() && !HasAllMembersVoting(*facts, view)) return false;
  }
  // Nothing is planned for a lone node, or for a cluster that is to keep everything everywhere.
  const bool has_plan = view.placed() || now.table.settings.replicas != kAllReplicas;
  return !has_plan || view.nodes_size() == 1 || PlanPlacement(now) == now.table;
}

std::string FewerReplicasWarning(const PlacementCase& now, const PlacementChange& change) {
  const auto* const settings = std::get_if<SettingsChange>(&change);
  if (settings == nullptr) return "";
  if (settings->replicas == 3U) {
    return "with 3 replicas, the cluster survives one failure per shard: two lost nodes can stop "
           "some queues, however many nodes there are";
  }
  if (settings->replicas == 5U && now.members.members.size() > 5) {
    return "with 5 replicas, the cluster survives two failures per shard: three lost nodes can "
           "stop some queues, however many nodes there are";
  }
  return "";
}

// `emptied` is the node that its shards are to leave, or 0. `note` may be empty.
void FillForecast(const PlacementCase& now, NodeId emptied, const std::string& note,
                  plv1::PlacementOutcome* outcome) {
  FillPlacementView(now, outcome->mutable_placement());
  // The forecast assumes that each move in progress ends, but that of a stopped shard does not.
  PlacementForecast forecast = ForecastPlacement(now);
  std::set<ShardId> stopped;
  for (const StoppedShard& each :
       FindStoppedShards(PlacementDraft(now, PlacementDraft::Mode::kPlan))) {
    stopped.insert(each.shard);
    if (!now.table.is_placed() || !forecast.table.is_placed()) continue;
    forecast.table.rows[each.shard.value()] = now.table.rows[each.shard.value()];
  }
  for (const ForecastMove& move : forecast.moves) {
    if (stopped.contains(move.shard)) continue;
    FillShardMove(move, outcome->add_moves());
    outcome->set_bytes(outcome->bytes() + move.bytes);
  }
  if (!forecast.is_complete) outcome->add_warnings("more moves will follow than can be listed");
  if (!note.empty()) outcome->add_warnings(note);
  const auto left = std::ranges::count_if(
      forecast.table.rows, [emptied](const PlacementRow& row) { return row.Names(emptied); });
  if (left > 0) {
    outcome->add_warnings(
        absl::StrCat(left, left == 1 ? " shard" : " shards", " cannot leave node ", emptied.value(),
                     " yet. While they wait, holdfast cluster placement says why"));
  }
  const PlacementCase after = {forecast.table, now.members, now.facts, now.shards};
  for (std::string& warning : PlacementWarnings(after)) outcome->add_warnings(std::move(warning));
}

}  // namespace

void AddStartObstacles(const StartObstacles& obstacles, plv1::PlacementView* view) {
  for (plv1::NodePlacement& node : *view->mutable_nodes()) {
    const auto found = obstacles.find(NodeId(node.node_id()));
    if (found == obstacles.end() || node.state() == v1::MEMBER_STATE_LEAVING) continue;
    absl::StrAppend(node.mutable_stop_obstacle(), node.can_stop() ? "" : ". Also, ", found->second);
    node.set_can_stop(false);
  }
}

void FillPlacementView(const PlacementCase& now, plv1::PlacementView* view) {
  view->set_version(now.table.version);
  view->set_placed(now.table.is_placed());
  plv1::PlacementPolicy* const settings = view->mutable_settings();
  settings->set_replicas(now.table.settings.replicas);
  *settings->mutable_repair_after() = google::protobuf::util::TimeUtil::MicrosecondsToDuration(
      now.table.settings.repair_after_micros);
  settings->set_balance(now.table.settings.balances);
  FillPlacedShards(now, view);
  FillPlacedNodes(now, view);
  view->set_settled(IsPlacementSettled(now, *view));
  for (std::string& warning : PlacementWarnings(now)) view->add_warnings(std::move(warning));
}

void FillPlacementOutcome(const PlacementCase& now, const PlacementChange& change,
                          plv1::PlacementOutcome* outcome) {
  const auto* const drain = std::get_if<DrainChange>(&change);
  FillForecast(now, drain != nullptr && drain->drains ? drain->node : NodeId(),
               FewerReplicasWarning(now, change), outcome);
}

absl::Status FillRemovalOutcome(const PlacementCase& now, NodeId node,
                                plv1::PlacementOutcome* outcome) {
  const absl::StatusOr<RemovalPlan> plan = PlanRemoval(now, node);
  if (!plan.ok()) return plan.status();
  const std::string note = now.members.Find(node) == nullptr
                               ? absl::StrCat("node ", node.value(), " is not a member")
                               : "";
  FillForecast({now.table, plan->members, now.facts, now.shards}, node, note, outcome);
  for (const std::string& risk : plan->risks) outcome->add_risks(risk);
  return absl::OkStatus();
}

}  // namespace holdfast

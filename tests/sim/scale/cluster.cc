#include "tests/sim/scale/cluster.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "queue/model/feature_level.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/placement/planner.h"
#include "tests/sim/scale/process.h"

namespace holdfast::sim::scale {
namespace {

// A dead connection takes up to 3.5 s to break, and a second to return. Elections overlap that.
constexpr int64_t kRecovery = 5 * kSecond;
// After its start, a node has dialed and pinged all others by then.
constexpr int64_t kSettlingIn = 3 * kSecond;

}  // namespace

Cluster::Cluster(World* world, const Shape& shape)
    : world_(world), shape_(shape), links_(this), tables_(this) {
  for (uint32_t i = 0; i < shape.shards; ++i) {
    judges_.push_back(std::make_unique<ShardJudge>(this, ShardId(i)));
  }
  std::map<NodeId, PlacedNode> founders;
  members_.level = kNewestLevel;
  for (uint32_t i = 1; i <= shape.founders + shape.spares; ++i) {
    const Node& made = *nodes_.emplace_back(std::make_unique<Node>(this, NodeId(i)));
    if (!made.is_founder()) continue;
    founders[made.id()] = {.zone = made.zone()};
    members_.members[made.id()] = {made.id(), made.disk().id, absl::StrCat("node-", i, ":1")};
  }
  const PlacementSettings settings = {shape.replicas, shape.repair_after};
  if (shape.beginning == Beginning::kWished) first_table_.settings = settings;
  if (shape.beginning == Beginning::kPlaced) {
    first_table_ = FirstPlacement(settings, founders, shape.shards);
  }
  tables_.OnSeen(first_table_);
  for (const auto& [id, placed] : founders) {
    node(id).disk().members = members_;
    node(id).disk().table = first_table_;
    node(id).set_fate(Node::Fate::kMember);
    node(id).Start();
  }
  Disturb(0);
}

Cluster::~Cluster() {
  hooks_ = {};
  for (const auto& one : nodes_) one->Crash(Links::Exit::kSilent);
}

std::vector<ReplicaId> Cluster::InitialVoters(const Node& node, ShardId shard) const {
  const auto founds = [&](NodeId id) {
    return !first_table_.is_placed() || first_table_.rows[shard.value()].HasVoter(id);
  };
  std::vector<ReplicaId> voters;
  if (!node.is_founder() || !founds(node.id())) return voters;
  for (uint32_t i = 1; i <= shape_.founders; ++i) {
    if (founds(NodeId(i))) voters.push_back(ReplicaOf(NodeId(i), DiskId(i)));
  }
  std::ranges::sort(voters);
  return voters;
}

std::vector<NodeId> Cluster::EligibleNodes(const PlacementTable& table) const {
  std::vector<NodeId> eligible;
  for (const auto& [id, member] : members_.members) {
    const auto placed = table.nodes.find(id);
    if (placed != table.nodes.end() && placed->second.drains) continue;
    if (member.state != MemberState::kVoter || member.disk == DiskId()) continue;
    if (node(id).fate() == Node::Fate::kMember) eligible.push_back(id);
  }
  return eligible;
}

Node* Cluster::AnyRunning(Prng& random) const {
  Node* found = nullptr;
  const uint64_t first = random.Below(nodes_.size());
  for (size_t i = 0; i < nodes_.size(); ++i) {
    Node& one = *nodes_[(first + i) % nodes_.size()];
    if (!Serves(one.id()) || one.fate() != Node::Fate::kMember) continue;
    if (one.started_at() + kSettlingIn <= world_->now()) return &one;
    if (found == nullptr) found = &one;
  }
  return found;
}

void Cluster::Disturb(int64_t span) {
  calm_from_ = std::max(calm_from_, world_->now() + span + kRecovery);
}

bool Cluster::IsCalmAt(NodeId id, int64_t since) const {
  const Node& at = node(id);
  return IsCalm(since) && !is_stretched_ && Serves(id) && at.fate() == Node::Fate::kMember &&
         at.started_at() + kSettlingIn <= since;
}

void Cluster::Desert(NodeId id) {
  deserted_.insert(id);
  OnExit(id);
}

void Cluster::ChangeMembers(Process* at, MemberChange change,
                            std::function<void(const absl::StatusOr<MembersView>&)> done) {
  change.is_placed = at->agent().table()->is_placed();
  at->engine().Ask(ClusterRecordQuery(), [this, at, change = std::move(change),
                                          done = std::move(done)](const ClusterRecordResult& read) {
    if (!read.status.ok()) return done(read.status);
    const ClusterRecordRow& row = read.cluster_record;
    MembersView now = row.version > 0 ? DecodeMembers(row.record).value() : at->members();
    now.version = row.version;
    std::set<NodeId> up = {at->id()};
    for (const auto& peer : nodes_) {
      if (links_.Find(at->id(), peer->id()).number != 0) up.insert(peer->id());
    }
    const absl::StatusOr<MembersView> next = Changed(now, change, up);
    if (!next.ok() || next->version == row.version) return done(next);
    const std::string record = EncodeMembers(*next);
    at->engine().Execute(
        {.request = {}, .body = PutClusterRecordCommand{.version = row.version, .record = record}},
        [next, done](const ExecuteResult& put) {
          const bool is_put = put.status.ok() && put.outcome.code == OutcomeCode::kOk;
          done(is_put ? next : absl::AbortedError("the members were not changed"));
        },
        kNoClient);
  });
}

void Cluster::OnExit(NodeId id) const {
  if (hooks_.on_exit) hooks_.on_exit(id);
}

void Cluster::OnStep(Step step, NodeId id) const {
  if (hooks_.on_step) hooks_.on_step(step, id);
}

void Cluster::OnMembers(const MembersView& members) {
  if (members.version <= members_.version) return;
  members_ = members;
  if (!world_->traces()) return;
  std::string text;
  for (const auto& [id, member] : members.members) {
    const bool votes = member.state == MemberState::kVoter;
    const bool learns = member.state == MemberState::kLearner;
    absl::StrAppend(&text, " ", id.value(), member.disk == DiskId() ? "(invited)" : "",
                    votes ? "" : (learns ? "(learner)" : "(leaving)"));
  }
  world_->Trace("members ", members.version, ":", text);
}

void Cluster::OnStored(Node* node, PlacementTable table) {
  const PlacementTable before = std::exchange(node->disk().table, std::move(table));
  const PlacementTable& now = node->disk().table;
  world_->Trace("  node ", node->id().value(), " stores table ", now.version);
  if (now.version < before.version) {
    world_->Fail("tables are never lost", absl::StrCat("node ", node->id().value(), " goes from ",
                                                       before.version, " to ", now.version));
  }
  for (uint32_t shard = 0; shard < before.rows.size(); ++shard) {
    if (before.rows[shard].Names(node->id())) continue;
    if (now.is_placed() && !now.rows[shard].Names(node->id())) continue;
    if (!ReadTombstone(node->disk().log, ShardId(shard)).has_value()) continue;
    ++world_->stats().returns;
    links_.Haunt(node->id(), ShardId(shard));
  }
}

}  // namespace holdfast::sim::scale

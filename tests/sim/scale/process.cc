#include "tests/sim/scale/process.h"

#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "server/cluster/placement/placement_codec.h"
#include "server/engine/shard/overlay/flush_batch.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/replica.h"

namespace holdfast::sim::scale {

Process::Process(Cluster* cluster, Node* node, uint64_t incarnation)
    : cluster_(cluster),
      node_(node),
      incarnation_(incarnation),
      random_(cluster->shape().seed * 1'000'003 + node->id().value() * 1009 + incarnation),
      reader_(&cluster->world(), random_.Next(), 200),
      disk_(&cluster->world(), 0, 0),
      clocks_(&reader_),
      clock_(&clocks_, node->disk().clock),
      membership_(node->disk().members),
      members_(membership_.Get()),
      shared_({.node = node->id(),
               .self = node->replica(),
               .incarnation = incarnation,
               .shards = cluster->shape().shards,
               .pins = {.seed = random_.Next()}}) {
  const Shape& shape = cluster->shape();
  std::vector<Executor*> loops;
  for (uint32_t i = 0; i < shape.loops; ++i) {
    loops.push_back(loops_.emplace_back(std::make_unique<Loop>(&cluster->world(), 0, 0)).get());
  }
  const int64_t tick_phase = DrawUpTo(random_, Replica::kTick - 1);
  for (uint32_t i = 0; i < shape.shards; ++i) {
    replicas_.push_back(std::make_unique<Replica>(cluster, this, ShardId(i), tick_phase));
  }
  assembly_ = std::make_unique<ClusterAssembly>(AssemblyOptions(), loops, &shared_, &membership_);
  for (const ClusterAssembly::LoopParts& loop : assembly_->loops()) {
    ports_.push_back(std::make_unique<Port>(cluster, this, loop.executor, loop.detours.get()));
  }
  shared_.Connect(assembly_.get());
  router_ = shared_.NewRouter({}, {});
  router_->SetServing(true);
  for (const auto& replica : replicas_) {
    LoopOf(replica->id()).Post([kept = replica.get()] { kept->Start(); });
  }
  disk_.Post([this] {
    membership_.Observe([this](const Membership::View& view) { OnMembers(view); });
    agent().Start(router_.get());
    FlushAgain();
  });
}

Process::~Process() = default;

void Process::Crash() {
  for (const auto& loop : loops_) loop->End();
  reader_.End();
  disk_.End();
  if (cluster_->world().now() >= node_->ailments().full_until) {
    for (uint64_t kept = random_.Below(writes_.size() + 1); kept > 0; --kept) {
      at(writes_.front().shard).Store(writes_.front().write).IgnoreError();
      writes_.pop_front();
    }
  }
  cluster_->world().stats().lost_writes += writes_.size();
  node_->disk().clock = clock_.ToSave();
}

// --- The wiring.

Shard::Parts Process::ShardParts(ShardId shard) {
  Shard::Parts parts;
  parts.executor = &LoopOf(shard);
  parts.reader = parts.large_reader = &reader_;
  parts.store = &node_->disk().state;
  parts.between_flushes = [this](Task task) {
    between_flushes_.push_back(std::move(task));
    FlushSoon();
  };
  parts.on_fatal = [this, shard](const absl::Status& status) { at(shard).OnFatal(status); };
  parts.on_dirty = [this] { is_dirty_ = true; };
  parts.flush_soon = [this] { FlushSoon(); };
  return parts;
}

ClusterAssembly::Options Process::AssemblyOptions() {
  ClusterAssembly::Options options;
  options.loop.send.chunk_bytes = 4096;  // small, so that a fault can interrupt a state
  options.loop.send.bytes_per_second = 100'000;
  options.loop.send.patience_micros = 3 * kSecond;
  options.duties.lost_after_micros = kLostAfter;
  options.placement.zone = node_->zone();
  options.placement.stored = node_->disk().table;
  options.placement_parts = AgentParts();
  options.on_problem = [this](const absl::Status& status) { at(ShardId(0)).OnFatal(status); };
  options.hooks.step = [this](ShardId shard, PeerMessage message) {
    at(shard).Step(std::move(message));
  };
  options.hooks.on_broken_link = [this](NodeId node, NodeId via) {
    cluster_->world().Trace("node ", id().value(), ": detour to ", node.value(), " via ",
                            via.value());
  };
  options.hooks.on_fenced = [this](NodeId) {
    if (cluster_->hooks().on_fenced) cluster_->hooks().on_fenced(id());
  };
  options.hooks.on_left = [this](const ClusterMember& member) {
    cluster_->ChangeMembers(
        this, {.kind = MemberChange::Kind::kForget, .node = member.node, .disk = member.disk},
        [](const absl::StatusOr<MembersView>&) {});
  };
  return options;
}

PlacementAgent::Parts Process::AgentParts() {
  PlacementAgent::Parts parts;
  parts.save = [this](std::string bytes, PlacementAgent::Saved saved) {
    Save(std::move(bytes), std::move(saved));
  };
  parts.disk = [this] { return LookAtDisk(); };
  parts.checked_disk = {
      .sync = [this](Task done) { OnDisk(cluster_->shape().write_max, std::move(done)); },
      .log_sync_micros =
          [this] { return writes_.empty() ? 0 : cluster_->world().now() - writing_since_; }};
  parts.on_sick_disks = [this](NodeId node, const ClusterFacts& facts) {
    cluster_->world().Trace("node ", id().value(), ": the disk of node ", node.value(), " is ",
                            facts.at(node).ailments.has_sick_disk ? "sick" : "well");
  };
  return parts;
}

void Process::Learn(const MembersView& members) {
  if (members.version > members_->version) membership_.Update(members);
}

void Process::OnMembers(const Membership::View& view) {
  members_ = view;
  cluster_->OnMembers(*view);
  assembly_->SetMembers(view);
  cluster_->links().Redial(id());
  reader_.Post([this, view] {
    node_->disk().members = *view;
    if (CheckStillMember(*view, id(), node_->disk().id).ok()) return;
    cluster_->world().After(0, [node = node_] { node->Crash(Links::Exit::kNoticed); });
  });
}

void Process::OnPeerChange(NodeId peer, PeerChange::Kind kind) {
  const Connection connection = cluster_->links().Find(id(), peer);
  for (size_t i = 0; i < loops_.size(); ++i) {
    loops_[i]->Post([this, i, connection, is_up = kind == PeerChange::Kind::kUp] {
      is_up ? ports_[i]->OnConnected(connection) : ports_[i]->OnDisconnected(connection.to);
    });
  }
}

void Process::OnRefused(NodeId peer, ReplicaId superseded_by) {
  const PeerChange change = {.kind = PeerChange::Kind::kRefused,
                             .node = peer,
                             .replica = {},
                             .why = "it belongs to another cluster",
                             .superseded_by = superseded_by};
  for (const ClusterAssembly::LoopParts& loop : assembly_->loops()) {
    loop.executor->Post([&loop, change] { loop.detours->OnPeerChange(change); });
  }
}

void Process::Pause(int64_t span) {
  for (const auto& loop : loops_) loop->Stall(span);
  reader_.Stall(span);
  disk_.Stall(span);
}

// --- The disk.

void Process::HangDisk(int64_t span) {
  reader_.Stall(span);
  disk_.Stall(span);
}

void Process::OnDisk(int64_t span, Task task) {
  const Node::Ailments& ailments = node_->ailments();
  int64_t at_least = 1;
  if (cluster_->world().now() < ailments.slow_until) {
    at_least += ailments.slow_by;
    span += ailments.slow_by > 0 ? ailments.slow_by / 2 : 600 * kMillisecond;
  }
  disk_.PostAfter(at_least + DrawUpTo(random_, span), std::move(task));
}

DiskFacts Process::LookAtDisk() {
  constexpr uint64_t kReserve = 1 << 30;
  const Node::Ailments& ailments = node_->ailments();
  const int64_t now = cluster_->world().now();
  const uint64_t reserves = now < ailments.full_until ? 0 : now < ailments.scarce_until ? 2 : 50;
  const DiskFacts own = {100 * kReserve, reserves * kReserve, kReserve};
  // As DiskWatch, which lets leaders avoid full nodes.
  const std::shared_ptr<const ClusterFacts> facts = agent().facts();
  for (const auto& [node, heard] : *facts) {
    const bool is_full = (node == id() ? own : heard.disk).is_full();
    assembly_->full_disks()->Observe(
        node, is_full ? FullDisks::Room::kNone : FullDisks::Room::kEnough, now);
  }
  return own;
}

void Process::Save(std::string bytes, PlacementAgent::Saved saved) {
  PlacementTable table = DecodePlacement(bytes).value();
  cluster_->tables().OnSeen(table);
  cluster_->OnStep(Step::kSave, id());
  OnDisk(cluster_->shape().save_max,
         [this, table = std::move(table), saved = std::move(saved)]() mutable {
           if (cluster_->world().now() < node_->ailments().full_until) {
             return std::move(saved)(absl::ResourceExhaustedError("the disk is full"));
           }
           cluster_->OnStored(node_, std::move(table));
           OnDisk(cluster_->shape().write_max,
                  [saved = std::move(saved)]() mutable { std::move(saved)(absl::OkStatus()); });
         });
}

void Process::Write(ShardId shard, std::optional<LogWrite> write, GroupIo::Done done) {
  if (writes_.empty()) {
    writing_since_ = cluster_->world().now();
    OnDisk(cluster_->shape().write_max, [this] { EndWrites(); });
  }
  writes_.push_back({shard, std::move(write), std::move(done)});
}

void Process::EndWrites() {
  for (; !writes_.empty(); writes_.pop_front()) {
    QueuedWrite& queued = writes_.front();
    LoopOf(queued.shard)
        .Post([status = at(queued.shard).Store(queued.write),
               done = std::move(queued.done)]() mutable { std::move(done)(status); });
  }
}

void Process::FlushAgain() {
  OnDisk(2 * cluster_->shape().flush_every, [this] {
    if (is_dirty_) FlushSoon();
    FlushAgain();
  });
}

void Process::FlushSoon() {
  wants_flush_ = true;
  if (!std::exchange(is_flushing_, true)) {
    OnDisk(cluster_->shape().write_max, [this] { BeginFlush(); });
  }
}

void Process::BeginFlush() {
  for (Task& task : std::exchange(between_flushes_, {})) std::move(task)();
  wants_flush_ = !between_flushes_.empty();
  is_dirty_ = false;
  flush_waits_for_ = replicas_.size();
  for (const auto& replica : replicas_) {
    LoopOf(replica->id()).Post([this, shard = &replica->shard()] {
      shard->Freeze([this](Shard::Frozen frozen) {
        if (frozen.generation != nullptr) frozen_.push_back(std::move(frozen));
        if (--flush_waits_for_ == 0) OnDisk(cluster_->shape().write_max, [this] { EndFlush(); });
      });
    });
  }
}

void Process::EndFlush() {
  const auto end = [this] {
    is_flushing_ = false;
    if (wants_flush_) FlushSoon();
  };
  if (frozen_.empty()) return end();
  {
    StateBatch batch;
    for (const Shard::Frozen& one : frozen_) AddToBatch(*one.generation, one.applied, &batch);
    CHECK(node_->disk().state.Flush(batch).ok());
  }
  frozen_.clear();
  flush_waits_for_ = replicas_.size();
  for (const auto& replica : replicas_) {
    LoopOf(replica->id()).Post([this, end, shard = &replica->shard()] {
      shard->Flushed();
      if (--flush_waits_for_ == 0) end();
    });
  }
}

}  // namespace holdfast::sim::scale

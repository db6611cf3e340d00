#include "tests/sim/scale/replica.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replication/node/node_group_io.h"
#include "replication/raft/testing/describe.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/process.h"

namespace holdfast::sim::scale {

Replica::Replica(Cluster* cluster, Process* process, ShardId id, int64_t tick_phase)
    : cluster_(cluster),
      process_(process),
      id_(id),
      self_(process->node().replica()),
      loop_(&process->LoopOf(id)),
      judge_(&cluster->judge(id)),
      parts_(
          process->shared().Add(MakeOptions(tick_phase), {.shard = process->ShardParts(id),
                                                          .clock = process->clock(),
                                                          .log_store = &process->node().disk().log,
                                                          .io = this,
                                                          .forwarder = &process->shared(),
                                                          .machine = this})) {}

ShardReplica::Options Replica::MakeOptions(int64_t tick_phase) const {
  const Shape& shape = cluster_->shape();
  ShardReplica::Options options;
  options.shard.proposer.small_entries_in_flight_max = 2;
  options.shard.overlay_bytes_max = 48 << 20;
  Group::Options& group = options.group;
  group.initial_voters = cluster_->InitialVoters(process_->node(), id_);
  group.seed = shape.seed * 7919 + self_.value() * 4099 + process_->incarnation() + id_.value();
  group.tick_micros = kTick;
  group.tick_phase_micros = tick_phase;
  group.election_ticks = 5;
  group.keep_bytes = shape.keep_bytes;
  group.pin_micros = 200 * kMillisecond;
  return options;
}

void Replica::Start() {
  const absl::Status status = parts_->Start();
  if (!status.ok()) return OnFatal(status);
  shard().RaiseTo(kNewestLevel);
  const EnqueueGate* const gate = process_->shared().gate();
  outbox_.emplace(shard().works(), &process_->engine(), gate).Start();
  ticker_.emplace(shard().works(), shard().queries(), gate, WallShift(), nullptr).Start();
  pusher_.emplace(shard().works(), &process_->engine(), static_cast<PushSender*>(this)).Start();
  if (process_->incarnation() > 1) parts_->AnnounceLoss();
}

void Replica::OnView(const GroupView& view) {
  if (std::exchange(has_entries_, !view.vacant) && view.vacant) judge_->OnDrop(*this);
  parts_->OnView(view);
}

void Replica::OnFatal(const absl::Status& status) {
  cluster_->world().Fail("no node ends",
                         absl::StrCat("node ", process_->id().value(), ": ", status.ToString()));
}

// --- The disk.

void Replica::Write(LogWrite write, GroupIo::Done done) {
  for (const raft::Entry& entry : write.entries) {
    if (group().leading()) judge_->OnProposed(*this, entry);
  }
  if (write.tombstone.has_value()) cluster_->OnStep(scale::Step::kDrop, process_->id());
  process_->Write(id_, std::move(write), std::move(done));
}

void Replica::Resume(GroupIo::Done done) { process_->Write(id_, std::nullopt, std::move(done)); }

absl::Status Replica::Store(const std::optional<LogWrite>& write) {
  Node& node = process_->node();
  is_full_ = write.has_value() &&
             (is_full_ ||
              (cluster_->world().now() < node.ailments().full_until && !write->only_frees_space()));
  if (is_full_) {
    ++cluster_->world().stats().failed_writes;
    return absl::ResourceExhaustedError("the disk is full");
  }
  if (!write.has_value()) return absl::OkStatus();
  LogBatch batch;
  write->AddTo(id_, &batch);
  absl::Status status = node.disk().log.Write(batch, SyncMode::kNow);
  status.ok() ? judge_->OnStored(self_, *write) : OnFatal(status);
  if (cluster_->hooks().on_synced) cluster_->hooks().on_synced(node.id(), *write);
  return status;
}

void Replica::Read(LogIndex begin, LogIndex end, uint64_t bytes_max, ReadDone done) {
  process_->reader().Post([this, begin, end, bytes_max, done = std::move(done)]() mutable {
    auto entries = ReadRaftEntries(process_->node().disk().log, id_, begin, end, bytes_max);
    loop_->Post([done = std::move(done), entries = std::move(entries)]() mutable {
      std::move(done)(std::move(entries));
    });
  });
}

// --- The network.

void Replica::Step(PeerMessage message) {
  const raft::Message& said = message.message;
  World& world = cluster_->world();
  const bool is_routine = said.type == raft::MessageType::kHeartbeat ||
                          said.type == raft::MessageType::kHeartbeatResponse;
  if (world.traces() && !is_routine) {
    world.Trace("  shard ", id_.value(), " raft: ", raft::DescribeMessage(said, "  "));
  }
  world.Note(static_cast<uint64_t>(said.type) << 32 ^ said.index.value() ^ self_.value());
  judge_->OnReceived(self_, said);
  group().Step(std::move(message));
  if (!is_routine) ShowState();
}

void Replica::Send(PeerMessage message) {
  judge_->OnSent(self_, message.message);
  if (cluster_->hooks().on_sent) cluster_->hooks().on_sent(process_->id(), id_, message.message);
  process_->assembly().Send(id_, std::move(message), nullptr);
}

void Replica::SendSnapshot(PeerMessage message, std::shared_ptr<const PinnedState> state) {
  process_->assembly().Send(id_, std::move(message), std::move(state));
}

void Replica::Send(PushAttempt, PushAnswered done) {
  loop_->PostAfter(kMillisecond,
                   [done = std::move(done)]() mutable { std::move(done)({.status_code = 200}); });
}

// --- The state.

void Replica::OnCommitted(absl::Span<const raft::Entry> entries) {
  for (const raft::Entry& entry : entries) judge_->OnCommitted(*this, entry);
  shard().OnCommitted(entries);
  ShowState();
}

void Replica::ShowState() {
  judge_->OnApplied(self_, shard().applied());
  if (id_ == ShardId(0)) cluster_->tables().OnCatalog(shard().applied().index, shard().machine());
}

void Replica::OnLeaderStart(Term term) {
  judge_->OnLeaderStart(*this, term);
  if (cluster_->hooks().on_leader_start) cluster_->hooks().on_leader_start(process_->id(), id_);
  shard().OnLeaderStart(term);
}

void Replica::Install(const raft::SnapshotDescriptor& snapshot, std::shared_ptr<StagedState> staged,
                      absl::AnyInvocable<void(const absl::Status&) &&> done) {
  cluster_->world().stats().snapshots += snapshot.empty() ? 0 : 1;
  cluster_->OnStep(snapshot.empty() ? scale::Step::kDrop : scale::Step::kInstall, process_->id());
  shard().Install(snapshot, std::move(staged),
                  [this, done = std::move(done)](const absl::Status& status) mutable {
                    ShowState();
                    std::move(done)(status);
                  });
}

}  // namespace holdfast::sim::scale

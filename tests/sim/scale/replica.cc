#include "tests/sim/scale/replica.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replication/raft/testing/describe.h"
#include "server/engine/codec/command_codec.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/process.h"

namespace holdfast::sim::scale {
namespace {

Shard::Options OptionsOfShard(const Shape& shape, const Process& process, ShardId id) {
  Shard::Options options = {.shard = id,
                            .node = process.id(),
                            .incarnation = process.incarnation(),
                            .machine = {},
                            .proposer = {.small_entries_in_flight_max = 2}};
  options.machine.shard = id;
  options.machine.shards = shape.shards;
  options.overlay_bytes_max = 48 << 20;
  return options;
}

}  // namespace

Replica::Replica(Cluster* cluster, Process* process, ShardId id, int64_t tick_phase)
    : cluster_(cluster),
      process_(process),
      id_(id),
      self_(process->node().replica()),
      loop_(&process->LoopOf(id)),
      judge_(&cluster->judge(id)),
      shard_(OptionsOfShard(cluster->shape(), *process, id), process->ShardParts(id)),
      group_(GroupOptions(tick_phase), loop_, &process->shared().clock, &process->node().disk().log,
             this, this),
      client_({.shard = id, .self = self_}, {.executor = loop_,
                                             .shard = &shard_,
                                             .holders = &process->shared().holders,
                                             .forwarder = process,
                                             .on_lost = [process] { process->OnLost(); }}),
      server_({.gate = &process->shared().gate,
               .shard = id,
               .holders = &process->shared().holders,
               .on_lost = [process] { process->OnLost(); },
               .has_copy = [this] { return client_.role().has_copy; },
               .watches = &process->shared().watches},
              loop_, &shard_),
      finder_([this](const LeaderFinder::Leader& leader) {
        client_.OnLeader(leader.replica);
        process_->shared().leaders.Set(id_, {leader.term, leader.node});
      }) {
  shard_.Attach(&group_, &client_);
}

Group::Options Replica::GroupOptions(int64_t tick_phase) const {
  const Shape& shape = cluster_->shape();
  return {.shard = id_,
          .self = self_,
          .initial_voters = cluster_->InitialVoters(process_->node(), id_),
          .seed = shape.seed * 7919 + self_.value() * 4099 + process_->incarnation() + id_.value(),
          .incarnation = process_->incarnation(),
          .tick_micros = kTick,
          .tick_phase_micros = tick_phase,
          .election_ticks = 5,
          .keep_bytes = shape.keep_bytes,
          .pin_micros = 200 * kMillisecond};
}

void Replica::Start() {
  const absl::StatusOr<AppliedState> applied = shard_.Restore();
  if (!applied.ok()) return OnFatal(applied.status());
  const absl::Status status = group_.Start(*applied);
  if (!status.ok()) return OnFatal(status);
  shard_.RaiseTo(kNewestLevel);
  const EnqueueGate* const gate = &process_->shared().gate;
  outbox_.emplace(shard_.works(), &process_->engine(), gate).Start();
  ticker_.emplace(shard_.works(), gate, WallShift(), nullptr).Start();
  pusher_.emplace(shard_.works(), &process_->engine(), static_cast<PushSender*>(this)).Start();
  if (process_->incarnation() > 1) AnnounceLoss();
}

void Replica::AnnounceLoss() {
  const NodeLostCommand lost = {process_->id(), process_->shared().holders.lost()};
  Submission submission;
  submission.command = EncodeCommand({.request = {}, .body = lost});
  submission.done = [this](const ExecuteResult& result) {
    if (!result.status.ok()) loop_->PostAfter(kSecond, [this] { AnnounceLoss(); });
  };
  client_.Submit(std::move(submission));
}

void Replica::OnView(const GroupView& view) {
  if (std::exchange(has_entries_, !view.vacant) && view.vacant) judge_->OnDrop(*this);
  const NodeId node = NodeOfReplica(process_->members(), view.leader);
  const bool was_own = finder_.leader().node == process_->id();
  finder_.OnOwnView({.term = view.term, .node = node, .replica = view.leader});
  if (was_own || node == process_->id()) process_->agent().OnLeadersChanged();
}

void Replica::OnFatal(const absl::Status& status) {
  cluster_->world().Fail("no node ends",
                         absl::StrCat("node ", process_->id().value(), ": ", status.ToString()));
}

// --- The disk.

void Replica::Write(LogWrite write, GroupIo::Done done) {
  for (const raft::Entry& entry : write.entries) {
    if (group_.leading()) judge_->OnProposed(*this, entry);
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
  return status;
}

void Replica::Read(LogIndex begin, LogIndex end, uint64_t bytes_max, ReadDone done) {
  process_->reader().Post([this, begin, end, bytes_max, done = std::move(done)]() mutable {
    std::vector<StoredEntry> stored;
    const absl::Status status =
        process_->node().disk().log.ReadEntries(id_, begin, end, bytes_max, &stored);
    absl::StatusOr<std::vector<raft::Entry>> entries = std::vector<raft::Entry>();
    for (StoredEntry& entry : stored) {
      entries->push_back({entry.term, entry.index, static_cast<raft::EntryType>(entry.type),
                          std::make_shared<const std::string>(std::move(entry.payload))});
    }
    if (!status.ok()) entries = status;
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
  group_.Step(std::move(message));
  if (!is_routine) ShowState();
}

void Replica::Send(PeerMessage message) {
  judge_->OnSent(self_, message.message);
  process_->PortOf(id_).peers().Send(id_, std::move(message), nullptr);
}

void Replica::SendSnapshot(PeerMessage message, std::shared_ptr<const PinnedState> state) {
  process_->PortOf(id_).peers().Send(id_, std::move(message), std::move(state));
}

void Replica::Send(PushAttempt, PushAnswered done) {
  loop_->PostAfter(kMillisecond,
                   [done = std::move(done)]() mutable { std::move(done)({.status_code = 200}); });
}

// --- The state.

void Replica::OnCommitted(absl::Span<const raft::Entry> entries) {
  for (const raft::Entry& entry : entries) judge_->OnCommitted(*this, entry);
  shard_.OnCommitted(entries);
  ShowState();
}

void Replica::ShowState() {
  judge_->OnApplied(self_, shard_.applied());
  if (id_ == ShardId(0)) cluster_->tables().OnCatalog(shard_.applied().index, shard_.machine());
}

void Replica::OnLeaderStart(Term term) {
  judge_->OnLeaderStart(*this, term);
  shard_.OnLeaderStart(term);
}

void Replica::Install(const raft::SnapshotDescriptor& snapshot, std::shared_ptr<StagedState> staged,
                      absl::AnyInvocable<void(const absl::Status&) &&> done) {
  cluster_->world().stats().snapshots += snapshot.empty() ? 0 : 1;
  cluster_->OnStep(snapshot.empty() ? scale::Step::kDrop : scale::Step::kInstall, process_->id());
  shard_.Install(snapshot, std::move(staged),
                 [this, done = std::move(done)](const absl::Status& status) mutable {
                   ShowState();
                   std::move(done)(status);
                 });
}

}  // namespace holdfast::sim::scale

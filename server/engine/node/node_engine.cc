#include "server/engine/node/node_engine.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast {
namespace {

constexpr int64_t kAnnounceAgainMicros = 1'000'000;

Shard::Options ShardOptions(const NodeEngine::Options& node, uint32_t shard) {
  Shard::Options options{.shard = ShardId(shard),
                         .node = node.node,
                         .incarnation = node.incarnation,
                         .machine = {},
                         .proposer = {.small_entries_in_flight_max = 2}};
  options.machine.shard = ShardId(shard);
  options.machine.shards = node.shards;
  options.machine.hot_jobs_max = std::max<uint64_t>(node.hot_jobs_max / node.shards, 1024);
  options.backing = node.backing;
  // With one shard, a beanstalkd connection pipelines commands for different tubes.
  if (node.shards == 1) options.proposer.bulk_bytes = BulkScheduler::kOff;
  options.new_default_retry = node.new_default_retry;
  options.overlay_bytes_max =
      node.backing == Backing::kStore ? node.unflushed_bytes_max : UINT64_MAX;
  return options;
}

// A transfer keeps its state. Beyond that, it is released soon: the node pins only a few at once
// (SnapshotPins), and other shards may wait.
constexpr int64_t kPinMicros = 200'000;

Group::Options GroupOptions(const NodeEngine::Options& node, uint32_t shard) {
  return {.shard = ShardId(shard),
          .self = ReplicaOf(node.node, node.disk),
          .initial_voters = node.initial_voters,
          .forced_alone = node.forced_alone,
          .seed = node.disk.value() + shard,
          .incarnation = node.incarnation,
          .tick_micros = node.tick_micros,
          .tick_phase_micros =
              static_cast<int64_t>(node.disk.value() % static_cast<uint64_t>(node.tick_micros)),
          .election_ticks = node.election_ticks,
          .inflight_bytes_max = node.inflight_bytes_max,
          .tail_bytes_max = node.tail_bytes_max,
          .keep_bytes = node.log_kept_bytes,
          .pin_micros = kPinMicros};
}

}  // namespace

NodeEngine::NodeEngine(const Options& options, LogStore* log, StateStore* state, OnFatal on_fatal)
    : options_(options),
      log_(log),
      state_(state),
      on_fatal_(std::move(on_fatal)),
      clock_(options.clock != nullptr ? options.clock : &new_clock_),
      leaders_(options.shards),
      holders_(options.node, options.incarnation),
      pins_({.seed = options.disk.value() ^ options.incarnation}) {
  CHECK_GE(options.loops, 1u);
  CHECK_GE(options.readers, 1u);
  const auto fatal = [this](const absl::Status& status) { Fatal(status); };
  log_writer_ = std::make_unique<LogWriter>(log_, options_.log, fatal);
  for (uint32_t i = 0; i < options_.readers; ++i) {
    readers_.push_back(std::make_unique<EventLoop>(absl::StrCat("reader/", i)));
    large_readers_.push_back(std::make_unique<EventLoop>(absl::StrCat("large_reader/", i)));
  }
  for (uint32_t i = 0; i < std::min(options_.loops, options_.shards); ++i) {
    loops_.push_back(std::make_unique<EventLoop>(absl::StrCat("loop/", i)));
  }
  for (uint32_t i = 0; i < options.shards; ++i) MakeShard(i);
}

NodeEngine::~NodeEngine() { Stop(Flusher::LastFlush::kSkip); }

void NodeEngine::Fatal(const absl::Status& status) {
  {
    absl::MutexLock lock(&mutex_);
    if (!failure_.ok()) return;
    failure_ = status;
  }
  on_fatal_(status);
}

Shard::Parts NodeEngine::ShardParts(uint32_t shard) {
  Shard::Parts parts;
  parts.executor = LoopOf(shard);
  parts.reader = ReaderOf(ShardId(shard));
  parts.large_reader = large_readers_[shard % large_readers_.size()].get();
  parts.store = state_;
  parts.holders = &holders_;
  parts.overlay_bytes = &overlay_bytes_;
  parts.paces = &paces_;
  parts.pins = &pins_;
  const auto tell_flusher = [this](auto what) {
    Flusher* const flusher = running_flusher_.load(std::memory_order_acquire);
    if (flusher != nullptr) what(flusher);
  };
  parts.between_flushes = [tell_flusher](Task task) {
    tell_flusher([&task](Flusher* flusher) { flusher->RunBetween(std::move(task)); });
  };
  parts.on_fatal = [this](const absl::Status& status) { Fatal(status); };
  if (shard == 0) {
    parts.on_cluster_record = [this](const ClusterRecordRow& record) {
      if (peers_ != nullptr) peers_->OnClusterRecord(record);
    };
  }
  parts.on_lost = [this] { AnnounceLossToAll(); };
  parts.run_drop = [tell_flusher, shard](StateTransfer::DropTask task) {
    tell_flusher([&](Flusher* flusher) { flusher->RunDrop(ShardId(shard), std::move(task)); });
  };
  parts.on_dirty = [tell_flusher] { tell_flusher([](Flusher* flusher) { flusher->Note(); }); };
  parts.flush_soon = [tell_flusher] {
    tell_flusher([](Flusher* flusher) { flusher->FlushSoon(); });
  };
  return parts;
}

void NodeEngine::MakeShard(uint32_t shard) {
  shards_.push_back(std::make_unique<Shard>(ShardOptions(options_, shard), ShardParts(shard)));
  Group::Options group = GroupOptions(options_, shard);
  group.raised_catch_up_bytes = &catch_up_bytes_;
  groups_.push_back(std::make_unique<NodeGroupIo>(
      group, NodeGroupIo::Parts{
                 .executor = LoopOf(shard),
                 .reader = ReaderOf(ShardId(shard)),
                 .clock = clock_,
                 .store = log_,
                 .writer = log_writer_.get(),
                 .machine = shards_.back().get(),
                 .on_fatal = [this](const absl::Status& status) { Fatal(status); },
                 .on_view = [this, shard](const GroupView& view) { OnView(shard, view); },
                 .send =
                     [this, shard](PeerMessage message, std::shared_ptr<const PinnedState> state) {
                       if (peers_ == nullptr) return;
                       peers_->Send(ShardId(shard), std::move(message), std::move(state));
                     }}));
  leader_clients_.push_back(std::make_unique<LeaderClient>(
      LeaderClient::Options{.shard = ShardId(shard),
                            .self = ReplicaOf(options_.node, options_.disk)},
      LeaderClient::Parts{.executor = LoopOf(shard),
                          .shard = shards_.back().get(),
                          .holders = &holders_,
                          .forwarder = this,
                          .on_lost = [this] { AnnounceLossToAll(); }}));
  finders_.push_back(
      std::make_unique<LeaderFinder>([this, shard](const LeaderFinder::Leader& leader) {
        leader_clients_[shard]->OnLeader(leader.replica);
        leaders_.Set(ShardId(shard), {leader.term, leader.node});
      }));
  shards_.back()->Attach(groups_.back()->group(), leader_clients_.back().get());
  forward_servers_.push_back(std::make_unique<ForwardServer>(
      ForwardServer::Options{
          .gate = &enqueue_gate_,
          .shard = ShardId(shard),
          .holders = &holders_,
          .on_lost = [this] { AnnounceLossToAll(); },
          .has_copy = [client = leader_clients_.back().get()] { return client->role().has_copy; },
          .watches = &served_watches_},
      LoopOf(shard), shards_.back().get()));
}

void NodeEngine::Forward(ReplicaId to, ShardId shard, std::shared_ptr<const std::string> request,
                         Forwarder::Done done) {
  if (peers_ != nullptr) return peers_->Forward(to, shard, std::move(request), std::move(done));
  LoopOf(shard.value())->Post([done = std::move(done)]() mutable {
    std::move(done)(Forwarder::Result::kNotSent, nullptr);
  });
}

ReplicaId NodeEngine::ReplicaOfNode(NodeId node) const {
  return peers_ == nullptr ? ReplicaId() : peers_->ReplicaOfNode(node);
}

void NodeEngine::OnView(uint32_t shard, const GroupView& view) {
  NodeId node;
  if (view.leader == ReplicaOf(options_.node, options_.disk)) {
    node = options_.node;
  } else if (view.leader != ReplicaId() && peers_ != nullptr) {
    node = peers_->NodeOf(view.leader);
  }
  const bool was_own = finders_[shard]->leader().node == options_.node;
  finders_[shard]->OnOwnView({.term = view.term, .node = node, .replica = view.leader});
  if (peers_ != nullptr && (was_own || node == options_.node)) peers_->OnOwnLeadership();
  if (view.leading || view.has_others) Started(shard);
}

void NodeEngine::Started(uint32_t shard) {
  absl::MutexLock lock(&mutex_);
  if (started_.empty() || started_[shard]) return;
  started_[shard] = true;
  --starting_;
}

absl::Status NodeEngine::Start(NodePeers* peers) {
  peers_ = peers;
  const auto fatal = [this](const absl::Status& status) { Fatal(status); };
  std::vector<ShardOnLoop> on_loops;
  std::vector<LeaderClientOnLoop> leader_clients;
  for (uint32_t i = 0; i < options_.shards; ++i) {
    on_loops.push_back({LoopOf(i), shards_[i].get()});
    leader_clients.push_back({LoopOf(i), leader_clients_[i].get()});
  }
  const WallShift wall_shift = {[clock = clock_] { return clock->AheadOfWallMicros(); }};
  router_ =
      std::make_unique<Router>(leader_clients, &holders_, options_.admission,
                               EngineInfo{.node = options_.node,
                                          .disk = options_.disk,
                                          .cluster_id = options_.cluster_id,
                                          .shards = options_.shards,
                                          .payload_size_bytes_max = options_.payload_size_bytes_max,
                                          .serving = false,
                                          .wall_shift = wall_shift},
                               &enqueue_gate_);
  const auto disk_full = [this](const absl::Status& status) {
    enqueue_gate_.Set(EnqueueGate::Keeper::kFlusher, status);
    if (options_.on_disk_full) options_.on_disk_full(status);
  };
  if (options_.backing == Backing::kStore) {
    flusher_ =
        std::make_unique<Flusher>(options_.flush, options_.disk.value(), state_, log_,
                                  log_writer_.get(), on_loops, &overlay_bytes_, disk_full, fatal);
    running_flusher_.store(flusher_.get(), std::memory_order_release);
  }
  RETURN_IF_ERROR(RecoverShards());
  router_->SetServing(true);
  return absl::OkStatus();
}

absl::Status NodeEngine::RecoverShards() {
  {
    absl::MutexLock lock(&mutex_);
    started_.assign(options_.shards, false);
    starting_ = options_.shards;
  }
  for (uint32_t i = 0; i < options_.shards; ++i) {
    LoopOf(i)->Post([this, i] { RecoverShard(i); });
  }
  const auto ended = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return starting_ == 0 || !failure_.ok();
  };
  absl::MutexLock lock(&mutex_);
  const bool in_time = mutex_.AwaitWithTimeout(absl::Condition(&ended), options_.start_timeout);
  if (!failure_.ok()) return failure_;
  if (!in_time) {
    return absl::DeadlineExceededError(absl::StrCat(starting_, " of ", options_.shards,
                                                    " shards did not start within ",
                                                    absl::FormatDuration(options_.start_timeout)));
  }
  return absl::OkStatus();
}

void NodeEngine::RecoverShard(uint32_t shard) {
  const absl::StatusOr<AppliedState> applied = shards_[shard]->Restore();
  if (!applied.ok()) return Fatal(applied.status());
  const absl::Status status = groups_[shard]->group()->Start(*applied);
  if (!status.ok()) return Fatal(status);
  // A node that was added hears of the others when it is listened to.
  if (options_.initial_voters.empty() && !options_.forced_alone) Started(shard);
  if (options_.incarnation > 1 && peers_ != nullptr) AnnounceLoss(shard);
}

// Another shard may be of the same opinion later, or not: for all of them it is the same run.
void NodeEngine::AnnounceLossToAll() {
  for (uint32_t i = 0; i < options_.shards; ++i) LoopOf(i)->Post([this, i] { AnnounceLoss(i); });
}

// Whoever leads each shard has to know that what this node held before it started, or was judged
// lost, is nobody's. (At its start, where it leads itself, the shard sees to it.)
void NodeEngine::AnnounceLoss(uint32_t shard) {
  Submission submission;
  submission.command = EncodeCommand(
      {.request = {},
       .body = NodeLostCommand{.node = options_.node, .incarnation = holders_.lost()}});
  submission.done = [this, shard](const ExecuteResult& result) {
    if (result.status.ok()) return;
    LoopOf(shard)->RunAt(LoopOf(shard)->MonotonicMicros() + kAnnounceAgainMicros,
                         [this, shard] { AnnounceLoss(shard); });
  };
  leader_clients_[shard]->Submit(std::move(submission));
}

void NodeEngine::CatchUp(std::function<void(const absl::Status&)> done) {
  struct Round {
    absl::Mutex mutex;
    uint32_t left ABSL_GUARDED_BY(mutex);
    absl::Status status ABSL_GUARDED_BY(mutex);
  };
  const auto round = std::make_shared<Round>();
  {
    absl::MutexLock lock(&round->mutex);
    round->left = options_.shards;
  }
  const auto caught_up = [round, done = std::move(done)](const absl::Status& status) {
    absl::Status all;
    {
      absl::MutexLock lock(&round->mutex);
      round->status.Update(status);
      if (--round->left > 0) return;
      all = round->status;
    }
    done(all);
  };
  for (uint32_t i = 0; i < options_.shards; ++i) {
    LoopOf(i)->Post([this, i, caught_up] {
      const LeaderClient& client = *leader_clients_[i];
      if (client.role().is_placed && (!client.role().has_copy || client.has_obstacle()))
        return caught_up(absl::OkStatus());
      shards_[i]->barriers()->AfterBarrier(caught_up);
    });
  }
}

void NodeEngine::FlushSoon() {
  Flusher* const flusher = running_flusher_.load(std::memory_order_acquire);
  if (flusher != nullptr) flusher->FlushSoon();
}

void NodeEngine::Drain() {
  router_->SetServing(false);
  router_->Drain();
}

void NodeEngine::RaiseTo(FeatureLevel level) {
  for (uint32_t i = 0; i < options_.shards; ++i) {
    LoopOf(i)->Post([shard = shards_[i].get(), level] { shard->RaiseTo(level); });
  }
}

void NodeEngine::AwaitAnswers(MonotonicTime deadline) {
  // Answers come from many threads, which had better not be held up for this.
  constexpr absl::Duration kLookEvery = absl::Milliseconds(5);
  // Seen twice: a call may be on its way from the frontend to the router.
  for (int idle = 0; idle < 2 && MonotonicTime::Now() < deadline;) {
    const bool returns = std::any_of(leader_clients_.begin(), leader_clients_.end(),
                                     [](const auto& client) { return client->is_returning(); });
    idle = returns || router_->in_flight() > 0 ? 0 : idle + 1;
    absl::Notification().WaitForNotificationWithTimeout(kLookEvery);
  }
}

void NodeEngine::Abandon() {
  for (uint32_t i = 0; i < shards_.size(); ++i) {
    LoopOf(i)->Post([leader_client = leader_clients_[i].get(), group = groups_[i]->group()] {
      leader_client->Stop();
      leader_client->shard()->Stop();
      group->RefuseReads(absl::UnavailableError("the node is stopping"));
    });
  }
}

void NodeEngine::Stop(Flusher::LastFlush last) {
  if (log_writer_ == nullptr) return;
  bool healthy = false;
  {
    absl::MutexLock lock(&mutex_);
    healthy = failure_.ok();
  }
  running_flusher_.store(nullptr, std::memory_order_release);
  if (flusher_ != nullptr) flusher_->Stop(healthy ? last : Flusher::LastFlush::kSkip);
  Abandon();
  // Readers post to loops and loops to readers; both drop what is posted once they have stopped.
  for (auto& loop : loops_) loop->Stop();
  for (auto& reader : readers_) reader->Stop();
  for (auto& reader : large_readers_) reader->Stop();
  log_writer_->Stop();
  flusher_.reset();
  groups_.clear();
  loops_.clear();
  readers_.clear();
  large_readers_.clear();
  forward_servers_.clear();
  finders_.clear();
  leader_clients_.clear();
  shards_.clear();
  router_.reset();  // last: what was dropped above gives its permits back
  log_writer_.reset();
}

}  // namespace holdfast

#include "server/engine/node/node_engine.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/check.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

Shard::Options ShardOptions(const NodeEngine::Options& node) {
  Shard::Options options;
  options.proposer.small_entries_in_flight_max = 2;
  options.machine.hot_jobs_max = std::max<uint64_t>(node.hot_jobs_max / node.shards, 1024);
  options.node_hot_jobs_max = node.hot_jobs_max;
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
  return {.shard = {},
          .self = {},
          .initial_voters = node.initial_voters,
          .forced_alone = node.forced_alone,
          .seed = node.disk.value() + shard,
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
      replicas_({.node = options.node,
                 .self = ReplicaOf(options.node, options.disk),
                 .incarnation = options.incarnation,
                 .shards = options.shards,
                 .pins = {.seed = options.disk.value() ^ options.incarnation}}) {
  CHECK_GE(options.loops, 1u);
  CHECK_GE(options.readers, 1u);
  if (options_.backing == Backing::kStore) {
    const auto fatal = [this](const absl::Status& status) { Fatal(status); };
    log_writer_ = std::make_unique<LogWriter>(log_, options_.log, fatal);
  }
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
  const auto tell_flusher = [this](auto what) {
    Flusher* const flusher = running_flusher_.load(std::memory_order_acquire);
    if (flusher != nullptr) what(flusher);
  };
  parts.between_flushes = [tell_flusher](Task task) {
    tell_flusher([&task](Flusher* flusher) { flusher->RunBetween(std::move(task)); });
  };
  parts.on_fatal = [this](const absl::Status& status) { Fatal(status); };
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
  const ShardId id(shard);
  const auto on_view = [this, id](const GroupView& view) {
    replicas_.at(id)->OnView(view);
    if (view.leading || view.has_others) Started(id.value());
  };
  const auto send = [this, id](PeerMessage message, std::shared_ptr<const PinnedState> state) {
    NodePeers* const peers = replicas_.peers();
    if (peers != nullptr) peers->Send(id, std::move(message), std::move(state));
  };
  const Shard::Parts parts = ShardParts(shard);
  group_ios_.push_back(
      std::make_unique<NodeGroupIo>(id, NodeGroupIo::Parts{.executor = parts.executor,
                                                           .reader = parts.reader,
                                                           .store = log_,
                                                           .writer = log_writer_.get(),
                                                           .on_fatal = parts.on_fatal,
                                                           .on_view = on_view,
                                                           .send = send,
                                                           .loop = loop(LoopIndexOf(id))}));
  Group::Options group = GroupOptions(options_, shard);
  group.raised_catch_up_bytes = &catch_up_bytes_;
  replicas_.Add({.shard = ShardOptions(options_), .group = group}, {.shard = parts,
                                                                    .clock = clock_,
                                                                    .log_store = log_,
                                                                    .io = group_ios_.back().get(),
                                                                    .forwarder = &replicas_});
}

void NodeEngine::Started(uint32_t shard) {
  absl::MutexLock lock(&mutex_);
  if (started_.empty() || started_[shard]) return;
  started_[shard] = true;
  --starting_;
}

absl::Status NodeEngine::Start(NodePeers* peers) {
  replicas_.Connect(peers);
  const auto fatal = [this](const absl::Status& status) { Fatal(status); };
  std::vector<ShardOnLoop> on_loops;
  for (const auto& replica : replicas_.all())
    on_loops.push_back({replica->loop(), replica->shard()});
  const WallShift wall_shift = {[clock = clock_] { return clock->AheadOfWallMicros(); }};
  router_ = replicas_.NewRouter(options_.admission,
                                {.node = options_.node,
                                 .disk = options_.disk,
                                 .cluster_id = options_.cluster_id,
                                 .shards = options_.shards,
                                 .payload_size_bytes_max = options_.payload_size_bytes_max,
                                 .serving = false,
                                 .wall_shift = wall_shift,
                                 .level = options_.level});
  const auto disk_full = [this](const absl::Status& status) {
    enqueue_gate()->Set(EnqueueGate::Keeper::kFlusher, status);
    if (options_.on_disk_full) options_.on_disk_full(status);
  };
  if (options_.backing == Backing::kStore) {
    flusher_ = std::make_unique<Flusher>(options_.flush, options_.disk.value(), state_, log_,
                                         log_writer_.get(), on_loops, replicas_.overlay_bytes(),
                                         disk_full, fatal);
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
  ShardReplica* const replica = replicas_.at(ShardId(shard));
  const absl::Status status = replica->Start();
  if (!status.ok()) return Fatal(status);
  // A node that was added hears of the others when it is listened to.
  if (options_.initial_voters.empty() && !options_.forced_alone) Started(shard);
  // Where this node leads, the shard itself ends the leases of the earlier run.
  if (options_.incarnation > 1 && replicas_.peers() != nullptr) replica->AnnounceLoss();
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
      const LeaderClient& client = *leader_client(ShardId(i));
      if (client.role().is_placed && (!client.role().has_copy || client.has_obstacle()))
        return caught_up(absl::OkStatus());
      client.shard()->barriers()->AfterBarrier(caught_up);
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
  // The test clock asks for a lower level, only to wake the shards.
  if (level > router_->Info().level) router_->SetLevel(level);
  for (uint32_t i = 0; i < options_.shards; ++i) {
    LoopOf(i)->Post([shard = shard(ShardId(i)), level] { shard->RaiseTo(level); });
  }
}

void NodeEngine::AwaitAnswers(MonotonicTime deadline) {
  // Answers come from many threads, which had better not be held up for this.
  constexpr absl::Duration kLookEvery = absl::Milliseconds(5);
  // Seen twice: a call may be on its way from the frontend to the router.
  for (int idle = 0; idle < 2 && MonotonicTime::Now() < deadline;) {
    const bool returns = std::ranges::any_of(
        replicas_.all(), [](const auto& replica) { return replica->client()->is_returning(); });
    idle = returns || router_->in_flight() > 0 ? 0 : idle + 1;
    absl::Notification().WaitForNotificationWithTimeout(kLookEvery);
  }
}

void NodeEngine::Abandon() {
  for (const auto& replica : replicas_.all()) {
    replica->loop()->Post([leader_client = replica->client(), group = replica->group()] {
      leader_client->Stop();
      leader_client->shard()->Stop();
      if (group != nullptr) group->RefuseReads(absl::UnavailableError("the node is stopping"));
    });
  }
}

void NodeEngine::Stop(Flusher::LastFlush last) {
  if (loops_.empty()) return;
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
  if (log_writer_ != nullptr) log_writer_->Stop();
  flusher_.reset();
  for (const auto& replica : replicas_.all()) replica->DestroyGroup();
  group_ios_.clear();
  loops_.clear();
  readers_.clear();
  large_readers_.clear();
  replicas_.Clear();
  router_.reset();  // last: what was dropped above gives its permits back
  log_writer_.reset();
}

}  // namespace holdfast

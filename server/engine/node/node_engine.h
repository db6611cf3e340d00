// The engine of one node: its loops, shards, log writer, flusher and readers, started and stopped
// in the right order.
//
//   thread          count              what it does
//   loop/N          Options::loops     owns shards: proposes, applies, answers
//   log_writer      1                  writes and syncs the log of all shards
//   flusher         1                  makes applied state durable in the state store
//   flusher/N       flush.threads - 1  share the work of each flush
//   reader/N        Options::readers   reads cold rows, payloads and the log
//
// Thread-safety: Start and Stop from one thread; router() is thread-safe after Start.
// Ownership: the stores outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_NODE_NODE_ENGINE_H_
#define HOLDFAST_SERVER_ENGINE_NODE_NODE_ENGINE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "replication/node/cluster_clock.h"
#include "replication/node/log_writer.h"
#include "replication/node/node_group_io.h"
#include "server/engine/assembly/replica_assembly.h"
#include "server/engine/engine.h"
#include "server/engine/node/flusher.h"
#include "server/engine/node/system_clocks.h"
#include "server/engine/routing/leader_client.h"
#include "server/engine/routing/leader_table.h"
#include "server/engine/routing/router.h"
#include "server/engine/shard/pacing/admission.h"
#include "server/engine/shard/shard.h"
#include "server/net/event_loop.h"
#include "storage/log_store.h"
#include "storage/state_store.h"

namespace holdfast {

class NodeEngine final {
 public:
  struct Options {
    NodeId node;
    DiskId disk;
    uint64_t incarnation = 1;
    std::string cluster_id;
    uint32_t shards = 16;
    uint32_t loops = 1;    // [1, shards]
    uint32_t readers = 2;  // [1, 64]
    uint32_t payload_size_bytes_max = 0;
    uint64_t hot_jobs_max = 400'000;          // in memory and flushed, over all shards
    uint64_t unflushed_bytes_max = 24 << 20;  // beyond it nothing is proposed until a flush ends
    // kNothing: all jobs are in memory, whatever the two bounds above say, and end with the engine.
    // There is no Raft group, log writer or flusher, and the log store may be nullptr.
    // REQUIRES: no other nodes, and an empty state store.
    Backing backing = Backing::kStore;
    // The cluster's time as an earlier run has left it. nullptr: there was none.
    ClusterClock* clock = nullptr;
    absl::Duration start_timeout = absl::Minutes(10);
    // The replicas that each shard was made with, ascending, the same on all of them. Empty: this
    // node was added later, and waits for what the others say.
    std::vector<ReplicaId> initial_voters;
    // That the shards are to have at least, as soon as they have a leader; RaiseTo raises it.
    FeatureLevel level = kFirstLevel;
    // See Shard::Options. The same on all nodes that the cluster was made with.
    RetryPolicy new_default_retry = {};
    // See Group::Options: each shard goes on with what it has here, as its only voter.
    bool forced_alone = false;
    // Of Raft: a heartbeat every tick; a follower that hears none draws how long it waits, from
    // election_ticks to twice as many.
    int64_t tick_micros = 200'000;
    uint32_t election_ticks = 5;
    LogWriter::Options log;
    // What of it is kept for other nodes that are behind, to whole segments. Below
    // Flusher::Options::log_bytes, by some segments.
    uint64_t log_kept_bytes = 64 << 20;
    // Of each shard. See Group::Options.
    uint64_t inflight_bytes_max = 16 << 20;
    uint64_t tail_bytes_max = 4 << 20;
    Flusher::Options flush;
    Admission::Limits admission;
    // Told when the disk is too full to flush what was done (RESOURCE_EXHAUSTED; enqueues are
    // refused meanwhile), and when it no longer is (OK). May be empty. From any thread.
    std::function<void(const absl::Status&)> on_disk_full;
  };
  // The disk has failed or holds damaged data: the process should say why and end. Called at most
  // once, from any thread; must not call back into the engine.
  using OnFatal = std::function<void(const absl::Status&)>;

  NodeEngine(const Options& options, LogStore* log, StateStore* state, OnFatal on_fatal);
  // Stops at once if Stop was not called.
  ~NodeEngine();

  // Recovers every shard and waits until all take part in their groups; those that have no other
  // replicas accept commands then. `peers`: how to reach other nodes; nullptr: there are none.
  // Errors: DATA_LOSS, UNAVAILABLE, RESOURCE_EXHAUSTED of the stores; DEADLINE_EXCEEDED.
  absl::Status Start(NodePeers* peers = nullptr);

  // Calls `done` once, on one of the loops, when every replica that is kept here has applied all
  // that was committed before; with an error if one cannot learn how much that is. A placed shard
  // that has lost its majority is left out.
  void CatchUp(std::function<void(const absl::Status&)> done);

  // Asks for a flush. One that is under way may absorb the request. Any thread, before Stop.
  void FlushSoon();

  // See LogWriter. A node with peers must keep its loops free for heartbeats. Any thread, before
  // Stop. REQUIRES: Backing::kStore.
  void SetLoneSyncs(LogWriter::LoneSyncs where) { log_writer_->SetLoneSyncs(where); }

  // Ends waiting reserves and lets no more wait; commands go on. Before the frontends stop.
  void Drain();

  // Each shard is to have at least this feature level: its leader logs it. Any thread.
  void RaiseTo(FeatureLevel level);

  // Blocks until all commands and returns of undelivered jobs are answered, or until `deadline`.
  void AwaitAnswers(MonotonicTime deadline);

  // Other nodes are not reached any more: answers all that waits for what only they could tell, now
  // and from now on.
  void Abandon();

  // Answers what is left, flushes if asked to (a restart then replays nothing), ends all threads.
  // Nobody calls the router any more.
  void Stop(Flusher::LastFlush last);

  // --- What whoever connects the node to others needs; all from the constructor on.
  const Options& options() const { return options_; }
  ReplicaAssembly* replicas() { return &replicas_; }
  LeaderTable* leaders() { return replicas_.leaders(); }
  size_t loop_count() const { return loops_.size(); }
  size_t LoopIndexOf(ShardId shard) const { return shard.value() % loops_.size(); }
  EventLoop* loop(size_t index) const { return loops_[index].get(); }
  Executor* ReaderOf(ShardId shard) const {
    return readers_[shard.value() % readers_.size()].get();
  }
  // Bound to the shard's loop.
  Group* group(ShardId shard) const { return replicas_.at(shard)->group(); }
  Shard* shard(ShardId shard) const { return replicas_.at(shard)->shard(); }
  LeaderClient* leader_client(ShardId shard) const { return replicas_.at(shard)->client(); }

  // The cluster's time. Thread-safe.
  const ClusterClock& clock() const { return *clock_; }
  Router* router() { return router_.get(); }
  // As Group::Options::raised_catch_up_bytes. Thread-safe.
  void RaiseCatchUpBytes(uint64_t bytes) {
    catch_up_bytes_.store(bytes, std::memory_order_relaxed);
  }
  EnqueueGate* enqueue_gate() { return replicas_.gate(); }
  // Memory for what is not in the state store: with Backing::kNothing, for all there is. Roughly;
  // from any thread.
  uint64_t unflushed_bytes() const { return replicas_.unflushed_bytes(); }
  // The loop of shard 0, on which others may live as long as the engine runs.
  EventLoop* first_loop() { return loops_.front().get(); }

 private:
  Shard::Parts ShardParts(uint32_t shard);
  Executor* LoopOf(uint32_t shard) const { return loop(LoopIndexOf(ShardId(shard))); }
  // With its group. In order of shards.
  void MakeShard(uint32_t shard);
  void Started(uint32_t shard);
  absl::Status RecoverShards();
  void RecoverShard(uint32_t shard);
  void Fatal(const absl::Status& status);

  const Options options_;
  LogStore* const log_;
  StateStore* const state_;
  const OnFatal on_fatal_;

  const SystemClocks system_clocks_;
  ClusterClock new_clock_{&system_clocks_};
  ClusterClock* const clock_;
  std::atomic<uint64_t> catch_up_bytes_{0};
  std::atomic<Flusher*> running_flusher_{nullptr};
  ReplicaAssembly replicas_;
  std::unique_ptr<LogWriter> log_writer_;
  std::vector<std::unique_ptr<EventLoop>> readers_;
  std::vector<std::unique_ptr<EventLoop>> large_readers_;
  std::vector<std::unique_ptr<EventLoop>> loops_;
  std::vector<std::unique_ptr<NodeGroupIo>> group_ios_;
  std::unique_ptr<Router> router_;
  std::unique_ptr<Flusher> flusher_;  // nullptr with Backing::kNothing

  absl::Mutex mutex_;
  std::vector<bool> started_ ABSL_GUARDED_BY(mutex_);  // shards
  uint32_t starting_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_NODE_NODE_ENGINE_H_

// The one thread that writes a node's log: it takes everything that waits, of all shards, and
// writes it with one sync. If much waits, shards take turns and small writes go first
// (write_turns.h).
//
//   loop threads ──Write──▶ [queue] ──▶ writer thread: LogStore::Write ──▶ done(status)
//
// Handing a write over and back costs about as much as a sync of a fast disk. Where the caller has
// nothing better to do (callers_bytes_max), a small write that finds the thread idle is done by the
// caller: one at a time writes, whichever thread that is.
//
// Lone syncs (SetLoneSyncs, ADR 22). A small write that needs a sync waits for the end of its
// loop's turn, and the loop's thread then does it, if all of this holds:
//   - the log is idle, and the loop has no other work;
//   - none of the last four such writes was large, or met another one or a busy loop;
//   - no sync of the last ten seconds was slow.
// The writer's thread watches with its seal timer. If the sync is still in flight when that fires,
// the thread runs the loop's turns until the sync ends. So a hung disk never silences a loop.
//
// A write that may lag (sync_interval, may_lag) is reported before it is synced. It is synced with
// the next write that may not, or when the interval has passed.
//
// Failure. A full disk fails the batch and, for each shard in it, everything queued behind, until
// the shard says Resume (the indexes behind a failed entry would leave a gap). What only frees
// space is not held up by it. Any other error of the store is final: everything fails, `on_fatal`
// is called once, and the process should end.
//
// Bounds: the caller bounds what is in flight (engine: Admission); one Write takes at most
// Options::batch_bytes_max of payload, or one entry.
// Thread-safety: all methods from any thread; `done` runs on the writer's thread, within the call
// that asks for it, or after the caller's turn, and must not block.
// Ownership: the store outlives the writer.

#ifndef HOLDFAST_REPLICATION_NODE_LOG_WRITER_H_
#define HOLDFAST_REPLICATION_NODE_LOG_WRITER_H_

#include <cstdint>
#include <functional>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "base/blockable_loop.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "replication/node/log_write.h"
#include "replication/node/write_turns.h"
#include "storage/log_store.h"

namespace holdfast {

class LogWriter {
 public:
  enum class LoneSyncs : uint8_t { kOnThread, kOnLoop };
  struct Options {
    // A write of at most so much is done by the caller if the thread has nothing to do, one
    // that needs a sync, for which the caller then blocks, and one that needs none. 0: never.
    uint64_t callers_synced_bytes_max = 0;
    uint64_t callers_bytes_max = 0;
    // Zero: a write is reported when it is on stable storage. Else: as soon as the operating
    // system has it, and it is synced at most this much later (--sync interval:MS).
    absl::Duration sync_interval;
    // Which writes the interval is for; all others are reported when they are on stable storage.
    // Empty: all. REQUIRES: what these say may be forgotten, and no other node counts on it.
    std::function<bool(const LogWrite&)> may_lag;
    // With nothing to write for this long the log's end is sealed (LogStore::Seal). It is
    // also the longest that a lone sync stalls its loop.
    absl::Duration seal_after = absl::Milliseconds(200);
    // After this long it is sealed again, which gives spare space back.
    absl::Duration shrink_after = absl::Seconds(10);
    // A sync that takes longer keeps lone syncs off the loops for ten seconds.
    absl::Duration slow_sync = absl::Milliseconds(50);
    uint64_t batch_bytes_max = 8 << 20;
    // Caps the rate of entries, with their headers, to stand for a slow disk in benchmarks.
    // Other writes wait only for earlier ones of their shard. 0: no cap.
    uint64_t bytes_per_second = 0;
  };
  using Done = absl::AnyInvocable<void(const absl::Status&) &&>;
  using FatalHandler = std::function<void(const absl::Status&)>;

  LogWriter(LogStore* store, const Options& options, FatalHandler on_fatal);
  // Stops if that was not done.
  ~LogWriter();
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;

  // At first kOnThread. Has no effect with a sync interval or a cap on the rate.
  void SetLoneSyncs(LoneSyncs where);

  // A shard's writes are stored and reported in the order of the calls. `loop`: the caller's, if it
  // may do a lone sync. It must stop before the writer, and be destroyed after the writer's stop.
  void Write(ShardId shard, LogWrite write, Done done, BlockableLoop* loop = nullptr);
  // After a failed write of this shard: what is queued from here on is written again.
  void Resume(ShardId shard, Done done);

  // Blocks until everything that was reported before is on stable storage. Errors: the store's.
  absl::Status SyncReported();

  // Writes what is queued, syncs, seals, and joins the thread.
  void Stop();

 private:
  struct Item {
    enum class Kind : uint8_t { kWrite, kResume, kSync } kind = Kind::kWrite;
    ShardId shard;
    LogWrite write;
    Done done;
    SyncMode sync = SyncMode::kLater;  // before it is reported
    bool lags = false;                 // it is to be synced, but later
  };
  // When a caller that ends its own write must wake the thread.
  enum class Sleep : uint8_t {
    kAwake,    // never
    kWatches,  // if there are items: the thread's timeout covers the duty that the write brings
    kRests,    // always
  };
  // What has been done to the log's end since the last write.
  enum class LogEnd : uint8_t { kOpen, kSealed, kShrunk };

  enum class Route : uint8_t { kThread, kCaller, kAfterTurn };

  void Push(Item item, BlockableLoop* loop = nullptr);
  // Queues `item` for the thread, or else reserves the log for the caller.
  Route Begin(Item* item, const BlockableLoop* loop) ABSL_LOCKS_EXCLUDED(mutex_);
  // Counts `item` towards a run of lone writes, and returns whether its loop may sync it.
  bool CountLone(const Item& item) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Writes lone_item_, or passes it on to the thread.
  void WriteAfterTurn(BlockableLoop* loop, BlockableLoop::Load load) ABSL_LOCKS_EXCLUDED(mutex_);
  void EndHere() ABSL_LOCKS_EXCLUDED(mutex_);
  void Run();
  // Waits for items or idle duties; false when it is time to end.
  bool Take(std::vector<Item>* items);
  // One wait while a caller writes. Stands in for a loop whose sync takes too long.
  void WatchCaller() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // When to sync or to seal if nothing more comes.
  MonotonicTime DutyAt() const;
  // Writes and removes `items`, and those that arrive while some are left.
  void WriteAll(std::vector<Item>* items);
  // Marks in choice_ which of `items` to write next. Under a cap it may wait instead, and mark
  // none.
  void Choose(const std::vector<Item>& items);
  // One store write of `items`, in order; reports them.
  void WriteSome(absl::Span<Item> items);
  // Adds `item` to batch_, or says why it may not be written.
  absl::Status AddToBatch(const Item& item);
  absl::Status WriteBatch(SyncMode sync, bool lags);
  void Fail(const absl::Status& status);
  void SyncOrSeal();

  LogStore* const store_;
  const Options options_;
  const FatalHandler on_fatal_;

  absl::Mutex mutex_;
  absl::CondVar wake_ ABSL_GUARDED_BY(mutex_);
  std::vector<Item> items_ ABSL_GUARDED_BY(mutex_);
  Sleep sleep_ ABSL_GUARDED_BY(mutex_) = Sleep::kAwake;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  bool writing_ ABSL_GUARDED_BY(mutex_) = true;  // somebody; at first the thread
  LoneSyncs lone_syncs_ ABSL_GUARDED_BY(mutex_) = LoneSyncs::kOnThread;
  uint64_t lone_writes_ ABSL_GUARDED_BY(mutex_) = 0;               // in a row
  BlockableLoop* syncing_loop_ ABSL_GUARDED_BY(mutex_) = nullptr;  // until it has a stand-in
  MonotonicTime stand_in_at_ ABSL_GUARDED_BY(mutex_);

  // Of whoever is writing; while nobody is, of who holds the mutex.
  WriteTurns turns_;
  MonotonicTime capped_until_ = MonotonicTime::Now();  // entries wait until then
  std::vector<WriteTurns::Write> choice_;
  LogBatch batch_;
  absl::Status fatal_;
  absl::flat_hash_map<ShardId, absl::Status> failed_shards_;
  MonotonicTime unsynced_since_ = MonotonicTime::InfiniteFuture();
  MonotonicTime written_ = MonotonicTime::InfinitePast();
  LogEnd end_ = LogEnd::kShrunk;
  Item lone_item_;  // waits for the end of its loop's turn
  MonotonicTime slow_until_ = MonotonicTime::InfinitePast();

  std::thread thread_;  // last: starts when the rest is made
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_LOG_WRITER_H_

#include "replication/node/log_writer.h"

#include <pthread.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <set>
#include <utility>

#include "absl/synchronization/notification.h"
#include "base/check.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

// Under a cap, a batch holds what this time allows. A writer that woke late may catch up as much.
constexpr uint64_t kCappedBatchesPerSecond = 20;
constexpr absl::Duration kCappedLookEvery = absl::Milliseconds(10);
constexpr uint64_t kCappedHeaderBytes = 40;

// A larger write is slow, or carries the calls of many clients.
constexpr uint64_t kLoneWriteBytesMax = 16 << 10;
// Concurrent clients also find the log idle now and then, but rarely so often in a row.
constexpr uint64_t kLoneWritesBeforeLoop = 4;
constexpr absl::Duration kPauseAfterSlowSync = absl::Seconds(10);

uint64_t CappedBatchBytes(const LogWriter::Options& options) {
  if (options.bytes_per_second == 0) return options.batch_bytes_max;
  return std::min(options.batch_bytes_max, options.bytes_per_second / kCappedBatchesPerSecond);
}

absl::Duration CappedTimeOf(const LogBatch& batch, uint64_t bytes_per_second) {
  uint64_t bytes = 0;
  for (const LogRecord& record : batch.records()) {
    if (record.kind == LogRecord::Kind::kEntry) bytes += kCappedHeaderBytes + record.payload_bytes;
  }
  return absl::Seconds(static_cast<double>(bytes) / static_cast<double>(bytes_per_second));
}

}  // namespace

LogWriter::LogWriter(LogStore* store, const Options& options, FatalHandler on_fatal)
    : store_(store),
      options_(options),
      on_fatal_(std::move(on_fatal)),
      turns_(CappedBatchBytes(options)) {
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "log_writer");
}

LogWriter::~LogWriter() { Stop(); }

void LogWriter::SetLoneSyncs(LoneSyncs where) {
  if (options_.sync_interval > absl::ZeroDuration() || options_.bytes_per_second != 0) return;
  absl::MutexLock lock(&mutex_);
  lone_syncs_ = where;
}

void LogWriter::Push(Item item, BlockableLoop* loop) {
  switch (Begin(&item, loop)) {
    case Route::kThread:
      return;
    case Route::kCaller:
      WriteSome(absl::MakeSpan(&item, 1));
      return EndHere();
    case Route::kAfterTurn:
      lone_item_ = std::move(item);
      return loop->AfterTurn(std::bind_front(&LogWriter::WriteAfterTurn, this, loop));
  }
}

LogWriter::Route LogWriter::Begin(Item* item, const BlockableLoop* loop) {
  const uint64_t bytes_max =
      item->sync == SyncMode::kNow ? options_.callers_synced_bytes_max : options_.callers_bytes_max;
  absl::MutexLock lock(&mutex_);
  CHECK(!stopping_);
  const bool here = !writing_ && items_.empty() && item->kind == Item::Kind::kWrite &&
                    bytes_max != 0 && item->write.size_bytes() <= bytes_max &&
                    options_.bytes_per_second == 0;
  if (here || (loop != nullptr && CountLone(*item))) {
    writing_ = true;
    return here ? Route::kCaller : Route::kAfterTurn;
  }
  items_.push_back(std::move(*item));
  if (sleep_ != Sleep::kAwake && !writing_) wake_.Signal();
  return Route::kThread;
}

bool LogWriter::CountLone(const Item& item) {
  if (lone_syncs_ == LoneSyncs::kOnThread || item.sync != SyncMode::kNow) return false;
  // A thread that is awake may be standing in for a loop, and cannot watch another sync.
  const bool is_idle = !writing_ && items_.empty() && sleep_ != Sleep::kAwake;
  lone_writes_ = is_idle && item.write.size_bytes() <= kLoneWriteBytesMax ? lone_writes_ + 1 : 0;
  return lone_writes_ > kLoneWritesBeforeLoop && MonotonicTime::Now() >= slow_until_;
}

void LogWriter::WriteAfterTurn(BlockableLoop* loop, BlockableLoop::Load load) {
  Item item = std::move(lone_item_);
  const MonotonicTime began = MonotonicTime::Now();
  {
    absl::MutexLock lock(&mutex_);
    if (load == BlockableLoop::Load::kBusy) lone_writes_ = 0;
    if (lone_writes_ == 0 || !items_.empty() || lone_syncs_ == LoneSyncs::kOnThread) {
      items_.insert(items_.begin(), std::move(item));
      writing_ = false;
      return wake_.Signal();
    }
    syncing_loop_ = loop;
    stand_in_at_ = began + options_.seal_after;
    // A thread that watches already has an earlier timeout, for the previous write's seal.
    if (sleep_ == Sleep::kRests) wake_.Signal();
  }
  WriteSome(absl::MakeSpan(&item, 1));
  // The timeout that watches this sync then also serves for its seal.
  written_ = std::min(written_, began);
  EndHere();
}

void LogWriter::EndHere() {
  absl::MutexLock lock(&mutex_);
  writing_ = false;
  syncing_loop_ = nullptr;
  const bool has_work = !items_.empty() || stopping_;
  if (sleep_ == Sleep::kRests || (sleep_ == Sleep::kWatches && has_work)) wake_.Signal();
}

void LogWriter::Write(ShardId shard, LogWrite write, Done done, BlockableLoop* loop) {
  Item item = {Item::Kind::kWrite, shard, std::move(write), std::move(done)};
  item.lags = options_.sync_interval > absl::ZeroDuration() && !item.write.tombstone.has_value() &&
              (options_.may_lag == nullptr || options_.may_lag(item.write));
  if (!item.lags && !item.write.only_frees_space()) item.sync = item.write.sync;
  Push(std::move(item), loop);
}

void LogWriter::Resume(ShardId shard, Done done) {
  Push({Item::Kind::kResume, shard, {}, std::move(done)});
}

absl::Status LogWriter::SyncReported() {
  if (options_.sync_interval == absl::ZeroDuration()) return absl::OkStatus();
  absl::Status result;
  absl::Notification synced;
  Item item;
  item.kind = Item::Kind::kSync;
  item.sync = SyncMode::kNow;
  item.done = [&](const absl::Status& status) {
    result = status;
    synced.Notify();
  };
  Push(std::move(item));
  synced.WaitForNotification();
  return result;
}

void LogWriter::Stop() {
  if (!thread_.joinable()) return;
  {
    absl::MutexLock lock(&mutex_);
    stopping_ = true;
    if (!writing_) wake_.Signal();
  }
  thread_.join();
}

bool LogWriter::Take(std::vector<Item>* items) {
  absl::MutexLock lock(&mutex_);
  writing_ = false;
  for (;;) {
    if (writing_) {
      WatchCaller();
      continue;
    }
    if (!items_.empty() || stopping_) break;
    const MonotonicTime duty = DutyAt();
    sleep_ = end_ == LogEnd::kOpen ? Sleep::kWatches : Sleep::kRests;
    const MonotonicTime now = MonotonicTime::Now();
    if (now >= duty) break;
    // A caller's write, which does not wake it, may bring the duty forward to this moment.
    const bool may_come =
        options_.sync_interval > absl::ZeroDuration() && sleep_ == Sleep::kWatches;
    const absl::Duration left = duty - now;
    wake_.WaitWithTimeout(&mutex_, may_come ? std::min(left, options_.sync_interval) : left);
  }
  sleep_ = Sleep::kAwake;
  writing_ = true;
  items->swap(items_);
  return !items->empty() || !stopping_;
}

void LogWriter::WatchCaller() {
  if (syncing_loop_ == nullptr) {
    // This wait has no timeout, so the caller must wake it for the next sync.
    sleep_ = Sleep::kRests;
    return wake_.Wait(&mutex_);
  }
  if (const absl::Duration left = stand_in_at_ - MonotonicTime::Now();
      left > absl::ZeroDuration()) {
    sleep_ = Sleep::kWatches;
    wake_.WaitWithTimeout(&mutex_, left);
    return;
  }
  sleep_ = Sleep::kAwake;
  BlockableLoop* const loop = std::exchange(syncing_loop_, nullptr);
  mutex_.Unlock();
  loop->StandIn();
  mutex_.Lock();
}

MonotonicTime LogWriter::DutyAt() const {
  if (unsynced_since_ != MonotonicTime::InfiniteFuture())
    return unsynced_since_ + options_.sync_interval;
  if (end_ == LogEnd::kOpen) return written_ + options_.seal_after;
  return end_ == LogEnd::kShrunk ? MonotonicTime::InfiniteFuture()
                                 : written_ + options_.shrink_after;
}

void LogWriter::Run() {
  std::vector<Item> items;
  while (Take(&items)) {
    if (items.empty()) {
      SyncOrSeal();
    } else {
      WriteAll(&items);
    }
  }
  if (fatal_.ok()) {
    if (absl::Status status = store_->Seal(); !status.ok()) Fail(status);
  }
}

void LogWriter::SyncOrSeal() {
  if (!fatal_.ok()) return;
  absl::Status status;
  if (unsynced_since_ != MonotonicTime::InfiniteFuture()) {
    status = store_->Sync();
    unsynced_since_ = MonotonicTime::InfiniteFuture();
  } else {
    status = store_->Seal();
    end_ = end_ == LogEnd::kOpen ? LogEnd::kSealed : LogEnd::kShrunk;
  }
  if (!status.ok()) Fail(status);
}

void LogWriter::Fail(const absl::Status& status) {
  if (!fatal_.ok()) return;
  fatal_ = status;
  on_fatal_(status);
}

void LogWriter::Choose(const std::vector<Item>& items) {
  choice_.clear();
  for (const Item& item : items) {
    choice_.push_back({item.shard, item.write.size_bytes()});
    if (item.write.is_barrier) break;
  }
  if (options_.bytes_per_second == 0) return turns_.Choose(&choice_);
  absl::MutexLock lock(&mutex_);
  const absl::Duration left = capped_until_ - MonotonicTime::Now();
  if (left <= absl::ZeroDuration() || stopping_) return turns_.Choose(&choice_);
  std::set<ShardId> waiting;
  bool any = false;
  for (size_t i = 0; i < choice_.size(); ++i) {
    if (!items[i].write.entries.empty()) waiting.insert(items[i].shard);
    choice_[i].chosen = !waiting.contains(items[i].shard);
    any |= choice_[i].chosen;
  }
  if (!any) wake_.WaitWithTimeout(&mutex_, std::min(left, kCappedLookEvery));
}

void LogWriter::WriteAll(std::vector<Item>* items) {
  for (;;) {
    Choose(*items);
    std::vector<Item> later;
    size_t chosen = 0;
    for (size_t i = 0; i < items->size(); ++i) {
      if (i >= choice_.size() || !choice_[i].chosen) {
        later.push_back(std::move((*items)[i]));
        continue;
      }
      if (chosen != i) (*items)[chosen] = std::move((*items)[i]);
      ++chosen;
    }
    WriteSome(absl::MakeSpan(items->data(), chosen));
    items->clear();
    if (unsynced_since_ != MonotonicTime::InfiniteFuture() &&
        MonotonicTime::Now() >= unsynced_since_ + options_.sync_interval) {
      SyncOrSeal();
    }
    if (later.empty()) return;
    items->swap(later);
    absl::MutexLock lock(&mutex_);
    std::move(items_.begin(), items_.end(), std::back_inserter(*items));
    items_.clear();
  }
}

absl::Status LogWriter::AddToBatch(const Item& item) {
  if (item.kind == Item::Kind::kResume) failed_shards_.erase(item.shard);
  if (item.kind != Item::Kind::kWrite) return absl::OkStatus();
  if (!item.write.only_frees_space()) {
    const auto failed = failed_shards_.find(item.shard);
    if (failed != failed_shards_.end()) return failed->second;
  }
  item.write.AddTo(item.shard, &batch_);
  return absl::OkStatus();
}

absl::Status LogWriter::WriteBatch(SyncMode sync, bool lags) {
  RETURN_IF_ERROR(fatal_);
  if (batch_.empty()) return sync == SyncMode::kNow ? store_->Sync() : absl::OkStatus();
  const MonotonicTime began = MonotonicTime::Now();
  RETURN_IF_ERROR(store_->Write(batch_, sync));
  end_ = LogEnd::kOpen;
  written_ = MonotonicTime::Now();
  if (written_ - began > options_.slow_sync) slow_until_ = written_ + kPauseAfterSlowSync;
  if (options_.bytes_per_second != 0) {
    capped_until_ =
        std::max(capped_until_, written_ + absl::Seconds(-1) / kCappedBatchesPerSecond) +
        CappedTimeOf(batch_, options_.bytes_per_second);
  }
  if (sync == SyncMode::kNow) {
    unsynced_since_ = MonotonicTime::InfiniteFuture();
  } else if (lags) {
    unsynced_since_ = std::min(unsynced_since_, written_);
  }
  return absl::OkStatus();
}

void LogWriter::WriteSome(absl::Span<Item> items) {
  batch_.Clear();
  SyncMode sync = SyncMode::kLater;
  bool lags = false;
  std::vector<absl::Status> refused(items.size());
  for (size_t i = 0; i < items.size(); ++i) {
    refused[i] = AddToBatch(items[i]);
    if (!refused[i].ok()) continue;
    if (items[i].sync == SyncMode::kNow) sync = SyncMode::kNow;
    lags |= items[i].lags;
  }
  const absl::Status status = WriteBatch(sync, lags);
  const bool full = absl::IsResourceExhausted(status);
  if (!status.ok() && !full) Fail(status);
  for (size_t i = 0; i < items.size(); ++i) {
    Item& item = items[i];
    if (item.kind == Item::Kind::kResume) {
      std::move(item.done)(fatal_);
      continue;
    }
    if (full && refused[i].ok() && item.kind == Item::Kind::kWrite &&
        !item.write.only_frees_space()) {
      failed_shards_.try_emplace(item.shard, status);
    }
    std::move(item.done)(refused[i].ok() ? status : refused[i]);
  }
}

}  // namespace holdfast

#include "server/engine/node/flusher.h"

#include <pthread.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/synchronization/blocking_counter.h"
#include "base/status_macros.h"
#include "server/engine/shard/overlay/flush_batch.h"

namespace holdfast {
namespace {

constexpr absl::Duration kCheckEvery = absl::Seconds(1);
constexpr absl::Duration kPressureCheckEvery = absl::Milliseconds(20);
constexpr absl::Duration kFullDiskCheckEvery = absl::Milliseconds(200);

}  // namespace

Flusher::Flusher(const Options& options, uint64_t seed, StateStore* store, const LogStore* log,
                 LogWriter* log_writer, std::vector<ShardOnLoop> shards,
                 const std::atomic<uint64_t>* unflushed_bytes, Handler on_disk_full,
                 Handler on_fatal)
    : options_(options),
      store_(store),
      log_(log),
      log_writer_(log_writer),
      shards_(std::move(shards)),
      unflushed_bytes_(unflushed_bytes),
      on_disk_full_(std::move(on_disk_full)),
      on_fatal_(std::move(on_fatal)),
      random_(seed),
      team_(options.threads) {
  DrawNextFlush();
  told_flushes_ = store_->Stats().flushes;
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "flusher");
}

Flusher::~Flusher() { Stop(LastFlush::kSkip); }

void Flusher::DrawNextFlush() {
  const double share = static_cast<double>(random_.Between(750, 1000)) / 1000;
  due_bytes_.store(static_cast<uint64_t>(share * static_cast<double>(options_.unflushed_bytes)));
  due_at_ = MonotonicTime::Now() + share * options_.age;
}

void Flusher::Request() {
  absl::MutexLock lock(&mutex_);
  wake_.Signal();
}

void Flusher::FlushSoon() {
  if (!requested_.exchange(true)) Request();
}

void Flusher::Stop(LastFlush last) {
  if (!thread_.joinable()) return;
  {
    absl::MutexLock lock(&mutex_);
    stopping_ = true;
    wake_.Signal();
  }
  thread_.join();
  if (last == LastFlush::kDo && !failed_) {
    if (absl::Status status = FlushOnce(); !status.ok()) Fail(status);
  }
}

void Flusher::Fail(const absl::Status& status) {
  failed_ = true;
  // On a full disk the next start replays the log instead.
  if (!absl::IsResourceExhausted(status) || !store_->Stats().health.ok()) on_fatal_(status);
}

void Flusher::RunBetween(Task task) {
  absl::MutexLock lock(&mutex_);
  tasks_.push_back(std::move(task));
  wake_.Signal();
}

void Flusher::RunDrop(ShardId shard, StateTransfer::DropTask task) {
  absl::MutexLock lock(&mutex_);
  drops_.emplace_back(shard, std::move(task));
  wake_.Signal();
}

void Flusher::RunDrops(std::vector<Shard::Frozen>* frozen) {
  std::vector<std::pair<ShardId, StateTransfer::DropTask>> drops;
  {
    absl::MutexLock lock(&mutex_);
    drops.swap(drops_);
  }
  for (auto& drop : drops) {
    if (!std::move(drop.second)()) continue;
    std::erase_if(*frozen, [&drop](const Shard::Frozen& one) {
      return one.generation->shard() == drop.first;
    });
  }
}

void Flusher::RunTasks() {
  std::vector<Task> tasks;
  {
    absl::MutexLock lock(&mutex_);
    tasks.swap(tasks_);
  }
  for (Task& task : tasks) std::move(task)();
  std::vector<Shard::Frozen> none;
  RunDrops(&none);
}

// A flush does not shorten what is kept for a replica that catches up, so the log must grow first.
bool Flusher::LogIsLong() {
  const uint64_t bytes = log_->Usage().retained_bytes;
  kept_log_bytes_ = std::min(kept_log_bytes_, bytes);
  return bytes >= options_.log_bytes && bytes - kept_log_bytes_ >= options_.log_bytes / 4;
}

bool Flusher::WaitForReason() {
  for (;;) {
    {
      absl::MutexLock lock(&mutex_);
      const bool wanted = requested_.load() || !tasks_.empty() || !drops_.empty();
      if (!stopping_ && !wanted) wake_.WaitWithTimeout(&mutex_, kCheckEvery);
      if (stopping_) return false;
      if (requested_.load() || !tasks_.empty() || !drops_.empty()) return true;
    }
    if (std::exchange(is_tidying_, false) || MonotonicTime::Now() >= due_at_ || LogIsLong())
      return true;
    store_->Reclaim();
  }
}

void Flusher::WaitForStore() {
  while (PressureOf(store_->Stats()) == StatePressure::kStop && store_->Stats().health.ok()) {
    absl::MutexLock lock(&mutex_);
    if (stopping_) return;
    wake_.WaitWithTimeout(&mutex_, kPressureCheckEvery);
  }
}

void Flusher::Run() {
  while (WaitForReason()) {
    RunTasks();
    WaitForStore();
    const uint64_t log_bytes = log_->Usage().retained_bytes;
    const absl::Status status = FlushOnce();
    if (!status.ok()) return Fail(status);
    kept_log_bytes_ = log_bytes;
    // What is being flushed counts as unflushed, so requests made meanwhile say nothing. A shard
    // that notes something now either finds no request, or its bytes are found here.
    requested_.exchange(false);
    DrawNextFlush();
    if (TooMuchUnflushed()) requested_.store(true);
  }
}

std::vector<Shard::Frozen> Flusher::FreezeAll() {
  std::vector<Shard::Frozen> all(shards_.size());
  absl::BlockingCounter left(static_cast<int>(shards_.size()));
  for (size_t i = 0; i < shards_.size(); ++i) {
    shards_[i].loop->Post([&all, &left, i, shard = shards_[i].shard] {
      shard->Freeze([&all, &left, i](Shard::Frozen frozen) {
        all[i] = std::move(frozen);
        left.DecrementCount();
      });
    });
  }
  left.Wait();
  std::erase_if(all, [](const Shard::Frozen& frozen) { return frozen.generation == nullptr; });
  return all;
}

// Each thread encodes neighbouring shards of about the same total size. Joined in order, the parts
// are the batch that one thread would build.
StateBatch Flusher::BuildBatch(const std::vector<Shard::Frozen>& frozen) {
  uint64_t total_bytes = 1;
  for (const Shard::Frozen& one : frozen) total_bytes += one.generation->bytes();
  std::vector<std::vector<const Shard::Frozen*>> shares(team_.size());
  uint64_t bytes_before = 0;
  for (const Shard::Frozen& one : frozen) {
    const uint64_t bytes = one.generation->bytes();
    shares[(bytes_before + bytes / 2) * shares.size() / total_bytes].push_back(&one);
    bytes_before += bytes;
  }
  std::vector<StateBatch> parts(shares.size());
  team_.ForEach(shares.size(), [&](size_t i) {
    StateBatch part;  // on this thread's stack, so that the threads share no cache line
    for (const Shard::Frozen* one : shares[i]) AddToBatch(*one->generation, one->applied, &part);
    parts[i] = std::move(part);
  });
  StateBatch batch;
  for (StateBatch& part : parts) batch.Append(std::move(part));
  return batch;
}

absl::Status Flusher::FlushWhenThereIsRoom(std::vector<Shard::Frozen> frozen) {
  std::optional<StateBatch> batch;
  bool was_full = false;
  for (;;) {
    if (!batch.has_value()) batch = BuildBatch(frozen);
    absl::Status status = store_->FlushInParallel(
        *batch, [this](size_t count, auto step) { team_.ForEach(count, step); });
    const bool full = absl::IsResourceExhausted(status) && store_->Stats().health.ok();
    if (full != was_full) on_disk_full_(full ? status : absl::OkStatus());
    if (!full) return status;
    was_full = true;
    // Drops are what makes room.
    const size_t shards = frozen.size();
    RunDrops(&frozen);
    if (frozen.size() != shards) batch.reset();
    // An empty flush may fit, and let the store free deleted rows. The next round reports errors.
    store_->Flush(StateBatch()).IgnoreError();
    if (store_->Stats().flushes != told_flushes_) TellShards(Shard::Stored::kOnlyDrops);
    store_->Reclaim();
    absl::MutexLock lock(&mutex_);
    if (!stopping_) wake_.WaitWithTimeout(&mutex_, kFullDiskCheckEvery);
    if (stopping_) return status;
  }
}

absl::Status Flusher::FlushOnce() {
  std::vector<Shard::Frozen> frozen = FreezeAll();
  if (frozen.empty()) return Tidy();
  // The state must never be ahead of the log.
  RETURN_IF_ERROR(log_writer_->SyncReported());
  RETURN_IF_ERROR(FlushWhenThereIsRoom(std::move(frozen)));
  TellShards(Shard::Stored::kAll);
  store_->Reclaim();
  return absl::OkStatus();
}

absl::Status Flusher::Tidy() {
  // On a full disk, the next flush tries again.
  absl::Status status = store_->Flush(StateBatch());
  if (!status.ok() && !store_->Stats().health.ok()) return status;
  is_tidying_ = store_->Stats().flushes != told_flushes_;
  // A long log may have been kept for a replica that has caught up since.
  if (is_tidying_ || log_->Usage().retained_bytes >= options_.log_bytes) {
    TellShards(Shard::Stored::kAll);
  }
  store_->Reclaim();
  return absl::OkStatus();
}

// Shards that had nothing to flush hear of it, too: if an idle shard kept its old snapshot of the
// store, the deleted rows of all others would stay on the disk.
void Flusher::TellShards(Shard::Stored stored) {
  told_flushes_ = store_->Stats().flushes;
  std::vector<std::shared_ptr<const Generation>> retired(shards_.size());
  absl::BlockingCounter left(static_cast<int>(shards_.size()));
  for (size_t i = 0; i < shards_.size(); ++i) {
    shards_[i].loop->Post([&left, stored, frees = &retired[i], shard = shards_[i].shard] {
      *frees = shard->Flushed(stored);
      left.DecrementCount();
    });
  }
  left.Wait();
  // What was frozen is freed here, on this thread.
}

}  // namespace holdfast

// Keeps a flush from adding its files while a compaction commits.
//
// In RocksDB 7.8, one thread may write another's edit to the MANIFEST. Until that other thread
// wakes, the database has two lists of files, and IngestExternalFiles chooses levels from a mix of
// both. It then fails an assertion, or puts new rows below the old ones that they replace.
//
// A compaction counts as committing from its start to its end, except while it merges. So a flush
// never waits for a merge. REQUIRES: max_subcompactions is 1.
// Thread-safety: thread-safe, with one call of WithoutCommits at a time.

#ifndef HOLDFAST_STORAGE_ROCKSDB_COMMIT_GATE_H_
#define HOLDFAST_STORAGE_ROCKSDB_COMMIT_GATE_H_

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "rocksdb/listener.h"

namespace holdfast {

class CommitGate final : public rocksdb::EventListener {
 public:
  // Waits for the commits that have begun, and holds back others until `work` returns. Those then
  // go before the next call.
  void WithoutCommits(absl::FunctionRef<void()> work);

  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) override {
    Enter(info.job_id);
  }
  void OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo& info) override {
    Leave(info.job_id);
  }
  void OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo& info) override {
    Enter(info.job_id);
  }
  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) override {
    Leave(info.job_id);
  }

 private:
  void Enter(int job);
  void Leave(int job);
  bool IsEmpty() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return committing_.empty(); }

  absl::Mutex mutex_;
  bool is_open_ ABSL_GUARDED_BY(mutex_) = true;
  // Not a shared lock, because RocksDB stops calling listeners when the database closes.
  absl::flat_hash_set<int> committing_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_set<int> waiting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_ROCKSDB_COMMIT_GATE_H_

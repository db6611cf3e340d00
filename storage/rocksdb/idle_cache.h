// Empties the block cache when nothing has been added to it for a while.
//
// RocksDB keeps the blocks of deleted files until new ones push them out, so after a backlog is
// gone, the cache would stay full of its rows. Live blocks come back from the system's page cache.
//
// Thread-safety: thread-compatible. Ownership: the cache outlives it.

#ifndef HOLDFAST_STORAGE_ROCKSDB_IDLE_CACHE_H_
#define HOLDFAST_STORAGE_ROCKSDB_IDLE_CACHE_H_

#include <cstddef>
#include <utility>

#include "rocksdb/cache.h"

namespace holdfast {

class IdleCache {
 public:
  static constexpr int kIdleLooks = 5;
  // A cache this small is left alone.
  static constexpr size_t kKeptBytes = 2 << 20;

  explicit IdleCache(rocksdb::Cache* cache) : cache_(cache) {}

  // Call it about once a second.
  void Look() {
    const size_t bytes = cache_->GetUsage();
    idle_looks_ = std::exchange(bytes_, bytes) == bytes ? idle_looks_ + 1 : 0;
    if (idle_looks_ < kIdleLooks) return;
    idle_looks_ = 0;
    if (bytes > kKeptBytes) cache_->EraseUnRefEntries();
  }

 private:
  rocksdb::Cache* const cache_;
  size_t bytes_ = 0;  // at the last look
  int idle_looks_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_ROCKSDB_IDLE_CACHE_H_

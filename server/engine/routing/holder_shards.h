// The shards at which each open holder of this node has asked for a lease. Only these need to hear
// that it has closed.
//
// Bounds: one record for each open holder, with at most all shards. Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_HOLDER_SHARDS_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_HOLDER_SHARDS_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/types.h"
#include "server/engine/engine.h"

namespace holdfast {

class HolderShards {
 public:
  // What is to become of a holder's leases: kExpire until it closes. Outlives its record, for
  // reserves that are answered later.
  using Fate = std::shared_ptr<std::atomic<LeasesAtClose>>;

  void Open(const Holder& holder);
  // The holder is about to ask `shard` for a lease. nullptr if it is not open.
  Fate Note(const Holder& holder, uint32_t shard);
  // Forgets the holder and returns its shards, in ascending order.
  std::vector<uint32_t> Close(const Holder& holder, LeasesAtClose leases);

 private:
  struct Record {
    std::vector<uint32_t> shards;
    Fate fate;
  };

  absl::Mutex mutex_;
  // By Holder::n, which stays when the node's incarnation changes.
  absl::flat_hash_map<uint64_t, Record> records_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_HOLDER_SHARDS_H_

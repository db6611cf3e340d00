// The limit on one kind of buffer over all HTTP/2 connections.
//
// A connection may use half of the pool. Connections that hold little can use its last eighth, and
// each connection can always hold kFreeBytes.
//
// Thread-safety: the pool is thread-safe, and an Account is thread-compatible.
// Ownership: the pool outlives its accounts.

#ifndef HOLDFAST_SERVER_NET_HTTP2_BUFFER_POOL_H_
#define HOLDFAST_SERVER_NET_HTTP2_BUFFER_POOL_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "server/net/byte_budget.h"

namespace holdfast {

class BufferPool {
 public:
  static constexpr size_t kFreeBytes = 8 << 10;

  // One connection's use of the pool.
  class Account {
   public:
    explicit Account(BufferPool* pool)
        : pool_(pool), share_(&pool->budget_), refusals_seen_(pool->refusals_) {}

    // Changes one call's part from `*held` to `bytes`. False: it grew beyond the limit. The bytes
    // count in either case.
    bool Set(size_t* held, size_t bytes) {
      if (bytes == *held) return true;
      const bool grows = bytes > *held;
      bytes_ += bytes - std::exchange(*held, bytes);
      const bool fits = share_.Set(bytes_);
      if (!grows || bytes_ <= kFreeBytes) return true;
      if (!fits) ++pool_->refusals_;
      return fits && bytes_ <= bytes_max();
    }

    size_t bytes() const { return bytes_; }
    size_t bytes_max() const { return pool_->bytes_max_ / 2; }
    // What an open call counts for at least.
    size_t call_bytes() const { return pool_->call_bytes_; }

    void Tick() {
      const uint64_t refusals = pool_->refusals_;
      is_under_pressure_ = std::exchange(refusals_seen_, refusals) != refusals || has_waiter_;
      has_waiter_ = false;
    }
    // A call of this connection waits for room, which the connection's other calls may hold.
    void NoteWaiter() { has_waiter_ = true; }
    // Whether any connection found the pool full between the last two ticks, or this one waited.
    bool is_under_pressure() const { return is_under_pressure_; }

   private:
    BufferPool* const pool_;
    ByteBudget::Share share_;
    uint64_t refusals_seen_;
    size_t bytes_ = 0;
    bool is_under_pressure_ = false;
    bool has_waiter_ = false;
  };

  explicit BufferPool(size_t bytes_max, size_t calls_max = SIZE_MAX)
      : bytes_max_(bytes_max),
        call_bytes_(std::min(bytes_max / calls_max, kFreeBytes / 2)),
        budget_(bytes_max) {}

 private:
  const size_t bytes_max_;
  const size_t call_bytes_;
  ByteBudget budget_;
  std::atomic<uint64_t> refusals_{0};
};

// Separate, so that uploads cannot starve workers, and no client can starve replication.
struct BufferPools {
  explicit BufferPools(size_t bytes_each, size_t calls_max = SIZE_MAX)
      : requests(bytes_each, calls_max),
        responses(bytes_each),
        nodes(bytes_each),
        probes(bytes_each / 8) {}

  BufferPool requests;
  BufferPool responses;
  BufferPool nodes;
  BufferPool probes;  // which need no credentials
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP2_BUFFER_POOL_H_

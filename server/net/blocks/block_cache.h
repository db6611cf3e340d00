// Lets an event loop reuse the small blocks of memory that it frees.
//
// A loop allocates for a whole batch of calls, and then frees it all. glibc keeps only 7 blocks of
// a size at hand, so most of them would take its slow path twice. This cache keeps more, in front
// of malloc. Linking this library replaces the plain operator new and delete.
//
// Every block is an ordinary block of malloc, which any thread may return, free or realloc. Under a
// sanitizer, nothing is cached or replaced, so that it sees each free.
//
// Bounds: for each loop, kCachedBytesPerSize in each of about 100 sizes. The cache is emptied every
// kCachedMicrosMax, so that its blocks do not keep pages from returning to the system.
// Thread-safety: thread-safe. Each thread has its own cache.

#ifndef HOLDFAST_SERVER_NET_BLOCKS_BLOCK_CACHE_H_
#define HOLDFAST_SERVER_NET_BLOCKS_BLOCK_CACHE_H_

#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/executor.h"

namespace holdfast {

inline constexpr size_t kCachedBlockBytesMax = 1544;
inline constexpr size_t kCachedBytesPerSize = 64 << 10;
inline constexpr int64_t kCachedMicrosMax = 4'000'000;

// Gives the loop's thread a cache until that thread ends. Other threads use malloc directly.
void ReuseBlocksOn(Executor* loop);

// Like malloc and free.
void* TakeBlock(size_t size_bytes);
void ReturnBlock(void* block);

// Fills in the allocator of a C library, such as nghttp2_mem. Each function also gets a context.
template <class Allocator>
Allocator BlockAllocator() {
  Allocator allocator = {};
  allocator.malloc = [](size_t size, void*) { return TakeBlock(size); };
  allocator.free = [](void* block, void*) { ReturnBlock(block); };
  allocator.calloc = [](size_t count, size_t size, void*) { return std::calloc(count, size); };
  allocator.realloc = [](void* block, size_t size, void*) { return std::realloc(block, size); };
  return allocator;
}

// The bytes in this thread's cache.
size_t CachedBlockBytes();

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_BLOCKS_BLOCK_CACHE_H_

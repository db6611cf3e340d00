// A variable that exists once for each loop. thread_local would be wrong, because another thread
// runs a loop's turns while its own thread waits for the disk (base/blockable_loop.h).

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_LOOP_LOCAL_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_LOOP_LOCAL_H_

#include "absl/base/const_init.h"
#include "absl/container/node_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/executor.h"

namespace holdfast {

// The loop's one `Value`, which lasts as long as the process. Use it only on that loop.
template <class Value>
Value& LoopLocal(const Executor* loop) {
  static absl::Mutex mutex(absl::kConstInit);
  static auto* const values = new absl::node_hash_map<const Executor*, Value>();
  absl::MutexLock lock(&mutex);
  return (*values)[loop];
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_LOOP_LOCAL_H_

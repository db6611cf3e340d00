// Renews the pending jobs of one client, four times within the shortest of their timeouts.
//
// Bounds: one entry for each open PendingHandle, and one thread from the first job on. The
// destructor waits for a call in flight.
// Thread-safety: thread-safe. Ownership: the client outlives it.

#ifndef HOLDFAST_CLIENT_PENDING_RENEWER_H_
#define HOLDFAST_CLIENT_PENDING_RENEWER_H_

#include <cstdint>
#include <map>
#include <thread>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

class Client;

class PendingRenewer {
 public:
  explicit PendingRenewer(Client* client) : client_(client) {}
  ~PendingRenewer();

  // Starts the thread, once. RESOURCE_EXHAUSTED: the system has none left.
  absl::Status Start();
  void Add(const v1::PendingJob& job, absl::Duration timeout);
  void Remove(uint64_t id);

 private:
  struct Entry {
    v1::PendingJob job;
    absl::Duration interval;
  };

  void Run();
  void RenewAll() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Client* const client_;
  absl::Mutex mutex_;
  absl::CondVar wake_;
  std::map<uint64_t, Entry> jobs_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::InfiniteFuture();
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_PENDING_RENEWER_H_

// Puts one of gRPC's threads to sleep where there is one too many.
//
// gRPC 1.51 calls callbacks from half as many threads as the machine has cores, but from two at
// least. On a machine of two or three cores that is one more than its own rule has, and it is dear:
// whoever finds something to do wakes the other first, to watch the connections in its place. With
// one thread a cluster of three nodes on two cores did a quarter more of unary calls.
//
//   SparePoller spare;   // while it lives
//
// It sleeps in a callback of a call on a channel that leads nowhere. docs/adr/0011.
//
// REQUIRES: one at a time in a process, in which no callback of gRPC waits for another one.
// Thread-safety: the constructor and the destructor, one after the other.

#ifndef HOLDFAST_BASE_SPARE_POLLER_H_
#define HOLDFAST_BASE_SPARE_POLLER_H_

#include <memory>

#include "absl/synchronization/notification.h"

namespace holdfast {

// gRPC 1.51 frees its callback threads' queue with the last channel that has used it. A callback
// may release that channel on one of those threads, which would then poll freed memory. This keeps
// one such channel for the life of the process. Thread-safe; only the first call does anything.
void KeepGrpcCallbackThreads();

class DeadEndCall;

class SparePoller {
 public:
  SparePoller();
  ~SparePoller();
  SparePoller(const SparePoller&) = delete;
  SparePoller& operator=(const SparePoller&) = delete;

 private:
  absl::Notification wake_;
  absl::Notification woken_;
  std::unique_ptr<DeadEndCall> call_;  // nullptr: no thread is spare
};

}  // namespace holdfast

#endif  // HOLDFAST_BASE_SPARE_POLLER_H_

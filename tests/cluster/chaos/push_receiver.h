// An HTTP receiver for pushes. It fails a tenth of them, leaves a few without an answer, and breaks
// off a few connections. A request's path names its subscriber, and its body the job's group.
//
// Bounds: one record for each request.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_PUSH_RECEIVER_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_PUSH_RECEIVER_H_

#include <cstdint>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/prng.h"
#include "tests/cluster/chaos/push_checkers.h"
#include "tests/cluster/workload.h"

namespace holdfast::testing {

// At this path, a body names an event. The first job of a bad event never succeeds.
inline constexpr char kEventPath[] = "events";
inline constexpr char kBadEventPrefix[] = "bad-";

class PushReceiver {
 public:
  // Takes over the listening sockets, which must not block.
  PushReceiver(std::vector<int> listeners, uint64_t seed);
  ~PushReceiver();
  PushReceiver(const PushReceiver&) = delete;
  PushReceiver& operator=(const PushReceiver&) = delete;

  // Each request is recorded before it is answered.
  std::vector<ReceivedPush> received() const;
  std::map<std::string, ReceivedEvent> events() const;

 private:
  void Serve();
  // False: the connection is to be closed.
  bool ReadFrom(int socket, std::string* input);
  bool Answer(int socket, ReceivedPush push, const std::string& webhook_id);

  const std::vector<int> listeners_;
  // Only the thread uses these two.
  Prng random_;
  std::map<int, std::string> inputs_;  // the unfinished request of each connection
  mutable absl::Mutex mutex_;
  std::vector<ReceivedPush> received_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, ReceivedEvent> events_ ABSL_GUARDED_BY(mutex_);
  StopSignal stop_;
  std::thread thread_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_PUSH_RECEIVER_H_

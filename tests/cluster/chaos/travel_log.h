// What the clients of travel_load.h share: their queues, their jobs' bodies and their history.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_LOG_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_LOG_H_

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "proto/holdfast/v1/job.pb.h"
#include "tests/cluster/chaos/travel_checkers.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

// Several queues of a kind fall on different shards. Workers take from the first of each pair by
// unary calls, and from the second on Work streams.
using TravelQueuePair = std::array<const char*, 2>;
inline constexpr TravelQueuePair kHopQueues = {"travel.hop-0", "travel.hop-1"};
inline constexpr TravelQueuePair kBatchQueues = {"travel.batch-0", "travel.batch-1"};
inline constexpr TravelQueuePair kOneAttemptQueues = {"travel.once-0", "travel.once-1"};
inline constexpr char kNarrowQueue[] = "travel.narrow";  // for chains; often full
inline constexpr char kSummaryQueue[] = "travel.summary";
// These have no workers.
inline constexpr char kExpiringQueue[] = "travel.expiring";
inline constexpr char kDeadLetterQueue[] = "travel.dead";
inline constexpr char kLastStepQueue[] = "travel.last";
inline constexpr std::array<const char*, 3> kMoveQueues = {"travel.move-0", "travel.move-1",
                                                           "travel.move-2"};

inline std::vector<const char*> AllTravelQueues() {
  return {kHopQueues[0],        kHopQueues[1],        kBatchQueues[0], kBatchQueues[1],
          kOneAttemptQueues[0], kOneAttemptQueues[1], kNarrowQueue,    kSummaryQueue,
          kExpiringQueue,       kDeadLetterQueue,     kLastStepQueue,  kMoveQueues[0],
          kMoveQueues[1],       kMoveQueues[2]};
}

// The end of a member's name tells its worker what to do. A member with any other end is done.
inline constexpr char kFailingMember[] = "/failing";
inline constexpr char kParentMember[] = "/parent";  // adds ChildrenOfMember
inline std::vector<std::string> ChildrenOfMember(const std::string& parent) {
  return {parent + "/first", parent + "/second"};
}

inline std::string BodyOfStep(const TravelStep& step) {
  return absl::StrCat(step.name, "#", step.number);
}
// The checkers know no traveller with the name that a malformed body gets.
inline TravelStep StepOfBody(const std::string& body) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(body, '#');
  int number = 0;
  if (absl::SimpleAtoi(parts.second, &number)) return {parts.first, number};
  return {"malformed/" + body};
}
inline MemberCounts MemberCountsOf(const v1::Batch& batch) {
  return {batch.total(), batch.done(), batch.failed(), batch.cancelled()};
}

// Thread-safety: thread-safe.
class TravelLog {
 public:
  struct Contents {
    TravelHistory history;
    std::map<std::string, uint64_t> checked;  // how many cases there were, by kind
    std::vector<Violation> violations;        // that a client found by itself
  };

  // Calls `write` with the contents while no other thread does.
  template <class Write>
  void Record(const Write& write) ABSL_LOCKS_EXCLUDED(mutex_) {
    const absl::MutexLock lock(&mutex_);
    write(contents_);
  }
  void Count(const std::string& kind, uint64_t cases = 1) {
    if (cases > 0) Record([&](Contents& log) { log.checked[kind] += cases; });
  }
  void Report(const Violation& violation) {
    Record([&](Contents& log) { log.violations.push_back(violation); });
  }
  Contents Copy() const ABSL_LOCKS_EXCLUDED(mutex_) {
    const absl::MutexLock lock(&mutex_);
    return contents_;
  }

 private:
  mutable absl::Mutex mutex_;
  Contents contents_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_TRAVEL_LOG_H_

// Checks what a receiver saw of multicast queues with ordered groups. Their jobs have one priority
// and unlimited attempts, and only pushes end them.
//
// A leader that is lost may have sent a request that arrives late, so repeats are never wrong.
//
// Also checks the events of a topic whose dead letters are sent back.
//
// Functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_PUSH_CHECKERS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_PUSH_CHECKERS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/support/checkers.h"

namespace holdfast::testing {

inline constexpr char kPushArrivalRule[] = "every pushed job reaches each subscriber";
inline constexpr char kPushOrderRule[] = "a group's pushes arrive in order";
inline constexpr char kEventOnceRule[] = "an event has one copy and one id";

struct ReceivedPush {
  std::string subscriber = {};
  std::string group = {};  // "QUEUE/GROUP"
  uint64_t job = 0;
  bool is_success = false;  // the receiver answered with 200
};

struct PushHistory {
  std::set<std::string> subscribers = {};
  std::map<std::string, std::set<uint64_t>> acknowledged = {};  // job ids, by group
  std::vector<ReceivedPush> received = {};                      // in order
};

// Checks arrival and order. REQUIRES: the queues have drained, or have had time to.
std::vector<Violation> CheckPushes(const PushHistory& history);

struct ReceivedEvent {
  std::set<uint64_t> jobs = {};  // a letter that is sent back is a new job
  std::set<std::string> webhook_ids = {};
  bool has_succeeded = false;
};

// Events are known by their bodies.
struct EventHistory {
  std::set<std::string> acknowledged = {};
  std::map<std::string, ReceivedEvent> received = {};
  std::map<std::string, std::set<uint64_t>> copies = {};  // the jobs of the subscribing queue
};

// Checks kPushArrivalRule and kEventOnceRule.
std::vector<Violation> CheckEvents(const EventHistory& history);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_PUSH_CHECKERS_H_

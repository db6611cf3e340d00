// Checks the clients' history of queues with ordered groups: group_max_reserved 1, group_failure
// wait, one priority, and no job that is delayed by its producer, buried or purged.
//
// A client may miss a hand-out, and may never learn the outcome of a call. So the checkers report
// only what is wrong under every possible outcome. Times are microseconds by the test's clock.
//
// Functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_GROUP_CHECKERS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_GROUP_CHECKERS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/support/checkers.h"

namespace holdfast::testing {

inline constexpr char kGroupOrderRule[] = "a group's jobs run in order";
inline constexpr char kGroupLeaseRule[] = "a group has one lease at a time";
inline constexpr char kGroupFinishRule[] = "every job of a group is finished";

// What a worker did with a lease.
enum class LeaseEnding : uint8_t {
  kDropped,        // nothing: it left the lease to expire
  kFailed,         // it sent a release
  kDeleted,        // it sent a delete that succeeded, or may have
  kDeleteRefused,  // it sent a delete, and the server answered that the lease had ended
};

struct GroupHandOut {
  uint64_t token = 0;  // rises with each hand-out of the job
  int64_t received_micros = 0;
  // The lease had neither expired nor been settled before this time.
  int64_t held_until_micros = 0;
  LeaseEnding ending = LeaseEnding::kDropped;
  int64_t ending_micros = 0;  // before the first try of the release or the delete
};

// The hand-outs of each job that was acknowledged or received, by job id.
using JobsOfGroup = std::map<uint64_t, std::vector<GroupHandOut>>;
// By "QUEUE/GROUP".
using GroupHistory = std::map<std::string, JobsOfGroup>;

// Checks the three rules. REQUIRES: the workers have drained the queues, or have had time to.
std::vector<Violation> CheckOrderedGroups(const GroupHistory& history);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_GROUP_CHECKERS_H_

// Judges a history in which nodes' wall clocks were wrong.
//
// A node shows times by its own wall clock, but the checkers compare times from different nodes to
// the microsecond. So faults move clocks only in whole steps, which are much longer than any call.
// The test's clock then shows how many steps to take out of each answer.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_CLOCK_STEPS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_CLOCK_STEPS_H_

#include <vector>

#include "tests/support/checkers.h"
#include "tests/support/history.h"

namespace holdfast::testing {

inline constexpr int kClockStepSeconds = 120;

// CheckAll, with the steps taken out.
std::vector<Violation> CheckAllWithoutClockSteps(const History& history);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_CLOCK_STEPS_H_

#include "tests/cluster/chaos/clock_steps.h"

#include <cmath>
#include <cstdint>
#include <utility>

namespace holdfast::testing {
namespace {

// The error of the clock that showed a time near the end of the operation.
int64_t ErrorMicros(int64_t shown_micros, const Operation& operation) {
  constexpr int64_t kStepMicros = int64_t{kClockStepSeconds} * 1'000'000;
  const auto ahead_micros = static_cast<double>(shown_micros - operation.end_micros);
  return std::llround(ahead_micros / kStepMicros) * kStepMicros;
}

}  // namespace

std::vector<Violation> CheckAllWithoutClockSteps(const History& history) {
  History corrected;
  for (Operation& operation : history.operations()) {
    for (Grant& grant : operation.grants) {
      if (grant.hold != 0) continue;  // Its times are the test's own.
      const int64_t error = ErrorMicros(grant.granted_micros, operation);
      grant.granted_micros -= error;
      grant.expiry_micros -= error;
      grant.created_micros -= error;
    }
    for (Settled& settled : operation.settled) {
      if (settled.expiry_micros == 0) continue;
      settled.expiry_micros -= ErrorMicros(settled.expiry_micros, operation);
    }
    corrected.Add(std::move(operation));
  }
  for (const CountsSample& sample : history.counts()) corrected.AddCounts(sample);
  return CheckAll(corrected, {});
}

}  // namespace holdfast::testing

// How far measured delays and leases were from their stated length.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_DURATION_ERRORS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_DURATION_ERRORS_H_

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_format.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

struct DurationErrors {
  static constexpr char kRule[] = "durations are right to within 1 %";

  int measured = 0;
  // The worst errors that are certain.
  double short_percent = 0;
  double long_percent = 0;

  void Add(const DurationErrors& other) {
    measured += other.measured;
    short_percent = std::max(short_percent, other.short_percent);
    long_percent = std::max(long_percent, other.long_percent);
  }
  std::string Text() const {
    return absl::StrFormat("%d, the worst %.2f %% too short and %.2f %% too long", measured,
                           short_percent, long_percent);
  }
  std::vector<Violation> Violations() const {
    if (std::max(short_percent, long_percent) <= 1) return {};
    return {{kRule, Text()}};
  }
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_DURATION_ERRORS_H_

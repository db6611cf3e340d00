// Checkers for a basic worker whose Reserve calls take over from each other.
//
// Each reports only what no correct server can have done, whatever responses were lost.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_TAKEOVER_CHECKERS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_TAKEOVER_CHECKERS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

inline constexpr char kTakeoversChecked[] = "leases named in takeovers";
inline constexpr char kBasicOneLeaseRule[] = "a basic job has one valid lease";
inline constexpr char kBasicNamedLeaseRule[] = "a basic worker keeps the leases that it names";

// The grace after a cancel is 30 s. The rest allows for errors of log time.
inline constexpr absl::Duration kAdoptedLeaseLasts = absl::Seconds(20);

// A hand-out that has reached the worker. Its calls have rising numbers, from 1.
struct BasicHandOut {
  uint64_t token = 0;
  uint32_t attempt = 0;
  uint64_t call = 0;
  MonotonicTime call_begin = {};
  MonotonicTime arrival = {};
  uint64_t adopting_call = 0;  // the first that named its lease and responded; 0: none did
  MonotonicTime settlement_begin = MonotonicTime::InfiniteFuture();
  bool has_finished_job = false;  // the job has its result
};

// `hand_outs`: all of one job that arrived, in any order.
// REQUIRES: max_run_seconds is at least 30, and no job is kicked.
std::vector<Violation> CheckTakeovers(const std::string& job, std::vector<BasicHandOut> hand_outs);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_TAKEOVER_CHECKERS_H_

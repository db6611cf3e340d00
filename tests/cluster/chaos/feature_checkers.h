// Checkers for streams, revocations, schedules, rates and unique keys, and for the promise that a
// job pays only for its own failures.
//
// Each reports only what no correct server can have done, whatever answers were lost.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_FEATURE_CHECKERS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_FEATURE_CHECKERS_H_

#include <cstdint>
#include <vector>

#include "absl/time/time.h"
#include "tests/cluster/chaos/observations.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

inline constexpr char kStreamOrderRule[] = "a stream's jobs have rising ids";
inline constexpr char kRevokedStreamRule[] = "a revoked stream gets no new jobs";
inline constexpr char kRevocationChargeRule[] = "a revocation counts no loss";
inline constexpr char kTickRule[] = "a tick enqueues one job";
inline constexpr char kRateRule[] = "hand-outs stay within the rate";
inline constexpr char kUniqueKeyRule[] = "a unique key has one live job";
inline constexpr char kGiveBackRule[] = "a given-back hand-out leaves no trace";
inline constexpr char kTransactionRule[] = "a pending job follows its transaction";
inline constexpr char kStrandedRule[] = "no job is stranded";
inline constexpr char kChargedRule[] = "a job pays only for its own failures";

// docs/security.md allows 1 s, and 5 s for a node that cannot reach the leader of shard 0. A client
// cannot tell which applies.
inline constexpr absl::Duration kRevocationWithin = absl::Seconds(6);

struct CheckedRate {
  uint32_t jobs_per_second = 0;
  uint32_t burst = 0;
};

// A later message of a stream has a larger job id.
std::vector<Violation> CheckStreamOrder(const Observations& seen);
// No stream gets a job that was enqueued more than kRevocationWithin after its token was revoked.
std::vector<Violation> CheckRevokedStreamsGetNothing(const Observations& seen);
// A job whose stream was ended by a revocation has no more charges at its next hand-out.
std::vector<Violation> CheckRevocationsChargeNothing(const Observations& seen);
// All jobs with the same schedule and tick have one id.
std::vector<Violation> CheckTicksEnqueueOnce(const Observations& seen);
// In any time t, workers keep at most burst + rate * (t + 50 ms) hand-outs.
std::vector<Violation> CheckKeptWithinRate(const Observations& seen, const CheckedRate& rate);
// No job appears before someone tries to delete the previous job with its key.
// REQUIRES: no job of that queue was buried.
std::vector<Violation> CheckOneLiveJobPerKey(const Observations& seen);
// A job that was given back has no attempt and no charge, and still has its key.
std::vector<Violation> CheckGiveBacksLeaveNoTrace(const Observations& seen);
// Only a release or a timeout makes a pending job ready, and a cancel leaves neither job nor key.
std::vector<Violation> CheckTransactions(const Observations& seen);
// All of the above.
std::vector<Violation> CheckFeatures(const Observations& seen, const CheckedRate& rate);

// Reports each stranded hand-out under kStrandedRule, and each charged or buried job under
// kChargedRule. REQUIRES: no worker failed, lost its connection or let a lease expire.
std::vector<Violation> CheckNoJobPays(const Observations& seen);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_FEATURE_CHECKERS_H_

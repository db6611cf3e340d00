#include "server/engine/routing/late_grants.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/mutant.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"

namespace holdfast {
namespace {

// A quicker reply keeps its time, which is then wrong by less than this.
constexpr LogDuration kUsualRoundTrip = LogDuration::Millis(100);

}  // namespace

void AllowForTravel(LogDuration round_trip, ExecuteResult* reply) {
  if (round_trip <= kUsualRoundTrip || MutantIs(Mutant::kLeaseTimeStandsStill)) return;
  const Job& job = reply->outcome.grants.front().job;
  const LogTime asked = reply->outcome.replayed ? reply->now : LeaseStartOf(job);
  reply->now = std::max(reply->now, asked + round_trip);
}

bool HasEndedLease(const ExecuteResult& result) {
  for (size_t i = 0; i < result.outcome.grants.size(); ++i) {
    if (IsTooLateToDeliver(result.outcome.grants[i].job, result.TimeOf(i))) return true;
  }
  return false;
}

std::vector<Grant> TakeEndedLeases(ExecuteResult* result) {
  std::vector<Grant> grants = std::exchange(result->outcome.grants, {});
  std::vector<PayloadRef> payloads = std::exchange(result->payloads, {});
  std::vector<LogTime> times;
  std::vector<Grant> ended;
  for (size_t i = 0; i < grants.size(); ++i) {
    if (IsTooLateToDeliver(grants[i].job, result->TimeOf(i))) {
      ended.push_back(std::move(grants[i]));
      continue;
    }
    times.push_back(result->TimeOf(i));
    result->outcome.grants.push_back(std::move(grants[i]));
    result->payloads.push_back(std::move(payloads[i]));
  }
  result->times = std::move(times);
  if (result->outcome.grants.empty()) *result = FailedResult(LeasesEndedError());
  return ended;
}

}  // namespace holdfast

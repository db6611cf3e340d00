#include "server/services/jobs/grant_steps.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "queue/model/outcome.h"

namespace holdfast {
namespace {

// How many of its last rows to read.
uint32_t GrantRowsToRead(const Grant& grant) {
  const uint32_t rows = grant.job.kin.steps;
  if (grant.job.kin.step_bytes <= kGrantStepBytesMax) return rows;
  if (!grant.allows_waits) return 0;
  // By their average size. A cache needs one known row beside the new ones.
  const uint32_t fitting = rows * kGrantStepBytesMax / grant.job.kin.step_bytes;
  return fitting < 2 ? 0 : std::min(fitting, kLastGrantStepsMax);
}

std::vector<std::string> LastRowsThatFit(std::vector<std::string> rows) {
  auto first = rows.end();
  for (size_t bytes = 0; first != rows.begin(); --first) {
    bytes += (first - 1)->size();
    if (bytes > kGrantStepBytesMax) break;
  }
  rows.erase(rows.begin(), first);
  return rows;
}

// Each query owns it, and fills only its own element of `steps`. The last to end answers.
struct GrantStepReads {
  ~GrantStepReads() {
    const auto took = LogDuration::Micros(absl::ToInt64Microseconds(MonotonicTime::Now() - began));
    result.now = result.now + took;
    for (LogTime& time : result.times) time = time + took;
    std::move(done)(std::move(result), std::move(steps));
  }

  ExecuteResult result;
  GrantSteps steps;
  GrantStepsDone done;
  MonotonicTime began = MonotonicTime::Now();
};

}  // namespace

bool HasStepsToSend(const ExecuteResult& result) {
  return std::ranges::any_of(result.outcome.grants,
                             [](const Grant& grant) { return GrantRowsToRead(grant) != 0; });
}

void ReadGrantSteps(Engine* engine, ExecuteResult&& result, GrantStepsDone done) {
  const auto reads = std::make_shared<GrantStepReads>();
  reads->steps.resize(result.outcome.grants.size());
  reads->result = std::move(result);
  reads->done = std::move(done);
  size_t bytes = 0;
  for (size_t i = 0; i < reads->steps.size(); ++i) {
    const Grant& grant = reads->result.outcome.grants[i];
    const uint32_t count = GrantRowsToRead(grant);
    if (count == 0) continue;
    bytes += std::min(grant.job.kin.step_bytes, kGrantStepBytesMax);
    if (bytes > kHandOutStepBytesMax) break;
    engine->Ask(StepListQuery{.job = grant.job.id, .first = grant.job.kin.steps - count},
                [reads = std::shared_ptr(reads), i, count](StepListResult read) mutable {
                  if (read.step_rows.size() == count) {
                    reads->steps[i] = LastRowsThatFit(std::move(read.step_rows));
                  }
                  reads.reset();
                });
  }
}

}  // namespace holdfast

#include "server/services/jobs/grant_steps.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "queue/model/outcome.h"

namespace holdfast {
namespace {

bool HasFewSteps(const Grant& grant) {
  return grant.job.kin.steps != 0 && grant.job.kin.step_bytes <= kGrantStepBytesMax;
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
  return std::ranges::any_of(result.outcome.grants, HasFewSteps);
}

void ReadGrantSteps(Engine* engine, ExecuteResult&& result, GrantStepsDone done) {
  const auto reads = std::make_shared<GrantStepReads>();
  reads->steps.resize(result.outcome.grants.size());
  reads->result = std::move(result);
  reads->done = std::move(done);
  size_t bytes = 0;
  for (size_t i = 0; i < reads->steps.size(); ++i) {
    const Grant& grant = reads->result.outcome.grants[i];
    if (!HasFewSteps(grant)) continue;
    bytes += grant.job.kin.step_bytes;
    if (bytes > kHandOutStepBytesMax) break;
    engine->Ask(StepListQuery{.job = grant.job.id},
                [reads = std::shared_ptr(reads), i](StepListResult read) mutable {
                  const size_t count = reads->result.outcome.grants[i].job.kin.steps;
                  if (read.step_rows.size() == count) reads->steps[i] = std::move(read.step_rows);
                  reads.reset();
                });
  }
}

}  // namespace holdfast

#include "server/services/manage/workers/worker_demand.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/numeric/int128.h"
#include "queue/model/group_rules.h"
#include "queue/model/records.h"
#include "server/api/failure.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

// The jobs in flight at the full rate of `buckets` limits (Little's law), rounded up. It ignores
// the tokens that are left, because they change with every hand-out.
uint64_t JobsInFlightAt(const RateLimit& rate, uint64_t buckets, LogDuration job_time) {
  if (rate.none()) return UINT64_MAX;
  const auto period = static_cast<uint64_t>(rate.period.micros());
  const absl::uint128 work =
      absl::uint128(buckets) * rate.jobs * static_cast<uint64_t>(job_time.micros());
  return absl::Uint128Low64(std::min<absl::uint128>((work + period - 1) / period, UINT64_MAX));
}

// The jobs in flight if each group that may run had enough ready jobs to use its whole rate.
uint64_t JobsInFlightAtGroupRates(const QueueRecord& queue, LogDuration job_time) {
  const QueueOptions& options = queue.options;
  if (options.group_max_rate.none() || options.group_runs) return 0;
  const uint64_t groups =
      queue.groups->turns + queue.groups->waiting[static_cast<size_t>(GroupWait::kRate)];
  const uint64_t jobs = JobsInFlightAt(options.group_max_rate, groups, job_time);
  if (options.group_max_reserved == 0) return jobs;
  return absl::Uint128Low64(
      std::min<absl::uint128>(jobs, absl::uint128(groups) * options.group_max_reserved));
}

uint64_t WorkerDemandOf(const QueueRecord& queue, LogTime now, LogDuration job_time) {
  if (queue.push != nullptr) return 0;
  const uint64_t running = queue.counts[static_cast<size_t>(JobState::kReserved)];
  if (now < queue.paused_until || now < queue.held_until) return running;
  const QueueOptions& options = queue.options;
  const uint64_t throttled = queue.groups->waiting[static_cast<size_t>(GroupWait::kRate)];
  // The totals do not show the groups' own rates, so workers for those are added in steps.
  const uint64_t for_throttled = options.group_max_rate.none()
                                     ? running + 1
                                     : JobsInFlightAt(options.group_max_rate, throttled, job_time);
  uint64_t demand = running + OfferedJobs(queue) + std::min(throttled, for_throttled);
  // A group offers only its burst, and autoscalers ignore so small a step. The totals do not show
  // which groups have the ready jobs, so the estimate from the rates may at most double the demand.
  const uint64_t ready = queue.counts[static_cast<size_t>(JobState::kReady)];
  demand = std::max(
      demand, std::min({2 * demand, running + ready, JobsInFlightAtGroupRates(queue, job_time)}));
  // One spare slot lets the workers grow if the jobs take longer than `job_time`.
  demand = std::min(demand, std::max(running + 1, JobsInFlightAt(options.max_rate, 1, job_time)));
  if (options.max_reserved != 0) demand = std::min(demand, options.max_reserved);
  return std::max(demand, running);
}

}  // namespace

void AnswerWorkerDemand(Engine* engine, rpc::Call* call,
                        const manage::v1::GetDemandRequest& request,
                        manage::v1::GetDemandResponse* response) {
  LogDuration job_time;
  if (const Violation violation =
          CheckSpan("job_time", request.job_time(), {LogDuration::Millis(1), kDay}, &job_time)) {
    return call->Finish(FailureOf(*violation).ToGrpc());
  }
  if (job_time == LogDuration()) job_time = LogDuration::Seconds(1);
  engine->Ask(
      QueueQuery{.queue = request.queue()}, [call, response, job_time](const QueueResult& result) {
        if (!result.status.ok()) return call->Finish(FailureOf(result.status).ToGrpc());
        const uint64_t demand =
            result.queues.empty() ? 0 : WorkerDemandOf(result.queues[0], result.now, job_time);
        response->set_demand(static_cast<uint32_t>(std::min<uint64_t>(demand, INT32_MAX)));
        call->Finish(grpc::Status::OK);
      });
}

}  // namespace holdfast

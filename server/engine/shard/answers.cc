#include "server/engine/shard/answers.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/time/time.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

// Drops the grants that `keep` rejects, with their payloads.
template <class Keep>
void KeepGrants(ExecuteResult* result, const Keep& keep) {
  std::vector<Grant>& grants = result->outcome.grants;
  size_t kept = 0;
  for (size_t i = 0; i < grants.size(); ++i) {
    if (!keep(grants[i], result->payloads[i])) continue;
    if (kept != i) {
      grants[kept] = std::move(grants[i]);
      result->payloads[kept] = std::move(result->payloads[i]);
    }
    ++kept;
  }
  grants.resize(kept);
  result->payloads.resize(kept);
  if (kept == 0) result->outcome.code = OutcomeCode::kNothingReady;
}

// A repeated request is answered with the grants of the first one. Some of their leases may have
// ended since.
void DropEndedLeases(const Machine& machine, ExecuteResult* result) {
  KeepGrants(result, [&machine](const Grant& grant, const PayloadRef&) {
    const Job* const job = machine.FindHotJob(grant.job.id);
    return job == nullptr || (job->state == JobState::kReserved && job->token == grant.job.token);
  });
}

// The store has no payload for a job that is gone.
void DropGoneJobs(ExecuteResult* result) {
  KeepGrants(result,
             [](const Grant&, const PayloadRef& payload) { return payload.owner != nullptr; });
}

}  // namespace

ExecuteResult NothingReady(LogIndex as_of) {
  ExecuteResult result;
  result.outcome.code = OutcomeCode::kNothingReady;
  result.as_of = as_of;
  return result;
}

void Answers::Deliver(ExecuteResult&& result, ExecuteDone done) {
  if (result.outcome.replayed && !result.outcome.grants.empty()) {
    DropEndedLeases(*machine_, &result);
  }
  const bool complete =
      std::all_of(result.payloads.begin(), result.payloads.end(),
                  [](const PayloadRef& payload) { return payload.owner != nullptr; });
  if (complete) return std::move(done)(std::move(result));
  cold_.push_back({std::move(result), std::move(done)});
}

void Answers::DeliverCold() {
  if (cold_.empty()) return;
  std::vector<ColdAnswer> together;
  uint64_t bytes = 0;
  for (ColdAnswer& answer : std::exchange(cold_, {})) {
    for (const Grant& grant : answer.result.outcome.grants) bytes += grant.job.payload_size_bytes;
    together.push_back(std::move(answer));
    if (bytes < kReserveBytesMax) continue;
    ReadAndDeliver(std::exchange(together, {}));
    bytes = 0;
  }
  if (!together.empty()) ReadAndDeliver(std::move(together));
}

void Answers::ReadAndDeliver(std::vector<ColdAnswer> answers) {
  WantedPayloads wanted;
  for (ColdAnswer& answer : answers) {
    for (size_t i = 0; i < answer.result.payloads.size(); ++i) {
      PayloadRef& payload = answer.result.payloads[i];
      const Outcome& outcome = answer.result.outcome;
      if (payload.owner == nullptr) wanted.Add(outcome.grants[i].job, &payload, outcome.replayed);
    }
  }
  // The places that `wanted` points to stay where they are when the vector moves.
  payloads_->Read(std::move(wanted), [answers = std::move(answers), clock = executor_,
                                      began = executor_->MonotonicMicros()](
                                         const absl::Status& status) mutable {
    const LogDuration took = LogDuration::Micros(clock->MonotonicMicros() - began);
    for (ColdAnswer& answer : answers) {
      answer.result.now = answer.result.now + took;
      if (answer.result.outcome.replayed) DropGoneJobs(&answer.result);
      std::move(answer.done)(status.ok() ? std::move(answer.result) : FailedResult(status));
    }
  });
}

}  // namespace holdfast

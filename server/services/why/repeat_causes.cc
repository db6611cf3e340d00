#include "server/services/why/repeat_causes.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/workflow.h"
#include "server/services/why/wait_words.h"

namespace holdfast {
namespace {

// Workers that stop release their jobs too, but not so often.
constexpr int64_t kReturnsToReport = 10;
constexpr uint32_t kBytesThatGrpcClientsAccept = 4 << 20;

// Releases without a failure. 0 if the job was last given a delay, because it may be snoozing.
int64_t PlainReturnsOf(const Job& job) {
  if (job.delay != LogDuration()) return 0;
  const int64_t ended = int64_t{job.attempts} - (job.state == JobState::kReserved ? 1 : 0);
  return std::min<int64_t>(job.releases, ended - job.failures - job.losses);
}

// See ReleaseCommand::backs_off. After a failure, the delay may be that of a retry.
bool BacksOffAfterReturn(const Job& job) {
  return !IsSuspended(job) && !IsSetAside(job) && job.failures + job.losses == 0 &&
         PlainReturnsOf(job) > int64_t{kFreeReleases};
}

// nullptr unless the subject, a reserved job or the next ready or delayed one keeps coming back.
const Job* FindReturningJob(const WaitFacts& facts) {
  const auto returns = [](const Job& job) {
    if (job.state == JobState::kDelayed) return BacksOffAfterReturn(job);
    return job.state != JobState::kBuried && PlainReturnsOf(job) >= kReturnsToReport;
  };
  if (facts.job.has_value() && returns(facts.job->job)) return &facts.job->job;
  if (!facts.ready.empty() && returns(facts.ready.front())) return &facts.ready.front();
  if (facts.first_delayed.has_value() && returns(*facts.first_delayed))
    return &*facts.first_delayed;
  const auto found = std::ranges::find_if(facts.reserved, returns);
  return found == facts.reserved.end() ? nullptr : &*found;
}

void AddExpiredLeases(const Job& job, std::vector<WaitCause>* causes) {
  if (job.timeouts == 0 || job.failures == 0) return;
  for (WaitCause& cause : *causes) {
    const bool follows_expiry = cause.kind == WaitKind::kBackoff ||
                                cause.kind == WaitKind::kBuried || cause.kind == WaitKind::kRunning;
    if (cause.job != job.id || !follows_expiry) continue;
    absl::StrAppend(&cause.message, ". The lease of job ", job.id.value(), " has expired ",
                    CountOf(job.timeouts, "time"),
                    ", because a worker died or did not renew it in time");
  }
}

// A worker that rejects a job for its size looks like one that has left.
void AddSizeOfLostJob(const Job& job, std::vector<WaitCause>* causes) {
  const bool is_abandoned = job.state == JobState::kReserved && job.holder.is_abandoned();
  if (job.payload_size_bytes <= kBytesThatGrpcClientsAccept || (job.losses == 0 && !is_abandoned))
    return;
  const auto cause = std::ranges::find(*causes, job.id, &WaitCause::job);
  if (cause == causes->end()) return;
  absl::StrAppend(&cause->message, ". Job ", job.id.value(), " has ", job.payload_size_bytes,
                  " bytes, so its worker must lift gRPC's limit of 4 MiB on received messages");
}

}  // namespace

void AddCausesOfRepeats(const WaitFacts& facts, std::vector<WaitCause>* causes) {
  if (!facts.queue.has_value() || facts.queue->push != nullptr) return;
  const auto explain = [causes](const Job& job) {
    AddExpiredLeases(job, causes);
    AddSizeOfLostJob(job, causes);
  };
  if (facts.job.has_value()) explain(facts.job->job);
  if (facts.first_delayed.has_value()) explain(*facts.first_delayed);
  if (facts.first_buried.has_value()) explain(*facts.first_buried);
  for (const Job& job : facts.reserved) AddSizeOfLostJob(job, causes);
  const Job* const job = FindReturningJob(facts);
  if (job == nullptr) return;
  // Another worker would only take its turn with the same job.
  const auto explained = std::ranges::find_if(*causes, [](const WaitCause& cause) {
    return cause.kind == WaitKind::kWorkersBusy || cause.kind == WaitKind::kNoWorker ||
           cause.kind == WaitKind::kRunning || cause.kind == WaitKind::kBackoff ||
           cause.kind == WaitKind::kDelay;
  });
  causes->insert(explained,
                 {.kind = WaitKind::kJobReturns,
                  .message = absl::StrCat(
                      "job ", job->id.value(), " keeps coming back: workers have released it ",
                      PlainReturnsOf(*job), " times without a failure or a delay",
                      job->state == JobState::kDelayed ? ", so it waits for its backoff" : "",
                      ". If it fails, they must release it with RELEASE_MODE_FAIL"),
                  .job = job->id});
}

}  // namespace holdfast

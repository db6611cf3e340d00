#include "tests/sim/failing_jobs.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kStepEvery{150'000};
constexpr int kFailingSteps = 9;
constexpr int kStepsMax = 40;

std::string MessageOf(JobId job, uint32_t attempt) {
  return absl::StrCat("job ", job.value(), " attempt ", attempt);
}

}  // namespace

void FailingJobs::Begin(Slot slot) {
  Engine* const engine = engine_at_(slot);
  if (engine == nullptr) return;
  EnqueueEncoder encoder({}, "failing", 0);
  JobSpec spec;
  spec.lease = LogDuration::Millis(300);
  encoder.Add(spec, PayloadView());
  engine->Enqueue(
      "failing", std::move(encoder),
      [this, slot](const ExecuteResult& result) {
        if (!result.status.ok() || result.outcome.code != OutcomeCode::kOk) return;
        Step({.job = result.outcome.items[0].job, .slot = slot});
      },
      kNoClient);
}

void FailingJobs::Step(Watched watched) {
  if (++watched.steps > kStepsMax) return;
  timeline_->After(kStepEvery, [this, watched] {
    Step(watched);
    Engine* const engine = engine_at_(watched.slot);
    if (engine == nullptr) return;
    if (watched.steps <= kFailingSteps) FailOnce(watched, engine);
    const JobQuery query = {.job = watched.job, .stale = true, .failures_max = kFailureSlots};
    engine->Ask(query, [this](const JobResult& result) {
      if (absl::IsDataLoss(result.status)) {
        checker_->Fail("failure records are kept", std::string(result.status.message()));
      }
      if (!result.jobs.empty()) Judge(result.jobs[0]);
    });
  });
}

void FailingJobs::FailOnce(const Watched& watched, Engine* engine) {
  const auto release = [this, watched](const ExecuteResult& result) {
    Engine* const now = engine_at_(watched.slot);
    if (now == nullptr || !result.status.ok() || result.outcome.grants.empty()) return;
    const Job& job = result.outcome.grants[0].job;
    const std::string message = MessageOf(job.id, job.attempts);
    ReleaseCommand fail;
    fail.leases.push_back({job.id, job.token});
    fail.mode = ReleaseMode::kFail;
    fail.failure.message = message;
    now->Execute(
        {.request = {}, .body = fail}, [](const ExecuteResult&) {}, kNoClient);
  };
  engine->Execute({.request = {}, .body = ReserveJobCommand{watched.job, Holder(), LogDuration()}},
                  release, kNoClient);
}

void FailingJobs::Judge(const JobView& view) {
  const FailureTally& tally = view.job.failure_records;
  std::vector<uint32_t> expected;
  for (uint32_t number = 1; number <= tally.count; ++number) {
    if (number == 1 || number + 4 > tally.count) expected.push_back(number);
  }
  std::vector<uint32_t> numbers;
  size_t bytes = 0;
  bool texts_match = true;
  for (const FailureRecord& record : view.failures) {
    numbers.push_back(record.number);
    bytes += record.message.size();
    // An expiry has no text.
    texts_match &=
        record.message.empty() || record.message == MessageOf(view.job.id, record.attempt);
  }
  if (numbers == expected && texts_match && bytes == tally.bytes()) return;
  checker_->Fail("failure records are kept",
                 absl::StrCat("job ", view.job.id.value(), " has wrong records after ", tally.count,
                              " failures"));
}

}  // namespace holdfast::sim

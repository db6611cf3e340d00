#include "tests/sim/lost_workers.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace holdfast::sim {
namespace {

// Longer than any clock is ever wrong.
constexpr LogDuration kLease = LogDuration::Seconds(300 * 86'400);
constexpr SimTime kLookEvery{50'000};
constexpr int kLooksMax = 100;

}  // namespace

void LostWorkers::Do(CommandBody body, Then then) {
  Engine* const engine = engine_();
  if (engine == nullptr) return;
  engine->Execute(
      {.request = {}, .body = std::move(body)},
      [then = std::move(then)](const ExecuteResult& result) {
        if (result.status.ok() && result.outcome.code == OutcomeCode::kOk) then(result);
      },
      kNoClient);
}

void LostWorkers::Begin(const RetryPolicy& retry, const TryPtr& one, std::function<void()> then) {
  one->queue = absl::StrCat("lost-", ++tries_);
  PutQueueOptionsCommand put{.queue = one->queue, .options = {}, .fields = kFieldRetry};
  put.options.retry = retry;
  Do(put, [this, one, then = std::move(then)](const ExecuteResult&) {
    Engine* const engine = engine_();
    if (engine == nullptr) return;
    EnqueueEncoder encoder({}, one->queue, 0);
    JobSpec spec;
    spec.lease = kLease;
    for (uint32_t i = 0; i < one->jobs; ++i) encoder.Add(spec, PayloadView());
    engine->Enqueue(
        one->queue, std::move(encoder),
        [this, one, then](const ExecuteResult& result) {
          if (result.status.ok() && result.outcome.code == OutcomeCode::kOk) Reserve(one, then);
        },
        kNoClient);
  });
}

void LostWorkers::Reserve(const TryPtr& one, std::function<void()> then) {
  Engine* const engine = engine_();
  if (engine == nullptr) return;
  // Its leases outlive its node, so nothing but its own end returns the jobs.
  const StreamDigest digest(one->ending == Ending::kReported ? ++streams_ : 0);
  one->holder = engine->OpenHolder(
      LeasesAtClose::kExpire, [](const EndedLease&) {}, EndsHeard::kUnsettled, digest);
  ReserveRequest request;
  request.queues = {one->queue};
  request.max = one->jobs;
  request.holder = one->holder;
  engine->Reserve(std::move(request), [one, then = std::move(then)](const ExecuteResult& result) {
    if (!result.status.ok() || result.outcome.grants.size() != one->jobs) return;
    for (const Grant& grant : result.outcome.grants) {
      one->leases.push_back({grant.job.id, grant.job.token});
    }
    then();
  });
}

void LostWorkers::Lose(uint32_t jobs) {
  auto one = std::make_shared<Try>();
  one->jobs = jobs;
  RetryPolicy retry;
  retry.max_attempts = 1;
  Begin(retry, one, [this, one] {
    Do(CloseHolderCommand{one->holder, HolderEnd::kLost}, [this, one](const ExecuteResult&) {
      LookLater(one);
      FailTogether();
      LetExpire(one->jobs, tries_ % 3 == 0 ? Ending::kTimedOut : Ending::kLeft);
      LetExpire(one->jobs, Ending::kAbandoned);
      LoseHandOuts(static_cast<uint32_t>(tries_ % 3));
    });
  });
}

void LostWorkers::LetExpire(uint32_t jobs, Ending ending) {
  auto one = std::make_shared<Try>();
  one->jobs = jobs;
  one->ending = ending;
  RetryPolicy retry;
  retry.max_attempts = 1;
  Begin(retry, one, [this, one] {
    const auto shorten = [this, one](const ExecuteResult&) {
      TouchCommand touch;
      touch.leases.assign(one->leases.begin(), one->leases.end());
      touch.lease = LogDuration::Millis(1);
      Do(std::move(touch), [this, one](const ExecuteResult&) { LookLater(one); });
    };
    if (one->ending == Ending::kTimedOut) return shorten({});
    if (one->ending == Ending::kAbandoned) return Abandon(one);
    Do(CloseHolderCommand{one->holder, HolderEnd::kLeft}, shorten);
  });
}

void LostWorkers::Abandon(const TryPtr& one) {
  const LeaseRefs leases(one->leases.begin(), one->leases.end());
  Do(AbandonCommand{leases, LogDuration::Millis(1)},
     [this, one](const ExecuteResult&) { LookLater(one); });
}

void LostWorkers::LookLater(const TryPtr& one) {
  if (++one->looks > kLooksMax) return;
  timeline_->After(kLookEvery, [this, one] {
    Engine* const engine = engine_();
    if (engine == nullptr) return LookLater(one);
    engine->Ask(JobQuery{one->leases[0].job}, [this, one](const JobResult& result) {
      const bool known = result.status.ok() && !result.jobs.empty();
      if (!known || result.jobs[0].job.state == JobState::kReserved) return LookLater(one);
      Judge(result.jobs[0].job, one);
    });
  });
}

void LostWorkers::Judge(const Job& job, const TryPtr& one) {
  const bool is_abandoned = one->ending == Ending::kAbandoned;
  if (job.losses != (one->ending == Ending::kLost || is_abandoned ? 1 : 0)) {
    checker_->Fail("losses count", absl::StrCat("job ", job.id.value(), " has ", job.losses,
                                                " losses after its worker vanished once"));
  }
  const bool buried = job.state == JobState::kBuried;
  if (buried == ((one->jobs == 1 && !is_abandoned) || one->ending == Ending::kTimedOut)) return;
  checker_->Fail(
      "only the guilty are buried",
      absl::StrCat("job ", job.id.value(), buried ? " is" : " is not",
                   one->ending == Ending::kTimedOut ? " buried after a worker timed out with "
                                                    : " buried after a worker vanished with ",
                   one->jobs, " jobs"));
}

void LostWorkers::LoseHandOuts(uint32_t received) {
  auto one = std::make_shared<Try>();
  one->jobs = received + 2;
  one->ending = Ending::kReported;
  RetryPolicy retry;
  retry.max_attempts = 1;
  Begin(retry, one, [this, one, received] { Report(one, received, 2); });
}

void LostWorkers::Report(const TryPtr& one, uint32_t received, int times) {
  timeline_->After(SimTime{kLookEvery.count() * static_cast<int64_t>(tries_ % 20)}, [=, this] {
    const ReportCommand report = {
        one->queue, one->holder, {one->leases.begin(), one->leases.begin() + received}};
    Do(report, [=, this](const ExecuteResult&) {
      if (times > 1) return Report(one, received, times - 1);
      Engine* const engine = engine_();
      if (engine == nullptr) return;
      ReserveRequest late;
      late.queues = {one->queue};
      late.holder = one->holder;
      engine->Reserve(std::move(late), [=, this](const ExecuteResult& result) {
        if (!result.outcome.grants.empty()) {
          checker_->Fail("a reported stream gets no job", "a late reserve leased one");
        }
        JudgeReport(one, received);
      });
    });
  });
}

void LostWorkers::JudgeReport(const TryPtr& one, uint32_t received) {
  Engine* const engine = engine_();
  if (engine == nullptr) return;
  // The touch shows whose lease is valid, and the late rule brings the other jobs up to date.
  const TouchCommand touch = {
      .leases = {one->leases.begin(), one->leases.end()}, .lease = {}, .rule = LeaseRule::kLatest};
  const auto judge = [=, this](const ExecuteResult& result) {
    for (size_t i = 0; i < result.outcome.items.size(); ++i) {
      const ItemOutcome& item = result.outcome.items[i];
      if ((item.code == OutcomeCode::kOk) == (i < received)) continue;
      checker_->Fail(
          "a report keeps exactly the received leases",
          absl::StrCat("job ", item.job.value(), i < received ? " lost" : " kept", " its lease"));
    }
    Engine* const reader = engine_();
    if (reader == nullptr || result.outcome.items.empty()) return;
    reader->Ask(JobQuery{one->leases.back().job}, [this](const JobResult& found) {
      const Job job = found.jobs.empty() ? Job() : found.jobs[0].job;
      if (job.state == JobState::kReady && job.attempts + job.failures + job.losses == 0) return;
      checker_->Fail("a job that never arrived leaves no trace",
                     absl::StrCat("job ", job.id.value(), " has ", job.attempts, " attempts"));
    });
  };
  engine->Execute({.request = {}, .body = touch}, judge, kNoClient);
}

void LostWorkers::FailTogether() {
  auto one = std::make_shared<Try>();
  one->jobs = 4;
  RetryPolicy retry;
  retry.backoff_min = LogDuration::Seconds(1000);
  Begin(retry, one, [this, one] {
    ReleaseCommand fail;
    fail.leases.assign(one->leases.begin(), one->leases.end());
    fail.mode = ReleaseMode::kFail;
    Do(std::move(fail), [this](const ExecuteResult& result) {
      for (const ItemOutcome& item : result.outcome.items) {
        if (item.due != result.outcome.items[0].due) return;
      }
      checker_->Fail("retries are spread", "4 jobs that failed together come back together");
    });
  });
}

}  // namespace holdfast::sim

#include "tests/sim/engine/rate_workload.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"

namespace holdfast::sim {
namespace {

constexpr char kLimitedQueue[] = "limited";
constexpr size_t kLimitedJobs = 16;
constexpr LogDuration kHold = LogDuration::Millis(250);
// Makes a release answer with its log time.
constexpr LogDuration kReleaseDelay = LogDuration::Millis(1);
constexpr int64_t kAllowanceMicros = 50'000;
constexpr SimTime kWorkerWait{300'000};
constexpr SimTime kWorkerRest{150'000};
constexpr SimTime kWakeWithin{2'000'000};

}  // namespace

RateWorkload::RateWorkload(PatientClient* client) : client_(client) {
  rate_.jobs = static_cast<uint32_t>(client_->random().Between(1, 10));
  rate_.burst = static_cast<uint32_t>(client_->random().Between(1, 5));
  rate_.period = LogDuration::Seconds(1);
  Prepare(kLimitedQueue, rate_, kLimitedJobs, [this](const Outcome&) {
    Work();
    Work();
  });
  Prepare("one-token", {.jobs = 1, .period = kRatePeriodMax}, 1,
          [this](const Outcome& enqueued) { ProbeCredit(enqueued.items.at(0).job); });
}

void RateWorkload::PutRate(std::string_view queue, const RateLimit& rate,
                           PatientClient::OnOutcome done) {
  QueueOptions options;
  options.max_rate = rate;
  client_->Execute(PutQueueOptionsCommand{queue, options, kFieldMaxRate}, std::move(done));
}

void RateWorkload::Prepare(const std::string& queue, const RateLimit& rate, size_t jobs,
                           PatientClient::OnOutcome done) {
  PutRate(queues_.emplace_back(queue), rate, [this, queue, jobs, done](const Outcome&) {
    client_->Enqueue(queue, std::vector<JobSpec>(jobs), done);
  });
}

void RateWorkload::Work() {
  if (finishing_) return;
  if (client_->random().Chance(1, 8)) PutRate(kLimitedQueue, rate_, [](const Outcome&) {});
  const auto max = static_cast<uint32_t>(client_->random().Between(1, 4));
  client_->TryReserve(kLimitedQueue, max, kWorkerWait, [this](const ExecuteResult& result) {
    if (result.status.ok() && !result.outcome.grants.empty()) Settle(result.outcome.grants);
    client_->Think(kWorkerRest, [this] { Work(); });
  });
}

void RateWorkload::Settle(const std::vector<Grant>& grants) {
  ReleaseCommand release;
  for (const Grant& grant : grants) release.leases.push_back({grant.job.id, grant.job.token});
  if (client_->random().Chance(1, 6)) {
    return client_->Think(kWorkerWait, [this, leases = release.leases] {
      const auto give_back = [this, leases](const Outcome&) {
        client_->Execute(ReturnUndeliveredCommand{leases}, [](const Outcome&) {});
      };
      if (client_->random().Chance(1, 2)) return give_back({});
      // A repeated reserve renews the leases first.
      client_->Execute(TouchCommand{leases, {}}, give_back);
    });
  }
  for (const Grant& grant : grants) {
    hand_outs_.push_back(grant.job.due + (LogDuration() - PatientClient::kLongLease));
    ++client_->stats().limited_hand_outs;
  }
  if (client_->random().Chance(7, 8)) return client_->Execute(release, [](const Outcome&) {});
  release.hold = kHold;
  release.delay = kReleaseDelay;
  client_->Execute(release, [this](const Outcome& outcome) {
    if (outcome.code == OutcomeCode::kOk)
      holds_.push_back(outcome.items[0].due + (LogDuration() - kReleaseDelay));
  });
}

void RateWorkload::ProbeCredit(JobId job) {
  const ReserveJobCommand reserve = {job, Holder(), PatientClient::kLongLease};
  client_->Execute(reserve, [this, reserve](const Outcome& first) {
    if (!client_->Expect(!first.grants.empty(), "tokens are not lost", "a new bucket is empty"))
      return;
    const LeaseRefs lease = {{reserve.job, first.grants[0].job.token}};
    client_->Execute(ReturnUndeliveredCommand{lease}, [this, reserve](const Outcome&) {
      client_->Execute(reserve, [this](const Outcome& second) {
        client_->Expect(!second.grants.empty(), "tokens are not lost",
                        "an undelivered job kept its token");
      });
    });
  });
}

void RateWorkload::ProbeWake() {
  const std::string queue = absl::StrCat("waking-", queues_.size());
  Prepare(queue, {.jobs = 10, .period = LogDuration::Seconds(1)}, 2,
          [this, queue](const Outcome&) { AwaitToken(queue, 2); });
}

void RateWorkload::AwaitToken(const std::string& queue, int jobs_left) {
  woke_ = jobs_left == 0;
  if (woke_) return;
  client_->TryReserve(queue, 1, kWakeWithin, [this, queue, jobs_left](const ExecuteResult& result) {
    // The reserve may have taken a job, so the probe starts over.
    if (!result.status.ok()) return ProbeWake();
    if (client_->Expect(!result.outcome.grants.empty(), "a token wakes a worker",
                        "a reserve timed out although a job and a token were there")) {
      AwaitToken(queue, jobs_left - 1);
    }
  });
}

void RateWorkload::Finish() {
  finishing_ = true;
  Judge();
  ProbeWake();
}

void RateWorkload::Judge() {
  std::sort(hand_outs_.begin(), hand_outs_.end());
  for (auto first = hand_outs_.begin(); first != hand_outs_.end(); ++first) {
    for (const LogTime hold : holds_) {
      client_->Expect(*first <= hold || *first >= hold + kHold, "a hold stops hand-outs",
                      "one came early");
    }
    for (auto last = first; last != hand_outs_.end(); ++last) {
      const int64_t span = (*last - *first).micros();
      const int64_t allowed =
          rate_.burst + rate_.jobs * (span + kAllowanceMicros) / rate_.period.micros();
      if (last - first < allowed) continue;
      client_->Expect(false, "the rate is a limit",
                      absl::StrCat(last - first + 1, " hand-outs in ", span, " us at ", rate_.jobs,
                                   "/s with a burst of ", rate_.burst));
      return;
    }
  }
}

}  // namespace holdfast::sim

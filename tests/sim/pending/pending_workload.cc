#include "tests/sim/pending/pending_workload.h"

#include <cstddef>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "queue/model/option_table.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

// Each letter is a name.
constexpr std::string_view kPendingGroups = "xy";
constexpr std::string_view kPendingUniqueKeys = "abc";
constexpr std::string_view kPendingWindowKeys = "klmnopqrst";
constexpr LogDuration kBeyondPendingRun = LogDuration::Seconds(3600);
constexpr int kPendingApplications = 3;

}  // namespace

void PendingWorkload::Start() {
  QueueOptions options;
  options.retry = AsOwnPolicy(RetryPolicy());
  options.dedup_window = kBeyondPendingRun;
  options.group_max_reserved = 1;
  options.group_failure = GroupFailure::kWait;
  if (client_->random().Chance(1, 3)) options.max_jobs = 12;
  if (client_->random().Chance(1, 2)) options.keep_finished = kBeyondPendingRun;
  client_->Require(PutQueueOptionsCommand{queue_, options}, [this] {
    std::vector<JobSpec> jobs(kPendingGroups.size());
    for (size_t i = 0; i < jobs.size(); ++i) {
      jobs[i].group = kPendingGroups.substr(i, 1);
      jobs[i].dedup_key = kPendingUniqueKeys.substr(i, 1);
      jobs[i].dedup_scope = DedupScope::kDone;
    }
    Begin(jobs, kBeyondPendingRun, [this](const LeaseRefs& added) {
      oldest_ = added;
      StartLoops();
    });
  });
}

void PendingWorkload::StartLoops() {
  has_started_ = true;
  for (int i = 0; i < kPendingApplications; ++i) {
    client_->Repeat(SimTime(200'000), [this](const Done& done) {
      Begin(DrawJobs(), LogDuration::Seconds(1), [this, done](const LeaseRefs& jobs) {
        if (!jobs.empty()) newest_ = jobs.back();
        Continue(jobs, client_->random().Chance(1, 3) ? client_->random().Between(1, 8) : 0, done);
      });
    });
  }
  client_->Repeat(SimTime(400'000), [this](const Done& done) {
    Interfere();
    client_->patient().Enqueue(queue_, DrawJobs(), [done](const Outcome&) { done(); });
  });
  const auto handle = [this](const LeaseRefs& leases) {
    client_->random().Chance(1, 8) ? client_->Fail(leases) : client_->Submit(DeleteCommand{leases});
  };
  client_->RepeatToEnd(SimTime(100'000), [this, handle](const Done& done) {
    client_->Receive(queue_, handle, done);
  });
}

std::vector<JobSpec> PendingWorkload::DrawJobs() {
  Prng& random = client_->random();
  const auto pick = [&random](std::string_view names) {
    return names.substr(random.Below(names.size()), 1);
  };
  std::vector<JobSpec> jobs(random.Between(1, 3));
  for (JobSpec& job : jobs) {
    if (random.Chance(1, 2)) job.group = pick(kPendingGroups);
    if (random.Chance(1, 5)) job.delay = client_->PickMillis({50, 400, 1'500});
    if (random.Chance(1, 2)) continue;
    const bool is_unique = random.Chance(2, 3);
    job.dedup_key = pick(is_unique ? kPendingUniqueKeys : kPendingWindowKeys);
    job.dedup_scope = is_unique ? DedupScope::kDone : DedupScope::kWindow;
    if (random.Chance(1, 2)) job.on_repeat = OnRepeat::kReplace;
  }
  return jobs;
}

void PendingWorkload::Begin(const std::vector<JobSpec>& jobs, LogDuration timeout,
                            const std::function<void(const LeaseRefs&)>& next) {
  const LeaseToken token(client_->random().Between(1, kJobIdEnd / 2));
  EnqueueEncoder command(client_->patient().NewRequest(), queue_, 0);
  command.MakePending({.token = token, .timeout = timeout});
  for (const JobSpec& job : jobs) {
    PayloadView payload;
    payload.dedup_key = job.dedup_key;
    payload.group = job.group;
    command.Add(job, payload);
  }
  client_->patient().Enqueue(queue_, command, [this, token, next](const Outcome& outcome) {
    LeaseRefs added;
    for (const ItemOutcome& item : outcome.items) {
      if (item.code == OutcomeCode::kOk) added.push_back({item.job, token});
    }
    client_->patient().stats().acknowledged += added.size();
    client_->patient().Expect(added.empty() || outcome.number.pending_token() == token,
                              "a response has the token", outcome.number.Text());
    next(added);
  });
}

void PendingWorkload::Continue(LeaseRefs jobs, uint64_t renewals, const Done& done) {
  Prng& random = client_->random();
  if (jobs.size() > 1 && random.Chance(1, 5)) {  // a savepoint rolls back
    Settle({jobs.back()}, PendingAction::kCancel, [] {});
    jobs.pop_back();
  }
  if (jobs.empty() || random.Chance(1, 8)) return done();  // the application dies
  const PendingAction end = random.Chance(1, 4) ? PendingAction::kCancel : PendingAction::kRelease;
  client_->patient().Think(SimTime(300'000), [this, jobs, renewals, end, done] {
    if (renewals == 0) return Settle(jobs, end, done);
    // Nobody waits for a renewal, so it may arrive after the end.
    Settle(jobs, PendingAction::kRenew, [] {});
    Continue(jobs, renewals - 1, done);
  });
}

void PendingWorkload::Settle(const LeaseRefs& jobs, PendingAction action, const Done& done) {
  client_->patient().Execute(SettlePendingCommand{jobs, action},
                             [done](const Outcome&) { done(); });
}

void PendingWorkload::Interfere() {
  if (newest_.job == JobId()) return;
  const uint64_t dice = client_->random().Below(6);
  if (dice == 0) client_->Submit(KickCommand{queue_, kKickMax, KickFrom::kDelayed});
  if (dice == 1) client_->Submit(KickJobsCommand{{newest_.job}});
  if (dice == 2) client_->Submit(DeleteJobCommand{{newest_.job}});
  if (dice < 3) return;
  const LeaseRef wrong = {newest_.job, LeaseToken(newest_.token.value() + 1)};
  Settle({wrong}, static_cast<PendingAction>(dice - 3), [] {});
}

std::string PendingWorkload::Drain(const QueuedJobs& jobs) {
  if (!has_started_) return queue_ + " is not set up";
  const QueuedJobs::Rows& rows = jobs.RowsOf(queue_);
  if (rows.empty()) return "";
  if (rows.size() == oldest_.size()) {
    Settle(std::exchange(oldest_, {}), PendingAction::kRelease, [] {});
  }
  return absl::StrCat("job ", rows.rbegin()->first.value(), " of ", queue_, " has not run");
}

}  // namespace holdfast::sim

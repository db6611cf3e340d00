#include "tests/sim/messages/retention_workload.h"

#include <cstdint>
#include <vector>

#include "queue/model/option_table.h"
#include "queue/model/queue_options.h"

namespace holdfast::sim {
namespace {

constexpr int64_t kHourMillis = 3'600'000;

}  // namespace

ConfigureQueueCommand RetentionWorkload::NewRetention(LogDuration ttl) const {
  ConfigureQueueCommand change;
  change.queue = queue_;
  change.options.ttl = ttl;
  change.options.on_expiry = ExpiryAction::kDelete;
  change.options.retry = AsOwnPolicy(RetryPolicy());
  change.fields = kFieldTtl | kFieldOnExpiry | kFieldRetry;
  change.retimes_ttl = true;
  return change;
}

void RetentionWorkload::Start() {
  client_->Require(NewRetention(client_->PickMillis({700, kHourMillis})), [this] { StartLoops(); });
}

void RetentionWorkload::StartLoops() {
  const bool has_bursts = client_->random().Chance(1, 3);
  client_->Repeat(SimTime(200'000), [this, has_bursts](const Done& done) {
    Prng& random = client_->random();
    Send(has_bursts && random.Chance(1, 8) ? 150 : random.Between(1, 8), done);
  });
  client_->Repeat(SimTime(400'000), [this](const Done& done) { Change(done); });
  client_->Repeat(SimTime(150'000), [this](const Done& done) {
    client_->Receive(
        queue_, [this](const LeaseRefs& leases) { Handle(leases); }, done);
  });
}

void RetentionWorkload::Send(size_t count, const Done& done) {
  Prng& random = client_->random();
  std::vector<JobSpec> jobs(count);
  for (JobSpec& job : jobs) {
    if (random.Chance(1, 10)) job.ttl = client_->PickMillis({300, 700, kHourMillis});
    if (random.Chance(1, 6)) job.delay = client_->PickMillis({100, 500, kHourMillis});
    if (random.Chance(1, 4)) job.group = "tenant";
  }
  client_->Send(queue_, jobs, QueueRevision(), [done](const Outcome&) { done(); });
}

void RetentionWorkload::Handle(const LeaseRefs& leases) {
  const uint64_t dice = client_->random().Below(4);
  if (dice == 0) client_->Submit(DeleteCommand{leases});
  if (dice == 1) client_->Fail(leases);
  if (dice == 2) client_->AfterTimeout([this, leases] { client_->Submit(DeleteCommand{leases}); });
}

void RetentionWorkload::Change(const Done& done) {
  Prng& random = client_->random();
  std::vector<ConfigureQueueCommand> changes(random.Between(1, 2));
  for (ConfigureQueueCommand& change : changes) {
    change = NewRetention(client_->PickMillis({200, 400, 700, 2'000, kHourMillis}));
    change.retimes_ttl = random.Chance(3, 4);
  }
  client_->Configure(changes, JobSpec(), done);
}

void RetentionWorkload::Finish() {
  client_->Require(NewRetention(LogDuration::Millis(100)), [] {});
}

}  // namespace holdfast::sim

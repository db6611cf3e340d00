#include "tests/sim/messages/fifo_workload.h"

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "queue/model/labels.h"
#include "queue/model/option_table.h"
#include "queue/model/queue_options.h"
#include "queue/model/records.h"
#include "server/engine/engine.h"

namespace holdfast::sim {
namespace {

constexpr std::array<std::string_view, 3> kFifoGroups = {"a", "b", "c"};
constexpr char kDelayLabel[] = "delay";

PutQueueOptionsCommand FifoOptions(std::string_view queue) {
  PutQueueOptionsCommand put;
  put.queue = queue;
  put.options.group_runs = true;
  put.options.group_failure = GroupFailure::kWait;
  put.options.retry = AsOwnPolicy(RetryPolicy());
  return put;
}

}  // namespace

void FifoWorkload::Start() {
  PutQueueOptionsCommand dead = FifoOptions(dead_letter_queue_);
  if (client_->random().Chance(1, 4)) dead.options.max_jobs = 3;
  PutQueueOptionsCommand source = FifoOptions(queue_);
  source.options.retry.max_attempts = static_cast<uint32_t>(client_->random().Between(1, 2));
  source.options.dead_letter_queue = dead_letter_queue_;
  source.options.dead_letter_must_exist = true;
  source.options.dead_letter_chain = true;
  client_->Require(dead, [this, source] {
    client_->Require(source, [this] { ReadSettings([this] { StartLoops(); }); });
  });
}

void FifoWorkload::StartLoops() {
  client_->Repeat(SimTime(120'000), [this](const Done& done) { Send(done); });
  client_->Repeat(SimTime(400'000), [this](const Done& done) { ChangeDelay(done); });
  client_->RepeatToEnd(SimTime(200'000), [this](const Done& done) { Redrive(done); });
  for (int i = 0; i < 2; ++i) {
    client_->RepeatToEnd(SimTime(60'000), [this](const Done& done) {
      client_->Receive(
          queue_, [this](const LeaseRefs& run) { Handle(run); }, done);
    });
  }
}

void FifoWorkload::Send(const Done& done) {
  JobSpec spec;
  spec.group = kFifoGroups[client_->random().Below(kFifoGroups.size())];
  spec.delay = known_delay_;
  const std::vector<JobSpec> jobs(client_->random().Between(1, 4), spec);
  client_->Send(queue_, jobs, known_revision_, [this, done](const Outcome& outcome) {
    if (outcome.code != OutcomeCode::kQueueChanged) return done();
    ReadSettings([this, done] { Send(done); });
  });
}

void FifoWorkload::ReadSettings(const Done& done) {
  client_->patient().Ask(QueueQuery{queue_}, [this, done](const QueueResult& result) {
    const QueueRecord& queue = result.queues.at(0);
    int64_t micros = 0;
    CHECK(absl::SimpleAtoi(std::string(queue.options.labels.Find(kDelayLabel).value_or("0")),
                           &micros));
    known_delay_ = LogDuration::Micros(micros);
    known_revision_ = RevisionOf(queue);
    done();
  });
}

void FifoWorkload::Handle(const LeaseRefs& run) {
  Prng& random = client_->random();
  const uint64_t dice = client_->is_stopping() ? 0 : random.Below(10);
  const auto* const cut = run.begin() + random.Below(run.size());
  if (dice < 3) {
    client_->Submit(DeleteCommand{run});
  } else if (dice < 4) {
    client_->Submit(DeleteCommand{LeaseRefs(run.begin(), cut + 1)});
  } else if (dice < 6) {
    client_->Submit(TouchCommand{{*cut}, client_->PickMillis({200, 400})});
  } else if (dice < 8) {
    client_->Fail(LeaseRefs(cut, run.end()));
  } else if (dice < 9) {
    client_->AfterTimeout([this, run] { client_->Submit(DeleteCommand{run}); });
  }
}

ConfigureQueueCommand FifoWorkload::NewDelay(LogDuration delay) {
  ConfigureQueueCommand change;
  change.queue = queue_;
  change.options.labels =
      QueueLabels(QueueLabels::Map{{kDelayLabel, absl::StrCat(delay.micros())}});
  change.fields = kFieldOf<&QueueOptions::labels>;
  if (delay != delay_) change.delay_change = DelayChange{.before = delay_, .after = delay};
  delay_ = delay;
  return change;
}

void FifoWorkload::ChangeDelay(const Done& done) {
  std::vector<ConfigureQueueCommand> changes(client_->random().Between(1, 2));
  for (ConfigureQueueCommand& change : changes) {
    change = NewDelay(client_->PickMillis({0, 0, 30, 100, 300, 3'600'000}));
  }
  JobSpec next;
  next.group = kFifoGroups[0];
  next.delay = delay_;
  client_->Configure(changes, next, done);
}

void FifoWorkload::Finish() {
  client_->Require(NewDelay(LogDuration()), [] {});
}

// One page of a move task.
void FifoWorkload::Redrive(const Done& done) {
  JobListQuery query;
  query.queue = dead_letter_queue_;
  query.limit = static_cast<uint32_t>(client_->random().Between(1, 8));
  client_->patient().Ask(query, [this, done](const JobListResult& result) {
    if (result.jobs.empty()) return done();
    MoveCommand move = {
        .queue = dead_letter_queue_, .renews = true, .existence = Existence::kRequire};
    for (const JobView& view : result.jobs) move.moves.push_back({view.job.id, queue_});
    client_->patient().Execute(move, [done](const Outcome&) { done(); });
  });
}

}  // namespace holdfast::sim

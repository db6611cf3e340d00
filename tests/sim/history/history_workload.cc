#include "tests/sim/history/history_workload.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/queue_options.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/engine.h"

namespace holdfast::sim {
namespace {

constexpr SimTime kWorkStepWithin{40'000};
constexpr SimTime kLateResultWithin{600'000};
constexpr SimTime kRepeatWithin{80'000};
constexpr uint32_t kLongKeepSeconds = 3600;

}  // namespace

HistoryWorkload::HistoryWorkload(const Parts& parts)
    : parts_(parts), random_(parts.client->random()) {
  for (const std::string& queue : queues_) Configure(queue);
  const auto wait = [this] {
    const auto stage =
        random_.Chance(5, 6) ? HistoryJudge::Stage::kQueued : HistoryJudge::Stage::kRecord;
    if (const HistoryJudge::Life* job = PickJob(stage)) parts_.waiters->Begin(job->now.row.id);
  };
  const auto add_with_key = [this] {
    const std::string& queue = AnyQueue();
    const std::string_view key = Keep(absl::StrCat("key-", random_.Below(6)));
    AddWithKey(queue, key, random_.Below(4));
  };
  operations_ = {
      {random_.Between(2, 5), [this] { Add(); }},     {random_.Between(1, 3), add_with_key},
      {random_.Between(4, 10), [this] { Work(); }},   {random_.Between(1, 4), wait},
      {random_.Between(1, 4), [this] { Poke(); }},    {random_.Between(1, 4), [this] { Read(); }},
      {random_.Between(0, 2), [this] { Disrupt(); }}, {1, [this] { Edit(); }}};
}

void HistoryWorkload::Operate() {
  uint64_t sum = 0;
  for (const Operation& operation : operations_) sum += operation.weight;
  uint64_t choice = random_.Below(sum);
  for (const Operation& operation : operations_) {
    if (choice < operation.weight) return operation.run();
    choice -= operation.weight;
  }
}

// --- Queues.

void HistoryWorkload::Configure(const std::string& queue) {
  QueueOptions options;
  options.keep_finished = LogDuration::Seconds(AnyKeepSeconds());
  if (random_.Chance(1, 3)) options.keep_finished_max_jobs = random_.Between(1, 8);
  if (random_.Chance(1, 4)) options.keep_finished_max_bytes = random_.Between(20, 600);
  if (random_.Chance(2, 3)) options.on_expiry = ExpiryAction::kDelete;
  if (queue == queues_[0] && random_.Chance(2, 3)) options.dead_letter_queue = queues_[1];
  options.retry.max_attempts = static_cast<uint32_t>(random_.Between(1, 3));
  options.group_max_reserved = random_.Below(3);
  Send(PutQueueOptionsCommand{.queue = queue, .options = options});
}

void HistoryWorkload::Disrupt() {
  const std::string& queue = AnyQueue();
  const uint64_t choice = random_.Below(10);
  if (choice < 3) return Configure(queue);
  if (choice < 5) return Send(CancelBatchCommand{queue, Keep(absl::StrCat("batch-", batches_))});
  if (choice < 6) return Send(KickCommand{queue, 3, KickFrom::kBuried});
  if (choice < 9) {
    const auto states = static_cast<uint8_t>(random_.Between(1, 0xf | kPurgeFinished));
    return Send(PurgeQueueCommand{queue, states});
  }
  Send(DeleteQueueCommand{queue});
  Later(kLateResultWithin, [this, &queue] { Configure(queue); });
}

// --- Producers.

uint32_t HistoryWorkload::AnyKeepSeconds() {
  if (random_.Chance(2, 5)) return 0;
  return random_.Chance(1, 3) ? kLongKeepSeconds : static_cast<uint32_t>(random_.Between(1, 2));
}

LogDuration HistoryWorkload::MillisBetween(uint64_t least, uint64_t most) {
  return LogDuration::Millis(static_cast<int64_t>(random_.Between(least, most)));
}

JobSpec HistoryWorkload::MakeSpec() {
  JobSpec spec;
  spec.priority = static_cast<uint32_t>(random_.Below(3));
  spec.lease = MillisBetween(80, 400);
  if (random_.Chance(1, 2)) spec.keep_seconds = AnyKeepSeconds();
  if (random_.Chance(1, 4)) spec.group = random_.Chance(1, 2) ? "ann" : "bob";
  if (random_.Chance(1, 8)) spec.delay = MillisBetween(10, 200);
  return spec;
}

void HistoryWorkload::Add() {
  const bool in_batch = random_.Chance(1, 4);
  std::vector<JobSpec> jobs(random_.Between(1, 3));
  for (JobSpec& spec : jobs) {
    spec = MakeSpec();
    if (!in_batch && random_.Chance(1, 5)) spec.ttl = MillisBetween(10, 400);
  }
  Enqueue(AnyQueue(), jobs, in_batch ? Keep(absl::StrCat("batch-", ++batches_)) : "");
}

void HistoryWorkload::AddWithKey(const std::string& queue, std::string_view key, uint64_t repeats) {
  std::vector<JobSpec> jobs(random_.Chance(1, 6) ? 2 : 1);
  for (JobSpec& spec : jobs) {
    spec = MakeSpec();
    spec.dedup_key = key;
    spec.dedup_scope = static_cast<DedupScope>(random_.Below(3));
    spec.dedup_window = MillisBetween(100, 900);
    spec.delay = MillisBetween(0, 300);
    if (random_.Chance(3, 5)) spec.on_repeat = OnRepeat::kReplace;
    if (random_.Chance(2, 3)) spec.max_delay = MillisBetween(50, 400);
  }
  Enqueue(queue, jobs, "");
  if (repeats == 0) return;
  Later(kRepeatWithin, [this, &queue, key, repeats] { AddWithKey(queue, key, repeats - 1); });
}

void HistoryWorkload::Enqueue(const std::string& queue, const std::vector<JobSpec>& jobs,
                              std::string_view batch) {
  EnqueueEncoder command(parts_.client->NewRequest(), queue, 0);
  for (const JobSpec& spec : jobs) {
    command.Add(spec, {.attributes = {},
                       .dedup_key = spec.dedup_key,
                       .body = Keep(absl::StrCat("body-", texts_.size())),
                       .group = spec.group});
  }
  if (!batch.empty()) command.SetBatch({.name = batch, .close = random_.Chance(1, 2)});
  ++busy_;
  parts_.client->Enqueue(queue, command, [this](const Outcome& outcome) {
    --busy_;
    for (const ItemOutcome& item : outcome.items) {
      if (item.code == OutcomeCode::kOk && random_.Chance(1, 2)) parts_.waiters->Begin(item.job);
    }
  });
}

// --- Workers.

void HistoryWorkload::Work() {
  const std::string& queue = AnyQueue();
  ++busy_;
  parts_.client->TryReserve(
      queue, static_cast<uint32_t>(random_.Between(1, 3)), SimTime(0),
      [this](const ExecuteResult& result) {
        --busy_;
        for (const Grant& grant : result.outcome.grants) Handle(grant);
      },
      LogDuration());
}

void HistoryWorkload::Handle(const Grant& grant) {
  Later(random_.Chance(1, 6) ? kLateResultWithin : kWorkStepWithin, [this, grant] {
    const LeaseRef lease = {grant.job.id, grant.job.token};
    if (random_.Chance(3, 5)) return Settle(lease);
    TouchCommand touch = {.leases = {lease}, .lease = LogDuration()};
    if (random_.Chance(5, 6)) {
      touch.progress =
          ProgressView{.millionths = static_cast<uint32_t>(random_.Below(kNoFraction + 1)),
                       .text = Keep(absl::StrCat("progress ", texts_.size(), " of ",
                                                 lease.job.value(), "/", lease.token.value()))};
    }
    Send(touch);
    Handle(grant);
  });
}

void HistoryWorkload::Settle(const LeaseRef& lease) {
  const uint64_t choice = random_.Below(16);
  if (choice == 0) return;  // the worker dies
  if (choice == 1) return Send(BuryCommand{{lease}, std::nullopt});
  if (choice < 6) {
    ReleaseCommand release;
    release.leases = {lease};
    release.mode = choice < 4 ? ReleaseMode::kFail : ReleaseMode::kReturn;
    return Send(release);
  }
  ResultView result;
  std::string_view worker;
  if (random_.Chance(5, 6)) {
    result = {static_cast<ResultKind>(random_.Between(1, 4)),
              Keep(absl::StrCat("result ", texts_.size(), " of ", lease.job.value(), "/",
                                lease.token.value()))};
    worker = Keep(absl::StrCat("worker-", texts_.size()));
  }
  if (choice < 9) {
    Send(CompleteCommand{.held = lease, .result = result, .worker = worker});
  } else {
    Send(DeleteCommand{
        .leases = {lease}, .results = {result}, .worker = worker, .accepts_lapsed = choice < 13});
  }
  // Another result for the same lease.
  if (random_.Chance(1, 8)) Later(kLateResultWithin, [this, lease] { Settle(lease); });
}

// --- Operators.

const HistoryJudge::Life* HistoryWorkload::PickJob(HistoryJudge::Stage stage) {
  const HistoryJudge::Life* picked = nullptr;
  const HistoryJudge::Life* any = nullptr;
  uint64_t at_stage = 0;
  uint64_t seen = 0;
  for (const auto& [id, life] : parts_.judge->lives()) {
    if (life.now.stage == stage && random_.Below(++at_stage) == 0) picked = &life;
    if (random_.Below(++seen) == 0) any = &life;
  }
  return picked != nullptr && random_.Chance(7, 8) ? picked : any;
}

void HistoryWorkload::Poke() {
  const HistoryJudge::Life* const life =
      PickJob(random_.Chance(1, 2) ? HistoryJudge::Stage::kQueued : HistoryJudge::Stage::kRecord);
  if (life == nullptr) return;
  const Job& job = life->now.row;
  const uint64_t choice = random_.Below(8);
  if (choice < 3) return Send(DeleteJobCommand{{job.id}, ReservedJobs::kCancel, AnyKeepSeconds()});
  if (choice < 5) return Send(KickJobsCommand{{job.id}});
  if (choice < 6) return Send(ReserveJobCommand{job.id, Holder(), LogDuration()});
  if (job.state == JobState::kReserved) return Settle({job.id, job.token});
  Send(MoveCommand{.queue = life->queue,
                   .state = job.state,
                   .moves = {{job.id, queues_[life->queue == queues_[0] ? 1 : 0]}}});
}

// Two operators may edit the same job, and a worker or a kick may come first.
void HistoryWorkload::Edit() {
  const HistoryJudge::Life* life = nullptr;
  for (int tries = 0; tries < 8 && (life == nullptr || !IsEditable(life->now.row)); ++tries) {
    life = PickJob(HistoryJudge::Stage::kQueued);
  }
  if (life == nullptr) return;
  for (uint64_t operators = random_.Between(1, 2); operators > 0; --operators) {
    JobSpec spec = MakeSpec();
    spec.delay = {};
    spec.group = Keep(life->group);
    EnqueueEncoder command(parts_.client->NewRequest(), life->queue, 0);
    command.MakeEdit(life->now.row.id);
    command.Add(spec, {.attributes = {},
                       .dedup_key = {},
                       .body = Keep(absl::StrCat("edited-", texts_.size())),
                       .group = spec.group});
    ++busy_;
    parts_.client->Enqueue(life->queue, command, [this](const Outcome&) { --busy_; });
  }
}

template <class Question>
void HistoryWorkload::Ask(const Question& query) {
  ++busy_;
  parts_.client->Ask(query, [this, query, asked = parts_.answers->Ask()](const auto& got) {
    --busy_;
    parts_.answers->Judge(query, asked, got);
  });
}

void HistoryWorkload::Read() {
  const uint64_t choice = random_.Below(8);
  if (choice == 0) return Ask(QueueQuery{AnyQueue()});
  if (choice < 4) {
    const bool finished = choice > 1;
    return Ask(JobListQuery{
        .queue = AnyQueue(),
        .state = finished ? JobState::kBuried : static_cast<JobState>(random_.Below(kJobStates)),
        .after = {},
        .limit = static_cast<uint32_t>(random_.Between(1, 20)),
        .payload_bytes_max = 1 << 20,
        .finished = finished,
        .with_notes = true});
  }
  const HistoryJudge::Life* const life =
      PickJob(choice == 4 ? HistoryJudge::Stage::kQueued : HistoryJudge::Stage::kRecord);
  if (life == nullptr) return;
  Ask(JobQuery{.job = life->now.row.id,
               .failures_max = 1,
               .with_finished = random_.Chance(2, 3),
               .with_note = true});
}

// --- After the faults.

void HistoryWorkload::WaitForSome() {
  for (int i = 0; i < 4; ++i) {
    if (const HistoryJudge::Life* const job = PickJob(HistoryJudge::Stage::kQueued))
      parts_.waiters->Begin(job->now.row.id);
  }
}

void HistoryWorkload::ReadAll() {
  for (const std::string& queue : queues_) {
    Ask(QueueQuery{queue});
    Ask(JobListQuery{.queue = queue,
                     .state = JobState::kBuried,
                     .after = {},
                     .limit = 1000,
                     .payload_bytes_max = 1 << 20,
                     .finished = true,
                     .with_notes = true});
  }
}

void HistoryWorkload::EndAll() {
  DeleteJobCommand cancel = {{}, ReservedJobs::kCancel, AnyKeepSeconds()};
  for (const auto& [id, life] : parts_.judge->lives()) {
    if (life.now.stage == HistoryJudge::Stage::kQueued && random_.Chance(1, 2))
      cancel.jobs.push_back(id);
  }
  if (!cancel.jobs.empty()) Send(cancel);
  Later(kWorkStepWithin, [this] {
    for (const std::string& queue : queues_) {
      random_.Chance(1, 2) ? Send(DeleteQueueCommand{queue})
                           : Send(PurgeQueueCommand{queue, 0xf | kPurgeFinished});
    }
  });
}

// --- Sending.

std::string_view HistoryWorkload::Keep(std::string text) {
  return texts_.emplace_back(std::move(text));
}

void HistoryWorkload::Send(const CommandBody& body) {
  ++busy_;
  parts_.client->Execute(body, [this](const Outcome&) { --busy_; });
}

void HistoryWorkload::Later(SimTime longest, std::function<void()> next) {
  ++busy_;
  parts_.client->Think(longest, [this, next = std::move(next)] {
    --busy_;
    next();
  });
}

}  // namespace holdfast::sim

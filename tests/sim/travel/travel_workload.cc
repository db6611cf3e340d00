#include "tests/sim/travel/travel_workload.h"

#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/model/option_table.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast::sim {
namespace {

using JobPlace = TravelJudge::Place;

constexpr SimTime kHandleWithin{30'000};
constexpr SimTime kHandleLateWithin{400'000};

}  // namespace

TravelWorkload::TravelWorkload(uint32_t shards, PatientClient* client, const TravelJudge* judge,
                               std::function<void()> take_backup)
    : client_(client),
      judge_(judge),
      random_(client->random()),
      queues_{"work", "dead", "rows", "narrow", "beside"} {
  for (std::string& queue : queues_) absl::StrAppend(&queue, random_.Below(100));
  while (ShardOfQueue(queues_[kBeside], shards) != ShardOfQueue(queues_[kNarrow], shards)) {
    absl::StrAppend(&queues_[kBeside], random_.Below(10));
  }
  for (const Role queue : {kWork, kDead, kRows}) Configure(queue);
  if (random_.Chance(2, 3)) Limit(kNarrow, random_.Between(1, 3));
  if (random_.Chance(1, 3)) Send(PutOutboxCommand{.jobs_max = random_.Between(8, 16)});
  const auto weight = [this](uint64_t least, uint64_t most) {
    return random_.Between(least, most);
  };
  operations_ = {
      {weight(1, 4), [this] { Add(random_.Chance(1, 2) ? kWork : AnyRole(), 3, nullptr); }},
      {weight(6, 14), [this] { Work(); }},
      {weight(0, 4), [this] { Move(); }},
      {weight(0, 4), [this] { OpenBatch(); }},
      {weight(1, 4), [this] { ContinueBatch(); }},
      {weight(0, 3), [this] { Disrupt(); }},
      {weight(0, 2), std::move(take_backup)}};
}

void TravelWorkload::Operate() {
  uint64_t sum = 0;
  for (const Operation& operation : operations_) sum += operation.weight;
  uint64_t choice = random_.Below(sum);
  for (const Operation& operation : operations_) {
    if (choice < operation.weight) return operation.run();
    choice -= operation.weight;
  }
}

// --- Queues.

void TravelWorkload::Configure(Role queue) {
  QueueOptions options;
  options.retry.max_attempts = static_cast<uint32_t>(random_.Chance(2, 3) ? 1 : 2);
  if (queue != kRows || random_.Chance(1, 2))
    options.dead_letter_queue = queues_[queue == kDead ? kWork : kDead];
  options.group_failure = static_cast<GroupFailure>(random_.Below(2));
  options.group_max_reserved = random_.Below(3);
  Send(PutQueueOptionsCommand{.queue = queues_[queue], .options = options});
}

void TravelWorkload::Limit(Role queue, uint64_t jobs) {
  QueueOptions options;
  // A limit in bytes refuses a large job, and has room for a small one behind it.
  if (random_.Chance(1, 2)) {
    options.max_bytes = jobs * 100;
  } else {
    options.max_jobs = jobs;
  }
  is_limited_[queue] = true;
  Send(PutQueueOptionsCommand{
      .queue = queues_[queue], .options = options, .fields = kFieldMaxJobs | kFieldMaxBytes});
}

void TravelWorkload::Disrupt() {
  const Role queue = AnyRole();
  const uint64_t choice = random_.Below(10);
  if (choice < 3) return Limit(queue, random_.Below(4));
  if (choice < 4) return Send(KickCommand{queues_[queue], 3, KickFrom::kBuried});
  if (choice < 8) {
    const auto states = static_cast<uint8_t>(random_.Chance(1, 2) ? 0xf : random_.Between(1, 0xf));
    return Send(PurgeQueueCommand{queues_[random_.Chance(1, 2) ? kRows : queue], states});
  }
  Send(DeleteQueueCommand{queues_[queue]});
  if (queue <= kRows) Later(kHandleLateWithin, [this, queue] { Configure(queue); });
}

// --- Producers.

TravelWorkload::NewJob TravelWorkload::MakeJob() {
  NewJob job = {};
  // A few are large enough to be logged in parts.
  job.payload.body =
      Keep(absl::StrCat("body-", texts_.size(), std::string(random_.Chance(1, 12) ? 300 : 0, '.')));
  job.spec.priority = static_cast<uint32_t>(random_.Below(3));
  job.spec.lease = LogDuration::Millis(static_cast<int64_t>(random_.Between(80, 400)));
  if (random_.Chance(1, 3))
    job.payload.group = job.spec.group = random_.Chance(1, 2) ? "ann" : "bob";
  if (random_.Chance(1, 8))
    job.spec.ttl = LogDuration::Millis(static_cast<int64_t>(random_.Between(10, 400)));
  if (random_.Chance(1, 10))
    job.spec.delay = LogDuration::Millis(static_cast<int64_t>(random_.Between(10, 200)));
  return job;
}

std::string_view TravelWorkload::MakeFollowUp(std::string_view queue, JoinsBatch joins) {
  const NewJob job = MakeJob();
  return Keep(EncodeAddressedJob(queue, job.spec, job.payload, joins));
}

void TravelWorkload::Add(Role queue, uint64_t jobs, const BatchChange* batch) {
  EnqueueEncoder command(client_->NewRequest(), queues_[queue], 0);
  for (uint64_t i = 0; i < jobs; ++i) {
    const NewJob job = MakeJob();
    command.Add(job.spec, job.payload);
  }
  if (batch != nullptr) command.SetBatch(*batch);
  command.Reject({.is_guarded = random_.Chance(1, 2), .is_whole = random_.Chance(1, 2)});
  client_->Enqueue(queues_[queue], command, Answered());
}

void TravelWorkload::OpenBatch() {
  const NamedBatch batch = {random_.Chance(2, 3) ? kRows : AnyRole(),
                            Keep(absl::StrCat("batch-", batches_.size()))};
  batches_.push_back(batch);
  BatchChange change = {.name = batch.name, .close = random_.Chance(1, 2)};
  if (random_.Chance(2, 3)) change.on_success = MakeFollowUp(queues_[AnyRole()]);
  if (random_.Chance(4, 5)) change.on_end = MakeFollowUp(queues_[AnyRole()]);
  Add(batch.queue, random_.Below(4), &change);
}

void TravelWorkload::ContinueBatch() {
  if (batches_.empty()) return Add(kWork, 2, nullptr);
  const NamedBatch batch =
      batches_[random_.Chance(1, 2) ? batches_.size() - 1 : random_.Below(batches_.size())];
  if (random_.Chance(1, 4)) return Send(CancelBatchCommand{queues_[batch.queue], batch.name});
  BatchChange change = {.name = batch.name, .close = random_.Chance(2, 3)};
  if (random_.Chance(1, 5)) change.on_end = MakeFollowUp(queues_[AnyRole()]);
  Add(batch.queue, random_.Below(3), &change);
}

// --- Workers and operators.

const JobPlace* TravelWorkload::PickJob(const std::function<bool(const JobPlace&)>& test) {
  const JobPlace* picked = nullptr;
  uint64_t seen = 0;
  for (const auto& [id, place] : judge_->places()) {
    if (place.is_queued() && test(place) && random_.Below(++seen) == 0) picked = &place;
  }
  return picked;
}

void TravelWorkload::Work() {
  const JobPlace* const job =
      PickJob([](const JobPlace& place) { return place.row.state == JobState::kReady; });
  if (job == nullptr) return Add(kWork, 2, nullptr);
  ++busy_;
  client_->TryReserve(
      job->queue, static_cast<uint32_t>(random_.Between(1, 3)), SimTime(0),
      [this](const ExecuteResult& result) {
        --busy_;
        for (const Grant& grant : result.outcome.grants) {
          Later(random_.Chance(1, 8) ? kHandleLateWithin : kHandleWithin,
                [this, grant] { Settle(grant); });
        }
      },
      LogDuration());
}

void TravelWorkload::Settle(const Grant& grant) {
  const uint64_t choice = random_.Below(12);
  if (choice == 0) return;  // the worker dies
  if (choice == 1)
    return Send(DeleteCommand{.leases = {{grant.job.id, grant.job.token}},
                              .accepts_lapsed = random_.Chance(2, 3)});
  Complete(grant);
  // Another request for the same lease.
  if (choice == 2) Complete(grant);
}

void TravelWorkload::Complete(const Grant& grant) {
  CompleteCommand command = {.held = {grant.job.id, grant.job.token}};
  if (random_.Chance(2, 5)) {
    command.mode = random_.Chance(3, 4) ? CompleteMode::kFail : CompleteMode::kBury;
    command.failure.message = Keep(absl::StrCat("failure-", texts_.size()));
  }
  for (uint64_t left = random_.Below(4); left > 0; --left) {
    const std::string_view bytes = !grant.batch.empty() && random_.Chance(1, 2)
                                       ? MakeFollowUp(grant.queue, JoinsBatch::kYes)
                                       : MakeFollowUp(queues_[AnyRole()]);
    command.follow_ups.push_back(DecodeAddressedJob(bytes).value());
  }
  const Command request = {.request = client_->NewRequest(), .body = command};
  client_->Execute(request, Answered());
  if (random_.Chance(1, 6))
    Later(kHandleLateWithin, [this, request] { client_->Execute(request, Answered()); });
}

void TravelWorkload::Move() {
  const JobPlace* const first =
      PickJob([](const JobPlace& place) { return place.row.state != JobState::kReserved; });
  if (first == nullptr) return;
  MoveCommand command = {.queue = Keep(first->queue), .state = first->row.state};
  const std::string& target = queues_[AnyRole()];
  const bool to_origin = random_.Chance(1, 2);
  for (const auto& [id, place] : judge_->places()) {
    // Some of these have left the queue already.
    if (place.queue != command.queue) continue;
    if (command.moves.size() == 4 || (&place != first && random_.Chance(1, 2))) continue;
    command.moves.push_back({id, to_origin && !place.origin.queue.empty()
                                     ? Keep(place.origin.queue)
                                     : std::string_view(target)});
  }
  Later(SimTime(5'000), [this, command] { Send(command); });
  if (random_.Chance(1, 2)) {
    Later(SimTime(10'000), [this, job = command.moves[0].job] {
      Send(DeleteJobCommand{{job}, ReservedJobs::kCancel});
    });
  }
}

// --- After the faults.

void TravelWorkload::BlockOneTarget() {
  for (const Role queue : {kWork, kDead, kRows, kBeside}) {
    if (is_limited_[queue]) Limit(queue, 0);
  }
  if (!is_limited_[kNarrow]) return;
  const BatchChange probe = {.name = "probe",
                             .close = true,
                             .on_success = MakeFollowUp(queues_[kNarrow]),
                             .on_end = MakeFollowUp(queues_[kBeside])};
  Add(kRows, 0, &probe);
}

bool TravelWorkload::FinishMembers() {
  std::set<std::string> ready;
  bool any = false;
  for (const auto& [id, place] : judge_->places()) {
    const BatchJudge::Batch* const batch = place.member.awaited_by;
    if (batch == nullptr || batch->dropped) continue;
    any = true;
    if (place.is_queued() && place.row.state == JobState::kReady) ready.insert(place.queue);
  }
  for (const std::string& queue : ready) {
    ++busy_;
    client_->TryReserve(
        queue, 100, SimTime(0),
        [this](const ExecuteResult& result) {
          --busy_;
          DeleteCommand command;
          for (const Grant& grant : result.outcome.grants)
            command.leases.push_back({grant.job.id, grant.job.token});
          if (!command.leases.empty()) Send(command);
        },
        LogDuration());
  }
  return any;
}

void TravelWorkload::EndPauses() { Send(PutOutboxCommand{.pause = LogDuration()}); }

// --- Sending.

std::string_view TravelWorkload::Keep(std::string text) {
  return texts_.emplace_back(std::move(text));
}

void TravelWorkload::Send(const CommandBody& body) { client_->Execute(body, Answered()); }

PatientClient::OnOutcome TravelWorkload::Answered() {
  ++busy_;
  return [this](const Outcome&) {
    --busy_;
    ++client_->stats().acknowledged;
  };
}

void TravelWorkload::Later(SimTime longest, std::function<void()> next) {
  ++busy_;
  client_->Think(longest, [this, next = std::move(next)] {
    --busy_;
    next();
  });
}

}  // namespace holdfast::sim

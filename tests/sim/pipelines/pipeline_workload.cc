#include "tests/sim/pipelines/pipeline_workload.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/model/option_table.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

// Some operators give up. The others would try for longer than a run waits for them.
constexpr int kFewDiscardTries = 3;
constexpr int kDiscardTriesMax = 10'000;
constexpr SimTime kDiscardAgainWithin{30'000};

LogDuration DrawMillis(Prng& random, uint64_t least, uint64_t most) {
  return LogDuration::Millis(static_cast<int64_t>(random.Between(least, most)));
}

}  // namespace

PipelineWorkload::PipelineWorkload(const PipelinePlan* plan, PatientClient* client,
                                   const TravelJudge* judge, PipelineWorkers* workers)
    : plan_(plan), client_(client), judge_(judge), workers_(workers), random_(client->random()) {
  const auto start = [this](const Outcome&) {
    is_set_up_ = idle();
    if (is_set_up_) workers_->Start();
  };
  for (const PipelinePlan::Stage& stage : plan_->stages) {
    Send(PutQueueOptionsCommand{.queue = stage.queue, .options = stage.options}, start);
  }
  const PipelinePlan::Stage& expiring = plan_->expiring;
  Send(PutQueueOptionsCommand{.queue = expiring.queue, .options = expiring.options}, start);
  Send(PutOutboxCommand{.jobs_max = plan_->outbox_jobs_max}, start);
}

void PipelineWorkload::Operate() {
  if (!is_set_up_) return;
  const uint64_t dice = random_.Below(40);
  if (dice < 10) return Produce();
  if (dice < 11) return ProduceExpiring();
  if (dice < 19) return AddToBatch();
  if (dice < 21) return AddDuplicate(plan_->stages.front().queue, nullptr);
  if (dice < 26) return Kick();
  if (dice < 31) return Cancel();
  if (dice < 36) return Move();
  if (dice < 39) return Discard();
  Send(PauseQueueCommand{.queue = AnyStage(), .duration = DrawMillis(random_, 50, 300)});
}

// --- Producers.

void PipelineWorkload::AddJob(JobSpec spec, uint32_t hops, EnqueueEncoder* command) {
  PayloadView payload;
  payload.body = workers_->NewBody(hops);
  payload.dedup_key = spec.dedup_key;
  if (random_.Chance(1, 2)) payload.group = spec.group = random_.Chance(1, 2) ? "ann" : "bob";
  command->Add(spec, payload);
}

void PipelineWorkload::Produce() {
  const std::string& queue = random_.Chance(2, 3) ? plan_->stages.front().queue : AnyStage();
  EnqueueEncoder command(client_->NewRequest(), queue, 0);
  for (uint64_t left = random_.Between(1, 3); left > 0; --left) {
    AddJob({}, static_cast<uint32_t>(random_.Between(1, 4)), &command);
  }
  Enqueue(queue, command);
}

void PipelineWorkload::ProduceExpiring() {
  EnqueueEncoder command(client_->NewRequest(), plan_->expiring.queue, 0);
  JobSpec spec;
  spec.ttl = DrawMillis(random_, 10, 300);
  for (uint64_t left = random_.Between(4, 12); left > 0; --left) AddJob(spec, 0, &command);
  Enqueue(plan_->expiring.queue, command);
}

void PipelineWorkload::AddToBatch() {
  const auto follow_up = [this] {
    PayloadView payload;
    payload.body = workers_->NewBody(0);
    return workers_->Keep(EncodeAddressedJob(AnyStage(), {}, payload));
  };
  const bool is_new = batches_.empty() || random_.Chance(1, 4);
  if (is_new) {
    batches_.push_back({.queue = random_.Chance(2, 3) ? plan_->stages.front().queue : AnyStage(),
                        .name = workers_->Keep(absl::StrCat("batch-", client_->now().count())),
                        .strict = random_.Chance(1, 2)});
  }
  const size_t place = is_new ? batches_.size() - 1 : random_.Below(batches_.size());
  const OpenBatch batch = batches_[place];
  BatchChange change = {.name = batch.name, .close = random_.Chance(1, 3), .strict = batch.strict};
  if (is_new) {
    change.on_success = follow_up();
    change.on_end = follow_up();
  }
  if (change.close) batches_.erase(batches_.begin() + static_cast<std::ptrdiff_t>(place));
  if (!is_new && random_.Chance(1, 6)) return Send(CancelBatchCommand{batch.queue, batch.name});
  if (random_.Chance(1, 2)) return AddDuplicate(batch.queue, &change);
  EnqueueEncoder command(client_->NewRequest(), batch.queue, 0);
  for (uint64_t left = random_.Below(3); left > 0; --left) {
    AddJob({}, static_cast<uint32_t>(random_.Below(3)), &command);
  }
  command.SetBatch(change);
  Enqueue(batch.queue, command);
}

// A delay lets the next job with the same key find this one.
void PipelineWorkload::AddDuplicate(std::string_view queue, const BatchChange* batch) {
  JobSpec spec;
  const bool is_unique = random_.Chance(3, 4);
  spec.dedup_key = is_unique ? "unique" : "window";
  if (is_unique) spec.dedup_scope = DedupScope::kDone;
  if (random_.Chance(1, 4)) spec.on_repeat = OnRepeat::kReplace;
  spec.delay = DrawMillis(random_, 0, 300);
  EnqueueEncoder command(client_->NewRequest(), queue, 0);
  AddJob(spec, 1, &command);
  if (batch != nullptr) command.SetBatch(*batch);
  Enqueue(queue, command);
}

// --- Operators.

void PipelineWorkload::Kick() {
  const auto is_buried = [this](const Place& place) {
    return place.is_queued() && place.row.state == JobState::kBuried &&
           place.queue != plan_->expiring.queue;
  };
  const Place* job = PickJob(
      [&](const Place& place) { return is_buried(place) && place.member.failed_in != nullptr; });
  if (job == nullptr || random_.Chance(1, 4)) job = PickJob(is_buried);
  job == nullptr
      ? Produce()
      : Send(KickJobsCommand{.jobs = {job->row.id}, .skips_doubles = random_.Chance(1, 2)});
}

void PipelineWorkload::Cancel() {
  const bool wants_reserved = random_.Chance(4, 5);
  const Place* const job = PickJob([wants_reserved](const Place& place) {
    return place.is_queued() && (place.row.state == JobState::kReserved) == wants_reserved;
  });
  if (job != nullptr) Send(DeleteJobCommand{{job->row.id}, ReservedJobs::kCancel});
}

void PipelineWorkload::Move() {
  const Place* job =
      PickJob([](const Place& place) { return place.is_queued() && WaitsForRetry(place.row); });
  if (job == nullptr && random_.Chance(1, 3)) {
    job = PickJob([](const Place& place) {
      return place.is_queued() && place.row.state != JobState::kReserved;
    });
  }
  if (job == nullptr) return;
  Send(MoveCommand{.queue = workers_->Keep(job->queue),
                   .state = job->row.state,
                   .moves = {{job->row.id, AnyStage()}}});
}

// The outbox entry may have arrived already, or be in the transfer that is under way.
void PipelineWorkload::Discard() {
  const Place* const entry = PickJob([](const Place& place) { return !place.target.empty(); });
  if (entry == nullptr) return;
  TryDiscard({.queue = workers_->Keep(entry->queue),
              .target = workers_->Keep(entry->target),
              .jobs = {entry->row.id}},
             random_.Chance(1, 4) ? kFewDiscardTries : kDiscardTriesMax);
}

void PipelineWorkload::TryDiscard(const DiscardCommand& command, int tries_left) {
  Send(command, [this, command, tries_left](const Outcome& outcome) {
    if (outcome.code != OutcomeCode::kOutboxPaused || tries_left == 0) {
      return Send(DiscardCommand{.queue = command.queue, .target = command.target});
    }
    ++busy_;
    client_->Think(kDiscardAgainWithin, [this, command, tries_left] {
      --busy_;
      TryDiscard(command, tries_left - 1);
    });
  });
}

void PipelineWorkload::LiftCaps() {
  for (const PipelinePlan::Stage& stage : plan_->stages) {
    Send(PutQueueOptionsCommand{
        .queue = stage.queue, .options = {}, .fields = kFieldMaxJobs | kFieldMaxBytes});
  }
}

void PipelineWorkload::DeleteBuriedJobs() {
  for (const auto& [id, place] : judge_->places()) {
    if (place.is_queued() && place.row.state == JobState::kBuried && !place.row.awaits_outbox) {
      Send(DeleteJobCommand{{id}, ReservedJobs::kRefuse});
    }
  }
}

// --- Choosing and sending.

const std::string& PipelineWorkload::AnyStage() const {
  return plan_->stages[random_.Below(plan_->stages.size())].queue;
}

const TravelJudge::Place* PipelineWorkload::PickJob(
    const std::function<bool(const Place&)>& test) const {
  const Place* picked = nullptr;
  uint64_t seen = 0;
  for (const auto& [id, place] : judge_->places()) {
    if (test(place) && random_.Below(++seen) == 0) picked = &place;
  }
  return picked;
}

void PipelineWorkload::Enqueue(std::string_view queue, const EnqueueEncoder& command) {
  ++busy_;
  client_->TryCall(
      [&](Engine* engine, ExecuteDone done) {
        engine->Enqueue(queue, command, std::move(done), kNoClient);
      },
      SimTime(0), [this](const ExecuteResult&) { --busy_; });
}

void PipelineWorkload::Send(const CommandBody& body, PatientClient::OnOutcome done) {
  ++busy_;
  client_->Execute(body, [this, done = std::move(done)](const Outcome& outcome) {
    --busy_;
    ++client_->stats().acknowledged;
    if (done != nullptr) done(outcome);
  });
}

}  // namespace holdfast::sim

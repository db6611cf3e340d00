#include "tests/sim/pipelines/pipeline_workers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/cord.h"
#include "absl/time/time.h"
#include "base/disk_full.h"
#include "server/api/outcome_table.h"
#include "server/engine/shard/outbox_room.h"

namespace holdfast::sim {
namespace {

constexpr LogDuration kWorkerLease = LogDuration::Millis(900);
constexpr SimTime kRenewEvery{250'000};
constexpr SimTime kPollWait{300'000};
constexpr SimTime kPollAgainWithin{10'000};
constexpr SimTime kHandlerTakes{20'000};
constexpr SimTime kSlowHandlerTakes{400'000};
constexpr SimTime kCompleteAgainMin{20'000};
constexpr SimTime kCompleteAgainMax{400'000};

// nullopt unless the Complete was rejected for lack of room.
std::optional<CompleteLimit> LimitInResult(const ExecuteResult& result) {
  if (IsDiskFullError(result.status)) return CompleteLimit::kDisk;
  if (result.status.GetPayload(kIdentityLimitPayload).has_value()) return CompleteLimit::kQuota;
  if (result.status.ok() && result.outcome.code == OutcomeCode::kOutboxFull) {
    return CompleteLimit::kOutbox;
  }
  return std::nullopt;
}

// Above any max_bytes, above the growth that a full disk allows, or too large to be logged in vain.
size_t DrawPadding(Prng& random) {
  const uint64_t dice = random.Below(60);
  return dice < 3 ? 300 : dice < 4 ? 1500 : dice < 5 ? kLargeSettlementBytesMin : 0;
}

}  // namespace

void PipelineWorkers::Start() {
  for (size_t worker = 0; worker < plan_->workers.size(); ++worker) Poll(worker);
}

std::string_view PipelineWorkers::Keep(std::string text) {
  return texts_.emplace_back(std::move(text));
}

std::string_view PipelineWorkers::NewBody(uint32_t hops, size_t padding) {
  return Keep(PipelineBody{texts_.size(), hops, limits_->has_full_disks(), padding}.Text());
}

bool PipelineWorkers::Skips(size_t worker, const std::string& queue) const {
  const auto waits = [&](const Task& task) {
    return !task.is_over && task.limit.has_value() && task.worker == worker && task.queue == queue;
  };
  return std::ranges::count_if(tasks_, waits) >= plan_->workers[worker].concurrency;
}

void PipelineWorkers::Poll(size_t worker) {
  if (is_stopped_) return;
  const auto again = [this, worker] { Poll(worker); };
  // A job whose Complete waits takes no slot.
  const auto running = std::ranges::count_if(tasks_, [worker](const Task& task) {
    return !task.is_over && !task.limit.has_value() && task.worker == worker;
  });
  ReserveRequest request;
  for (const std::string& queue : plan_->workers[worker].queues) {
    if (!Skips(worker, queue)) request.queues.push_back(queue);
  }
  const uint32_t concurrency = plan_->workers[worker].concurrency;
  if (request.queues.empty() || running >= concurrency)
    return client_->Wait(kPollAgainWithin, again);
  request.max = concurrency - static_cast<uint32_t>(running);
  request.wait = absl::Microseconds(kPollWait.count());
  request.lease = kWorkerLease;
  client_->TryCall(
      [&request](Engine* engine, ExecuteDone done) { engine->Reserve(request, std::move(done)); },
      kPollWait,
      [this, worker, again](const ExecuteResult& result) {
        for (size_t i = 0; result.status.ok() && i < result.outcome.grants.size(); ++i) {
          Begin(worker, result.outcome.grants[i], result.payloads.at(i).bytes);
        }
        client_->Think(kPollAgainWithin, again);
      });
}

void PipelineWorkers::Begin(size_t worker, const Grant& grant, std::string_view payload) {
  // Members fail more often, so that operators find some to kick.
  const uint64_t dice = !grant.batch.empty() && random_.Chance(1, 4) ? 39 : random_.Below(40);
  if (dice == 0 && !is_healed_) return;  // the worker dies
  Task* const task =
      &tasks_.emplace_back(Task{.worker = worker,
                                .queue = grant.queue,
                                .payload_bytes = payload.size(),
                                .complete = {.held = {grant.job.id, grant.job.token}},
                                .request = client_->NewRequest()});
  CompleteCommand& command = task->complete;
  if (dice >= 34) {
    command.mode = dice == 39 ? CompleteMode::kBury : CompleteMode::kFail;
    command.failure.message = "failed";
    if (dice < 38) command.delay = LogDuration::Millis(static_cast<int64_t>(random_.Below(600)));
  }
  if (command.mode == CompleteMode::kDelete || random_.Chance(1, 5)) {
    AddFollowUps(grant, DecodePayload(payload).value(), &command);
  }
  client_->Think(random_.Chance(1, 12) ? kSlowHandlerTakes : kHandlerTakes,
                 [this, task] { Complete(task); });
  client_->Wait(kRenewEvery, [this, task] { Renew(task); });
}

void PipelineWorkers::AddFollowUps(const Grant& grant, const PayloadView& payload,
                                   CompleteCommand* command) {
  const auto stage = std::ranges::find(plan_->stages, grant.queue, &PipelinePlan::Stage::queue);
  const uint32_t hops = PipelineBody::Parse(payload.body).hops;
  if (hops == 0 || stage->targets.empty()) return;
  const uint64_t count = std::min(follow_ups_left_, random_.Between(1, stage->follow_ups_max));
  follow_ups_left_ -= count;
  for (uint64_t i = 0; i < count; ++i) {
    const std::string& target = stage->targets[random_.Below(stage->targets.size())];
    JobSpec spec;
    PayloadView next;
    next.body = NewBody(hops - 1, DrawPadding(random_));
    next.group = spec.group = payload.group;
    const bool joins = !grant.batch.empty() && target == grant.queue;
    const std::string_view bytes =
        Keep(EncodeAddressedJob(target, spec, next, joins ? JoinsBatch::kYes : JoinsBatch::kNo));
    command->follow_ups.push_back(DecodeAddressedJob(bytes).value());
  }
}

void PipelineWorkers::Complete(Task* task) {
  if (task->is_over) return;
  const Command command = {.request = task->request, .body = task->complete};
  client_->TryCall(
      [&command](Engine* engine, ExecuteDone done) {
        engine->Execute(command, std::move(done), kNoClient);
      },
      SimTime(0), [this, task](const ExecuteResult& result) { OnCompleted(task, result); });
}

void PipelineWorkers::OnCompleted(Task* task, const ExecuteResult& result) {
  const std::optional<CompleteLimit> limit = LimitInResult(result);
  if (result.status.ok() && !limit.has_value()) {
    task->is_over = true;
    ++client_->stats().acknowledged;
    return;
  }
  const std::vector<AddressedJob>& next = task->complete.follow_ups;
  const bool needs_room = task->complete.mode != CompleteMode::kDelete || next.size() != 1 ||
                          (plan_->quota_bytes != 0 && next[0].payload.size() > task->payload_bytes);
  client_->Expect(limit != CompleteLimit::kQuota || needs_room, "an exchange passes a quota",
                  task->queue);
  if (limit.has_value()) {
    if (!task->limit.has_value()) task->rejected = client_->now();
    task->limit = limit;
  }
  // The shard may remember its rejection.
  if (result.status.ok()) task->request = client_->NewRequest();
  const SimTime waited = task->limit.has_value() ? client_->now() - task->rejected : SimTime(0);
  client_->Wait(std::clamp(waited, kCompleteAgainMin, kCompleteAgainMax),
                [this, task] { Complete(task); });
}

void PipelineWorkers::Renew(Task* task) {
  if (task->is_over) return;
  client_->Wait(kRenewEvery, [this, task] { Renew(task); });
  const LeaseRefs lease = {task->complete.held};
  client_->TryCall(
      [&lease](Engine* engine, ExecuteDone done) {
        engine->Execute({.request = {}, .body = TouchCommand{lease, {}}}, std::move(done),
                        kNoClient);
      },
      SimTime(0),
      [this, task, lease](const ExecuteResult& result) {
        if (task->is_over || !result.status.ok()) return;
        const bool is_cancelled =
            result.outcome.code == OutcomeCode::kOk && result.outcome.items.at(0).is_cancelled;
        task->is_over = is_cancelled || result.outcome.code != OutcomeCode::kOk;
        // Some handlers ignore the cancel, and their leases expire.
        if (!is_cancelled || random_.Chance(1, 3)) return;
        ReleaseCommand release;
        release.leases = lease;
        client_->Execute(release, [](const Outcome&) {});
      });
}

const PipelineWorkers::Task* PipelineWorkers::FindWait(const LeaseRef& lease) const {
  const auto found = std::ranges::find_if(tasks_, [&lease](const Task& task) {
    return !task.is_over && task.limit.has_value() && task.complete.held.job == lease.job &&
           task.complete.held.token == lease.token;
  });
  return found == tasks_.end() ? nullptr : &*found;
}

bool PipelineWorkers::AllSkip(const std::string& queue) const {
  bool has_worker = false;
  for (size_t worker = 0; worker < plan_->workers.size(); ++worker) {
    if (std::ranges::count(plan_->workers[worker].queues, queue) == 0) continue;
    if (!Skips(worker, queue)) return false;
    has_worker = true;
  }
  return has_worker;
}

WorkerFacts PipelineWorkers::FactsOf(const std::string& queue, JobId job) const {
  WorkerFacts facts;
  for (const PipelinePlan::Worker& worker : plan_->workers) {
    facts.active += static_cast<uint32_t>(std::ranges::count(worker.queues, queue));
  }
  for (const Task& task : tasks_) {
    const JobId held = task.complete.held.job;
    if (task.is_over || !task.limit.has_value() || task.queue != queue) continue;
    if (job != JobId() && held != job) continue;
    auto wait = std::ranges::find(facts.completes, *task.limit, &CompleteWait::limit);
    if (wait == facts.completes.end()) {
      wait = facts.completes.insert(
          wait, {.queue = queue,
                 .limit = *task.limit,
                 .job = held,
                 .waited = LogDuration::Micros((client_->now() - task.rejected).count())});
      for (const AddressedJob& next : task.complete.follow_ups)
        wait->targets.emplace_back(next.queue);
    }
    ++wait->jobs;
  }
  return facts;
}

}  // namespace holdfast::sim

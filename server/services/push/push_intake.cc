#include "server/services/push/push_intake.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"

namespace holdfast {
namespace {

constexpr uint64_t kPushReservesMax = 4;
constexpr uint64_t kSinglePushReservesMax = 32;
constexpr int64_t kIntakeRestMicros = 100'000;

}  // namespace

PushStatuses StoredStatusesOf(const JobView& view) {
  if (!view.note.has_value()) return {};
  return DecodePushStatuses(view.note->statuses).value_or(PushStatuses());
}

PushIntake::PushIntake(Parts parts)
    : parts_(std::move(parts)),
      return_path_([this](const Command& command) { SubmitReturn(command); }) {}

void PushIntake::Pump(const Demand& demand) {
  if (demand.jobs == 0) CancelWait();
  if (rest_until_ != 0 && parts_.loop->MonotonicMicros() < rest_until_) return;
  rest_until_ = 0;
  SendReturns();
  const uint64_t reserves_max = demand.one_by_one ? kSinglePushReservesMax : kPushReservesMax;
  while (waiting_ == ReserveId() && demand.jobs > asked_ && batches_.size() < reserves_max) {
    const uint64_t missing = demand.jobs - asked_;
    const bool has_jobs = !was_empty_ && demand.available > asked_;
    const bool is_worth_it = demand.one_by_one || missing * kPushReservesMax >= demand.jobs;
    if (!batches_.empty() && !(has_jobs && is_worth_it)) return;
    const uint64_t jobs = std::min<uint64_t>(missing, demand.one_by_one ? 1 : kItemsPerCommandMax);
    Reserve(demand, static_cast<uint32_t>(jobs), /*waits=*/!has_jobs);
  }
}

void PushIntake::CancelWait() {
  if (waiting_ == ReserveId() || std::exchange(is_cancelled_, true)) return;
  parts_.engine->CancelReserve(waiting_);
}

void PushIntake::HoldGroup(const Job& job, LogDuration hold) {
  if (holds_.empty() || holds_.back().leases.size() == kItemsPerCommandMax) holds_.emplace_back();
  holds_.back().leases.push_back({job.id, job.token});
  holds_.back().hold_group = std::max(holds_.back().hold_group, hold);
}

// The holds come first, or the other jobs of their groups would be handed out again.
void PushIntake::SendReturns() {
  for (ReleaseCommand& hold : std::exchange(holds_, {})) {
    SubmitReturn({.request = {}, .body = std::move(hold)});
  }
  for (const Command& command : std::exchange(failed_returns_, {})) SubmitReturn(command);
  const std::vector<Grant> grants = std::exchange(returns_, {});
  for (size_t first = 0; first < grants.size(); first += kItemsPerCommandMax) {
    HandOut(return_path_, absl::MakeConstSpan(grants).subspan(first, kItemsPerCommandMax))
        .GiveBack();
  }
}

void PushIntake::SubmitReturn(const Command& command) {
  auto answered = [this, command](const ExecuteResult& result) {
    if (result.status.ok()) return;
    failed_returns_.push_back(command);
    Rest();
  };
  parts_.engine->Execute(command, parts_.calls->Await(std::move(answered)), kNoClient);
}

void PushIntake::Reserve(const Demand& demand, uint32_t jobs, bool waits) {
  Batch* const batch = &batches_.emplace_back(Batch{.asked = jobs});
  asked_ += jobs;
  ReserveRequest request;
  request.queues = {parts_.queue};
  request.max = jobs;
  request.wait = waits ? absl::Hours(1) : absl::ZeroDuration();
  request.holder = demand.holder;
  request.lease = demand.lease;
  request.for_push = true;
  auto answered = [this, batch](ExecuteResult result) { OnReserved(batch, std::move(result)); };
  const ReserveId id = parts_.engine->Reserve(std::move(request), parts_.calls->Await(answered));
  if (waits) waiting_ = id;
}

void PushIntake::OnReserved(Batch* batch, ExecuteResult result) {
  const std::vector<Grant>& grants = result.outcome.grants;
  // A waiting reserve is always the only one. It ends at once while the node drains.
  const bool has_waited = std::exchange(waiting_, ReserveId()) != ReserveId();
  const bool was_cancelled = std::exchange(is_cancelled_, false);
  was_empty_ = grants.empty();
  if (!result.status.ok() || (was_empty_ && has_waited && !was_cancelled)) Rest();
  batch->jobs.reserve(grants.size());
  for (size_t i = 0; i < grants.size(); ++i) {
    const Job& job = grants[i].job;
    TakenJob* const taken =
        &batch->jobs.emplace_back(TakenJob{.job = job, .payload = std::move(result.payloads[i])});
    if (job.note_bytes == 0) continue;
    ++batch->answers_left;
    const JobQuery query = {.job = job.id, .stale = true, .with_note = true, .with_payload = false};
    parts_.engine->Ask(query, parts_.calls->Await([this, batch, taken](const JobResult& read) {
      OnStatuses(taken, read);
      --batch->answers_left;
      PassOn();
    }));
  }
  --batch->answers_left;
  PassOn();
}

void PushIntake::OnStatuses(TakenJob* taken, const JobResult& result) {
  if (!result.jobs.empty() && result.jobs.front().job.token == taken->job.token) {
    // An acknowledgement may have come since the hand-out.
    taken->job.releases = result.jobs.front().job.releases;
    taken->statuses = StoredStatusesOf(result.jobs.front());
    return;
  }
  GiveBack(taken->job);
  taken->job.id = JobId();
  if (!result.status.ok()) Rest();
}

void PushIntake::PassOn() {
  while (!batches_.empty() && batches_.front().answers_left == 0) {
    if (!batches_.front().jobs.empty() && !parts_.may_pass_on()) return;
    Batch batch = std::move(batches_.front());
    batches_.pop_front();
    asked_ -= batch.asked;
    for (TakenJob& taken : batch.jobs) {
      if (taken.job.id != JobId()) parts_.on_job(std::move(taken));
    }
  }
}

void PushIntake::Rest() { rest_until_ = parts_.loop->MonotonicMicros() + kIntakeRestMicros; }

}  // namespace holdfast

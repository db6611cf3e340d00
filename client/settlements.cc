#include "client/settlements.h"

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>

#include "base/printable.h"
#include "client/duration.h"
#include "client/status.h"

namespace holdfast {
namespace {

constexpr absl::Duration kRetryPause = absl::Milliseconds(200);
constexpr absl::Duration kAwaitUpgradeFor = absl::Seconds(30);
constexpr absl::Duration kOutboxRetryPauseMax = absl::Seconds(2);
// Every server takes messages of 16 MiB. A larger one could end each stream that it is sent on.
constexpr size_t kCompleteBytesMax = 15 << 20;

absl::Status CheckFitsStream(const v1::CompleteRequest& request) {
  if (request.ByteSizeLong() <= kCompleteBytesMax) return CheckFollowUpText(request);
  return absl::InvalidArgumentError("the follow-ups together are larger than 15 MiB");
}

// Whether a verdict's result shows that its lease is no longer valid.
bool ShowsEndOfLease(const v1::SettlementResult& result) {
  if (result.has_error() || result.results_size() != 1) return false;
  if (!result.results(0).has_error()) return true;
  const std::string reason = DetailsOf(FromRpcStatus(result.results(0).error())).reason;
  return reason == "JOB_NOT_FOUND" || reason == "LEASE_INVALID";
}

}  // namespace

std::vector<LeaseKey> Settlements::OpenLeases() const {
  std::vector<LeaseKey> leases;
  leases.reserve(verdicts_.size());
  for (const auto& [sequence, open] : verdicts_) leases.push_back(open.key);
  return leases;
}

void Settlements::Send(Open* open, WorkStream* stream) {
  if (stream == nullptr) return;
  open->stream = stream;
  open->sent = MonotonicTime::Now();
  if (open->blocked_since != MonotonicTime::InfiniteFuture()) {
    SendTouch(open->settlement.complete_job().lease(), stream);
  }
  stream->Settle(open->settlement);
}

void Settlements::Replace(Open* open, const Verdict& verdict) {
  v1::Settlement settlement = ToSettlement(verdict, open->settlement.complete_job().lease());
  settlement.set_sequence(open->settlement.sequence());
  open->settlement = std::move(settlement);
  open->stream = nullptr;
  open->send_at = MonotonicTime();
  open->blocked_since = MonotonicTime::InfiniteFuture();
  LeaveLimit(open);
}

void Settlements::WaitForRoom(Open* open, const absl::Status& why, MonotonicTime now) {
  if (open->is_cancelled) return Replace(open, Verdict::Snooze());
  open->blocked_since = std::min(open->blocked_since, now);
  const absl::Duration pause =
      std::clamp(now - open->blocked_since, kRetryPause, kOutboxRetryPauseMax);
  open->send_at = now + std::min(pause, open->lease / 4);
  open->stream = nullptr;
  // An overloaded node is no limit of this queue, and should slow the whole worker down.
  std::string reason = DetailsOf(why).reason;
  if (reason != "OUTBOX_FULL" && reason != "DISK_FULL" && reason != "IDENTITY_LIMIT") return;
  BlockedQueue& blocked = blocked_[open->queue];
  blocked.queue = open->queue;
  blocked.reason = std::move(reason);
  blocked.message = std::string(why.message());
  if (!std::exchange(open->is_at_limit, true)) ++blocked.jobs;
}

void Settlements::LeaveLimit(Open* open) {
  if (!std::exchange(open->is_at_limit, false)) return;
  if (--blocked_.at(open->queue).jobs == 0) blocked_.erase(open->queue);
}

void Settlements::AwaitUpgrade(Open* open, const absl::Status& why) {
  std::fprintf(stderr, "holdfast: job %llu will run again later, without a failure: %s\n",
               static_cast<unsigned long long>(open->key.job),
               Printable(std::string(why.message())).c_str());
  Replace(open, Verdict::Snooze(kAwaitUpgradeFor));
}

void Settlements::RefuseFollowUps(Open* open, const absl::Status& why) {
  const v1::CompleteRequest& request = open->settlement.complete_job();
  const std::string message(why.message());
  std::fprintf(stderr, "holdfast: the follow-ups of job %llu were refused: %s\n",
               static_cast<unsigned long long>(request.lease().job_id()),
               Printable(message).c_str());
  Verdict verdict =
      request.mode() == v1::COMPLETE_MODE_BURY ? Verdict::Buried() : Verdict::Failed();
  verdict.delay = open->delay;
  Replace(open, verdict.Because({.type = kFollowUpsRefused, .message = message}));
}

void Settlements::ReturnBlocked(MonotonicTime time) {
  for (auto& [sequence, open] : verdicts_) {
    if (open.stream == nullptr && open.blocked_since < time) Replace(&open, Verdict::Snooze());
  }
}

void Settlements::ReturnCancelled(LeaseKey lease) {
  for (auto& [sequence, open] : verdicts_) {
    const v1::Settlement& settlement = open.settlement;
    if (!settlement.has_complete_job() || KeyOf(settlement.complete_job().lease()) != lease)
      continue;
    open.is_cancelled = true;
    if (open.stream == nullptr) Replace(&open, Verdict::Snooze());
  }
}

void Settlements::Settle(const v1::Job& job, const Verdict& verdict, WorkStream* stream,
                         Slot slot) {
  Open open;
  open.key = KeyOf(job.lease());
  open.settlement = ToJobSettlement(verdict, job);
  open.settlement.set_sequence(++sequence_);
  open.keeps_slot = slot == Slot::kKept || open.settlement.has_complete_job();
  if (open.keeps_slot) ++slots_kept_;
  if (open.settlement.has_complete_job()) {
    open.queue = job.queue();
    open.lease = FromProto(job.lease_duration());
    open.delay = verdict.delay;
    const absl::Status fits = CheckFitsStream(open.settlement.complete_job());
    if (!fits.ok()) RefuseFollowUps(&open, fits);
  }
  Send(&verdicts_.emplace(sequence_, std::move(open)).first->second, stream);
}

void Settlements::Touch(const v1::Job& job, WorkStream* stream,
                        const std::optional<v1::JobProgress>& progress, std::string_view log) {
  SendTouch(job.lease(), stream, progress, log);
}

void Settlements::SendTouch(const v1::Lease& lease, WorkStream* stream,
                            const std::optional<v1::JobProgress>& progress, std::string_view log) {
  v1::Settlement touch;
  touch.set_sequence(++sequence_);
  *touch.mutable_touch_jobs()->add_leases() = lease;
  if (progress.has_value()) *touch.mutable_touch_jobs()->mutable_progress() = *progress;
  if (!log.empty()) touch.mutable_touch_jobs()->set_log(std::string(log));
  touches_[sequence_] = {.lease = KeyOf(lease), .stream = stream, .sent = MonotonicTime::Now()};
  stream->Settle(touch);
}

void Settlements::SendDue(MonotonicTime now, WorkStream* stream) {
  for (auto& [sequence, open] : verdicts_) {
    if (open.stream == nullptr && open.send_at <= now) Send(&open, stream);
  }
}

void Settlements::StreamEnded(const WorkStream* stream) {
  for (auto& [sequence, open] : verdicts_) {
    if (open.stream != stream) continue;
    open.stream = nullptr;
    open.send_at = MonotonicTime();
    open.perhaps_done = true;
  }
  std::erase_if(touches_, [stream](const auto& touch) { return touch.second.stream == stream; });
}

std::optional<Settlements::Outcome> Settlements::Take(const v1::SettlementResult& result,
                                                      MonotonicTime now, const WorkStream* in_use) {
  if (const auto touch = touches_.find(result.sequence()); touch != touches_.end()) {
    Outcome touched = {.lease = touch->second.lease, .took = now - touch->second.sent};
    touches_.erase(touch);
    if (result.has_error()) {
      touched.result = Outcome::Result::kNotNow;
    } else if (result.results_size() == 1 && result.results(0).has_error()) {
      touched.result = Outcome::Result::kLeaseEnded;
    } else if (result.results_size() == 1 && result.results(0).cancel_requested()) {
      touched.result = Outcome::Result::kCancelRequested;
    }
    return touched;
  }
  const auto sent = verdicts_.find(result.sequence());
  if (sent == verdicts_.end()) return std::nullopt;
  Open& open = sent->second;
  const absl::Status error = FromRpcStatus(result.error());
  // A limit of the worker's identity can take as long to pass as a full outbox.
  const bool lacks_room =
      IsOutboxFull(error) || (absl::IsResourceExhausted(error) && IsPassing(error));
  if (lacks_room && open.settlement.has_complete_job()) {
    WaitForRoom(&open, error, now);
    return std::nullopt;
  }
  if (IsPassing(error)) {
    // A node that is about to stop refuses what another one takes at once.
    open.send_at = open.stream == in_use ? now + kRetryPause : now;
    open.stream = nullptr;
    open.perhaps_done |= !NothingWasDone(error);
    return std::nullopt;
  }
  if (!error.ok() && open.settlement.has_complete_job()) {
    if (DetailsOf(error).reason == "FEATURE_LEVEL_TOO_LOW") {
      AwaitUpgrade(&open, error);
    } else {
      RefuseFollowUps(&open, error);
    }
    return std::nullopt;
  }
  Outcome outcome = {
      .result = Outcome::Result::kDeleted, .lease = open.key, .took = now - open.sent};
  if (!Count(open, result)) {
    outcome.result =
        ShowsEndOfLease(result) ? Outcome::Result::kNotDeleted : Outcome::Result::kRejected;
  }
  LeaveLimit(&open);
  if (open.keeps_slot) --slots_kept_;
  verdicts_.erase(sent);
  ++settled_;
  return outcome;
}

bool Settlements::Count(const Open& open, const v1::SettlementResult& result) {
  const v1::Settlement& settlement = open.settlement;
  const bool answered = !result.has_error() && result.results_size() == 1;
  const v1::CompleteMode mode = settlement.complete_job().mode();
  const bool deletes = settlement.has_delete_jobs() ||
                       (settlement.has_complete_job() && mode == v1::COMPLETE_MODE_UNSPECIFIED);
  // A delete whose first result was lost finds nothing to delete.
  const bool done_before = answered && open.perhaps_done && deletes &&
                           result.results(0).has_error() &&
                           absl::IsNotFound(FromRpcStatus(result.results(0).error()));
  const bool ok = answered && (!result.results(0).has_error() || done_before);
  if (!ok) {
    ++counts_.lost;
  } else if (deletes) {
    ++counts_.done;
  } else if (settlement.has_bury_jobs() || mode == v1::COMPLETE_MODE_BURY) {
    ++counts_.buried;
  } else if (settlement.release_jobs().mode() == v1::RELEASE_MODE_FAIL ||
             mode == v1::COMPLETE_MODE_FAIL) {
    ++counts_.failed;
  } else {
    ++counts_.returned;
  }
  return ok && deletes;
}

}  // namespace holdfast

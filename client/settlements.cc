#include "client/settlements.h"

#include <utility>

#include "client/status.h"

namespace holdfast {
namespace {

constexpr absl::Duration kRetryPause = absl::Milliseconds(200);

}  // namespace

void Settlements::Send(Open* open, WorkStream* stream) {
  if (stream == nullptr) return;
  open->stream = stream;
  stream->Settle(open->settlement);
}

void Settlements::Settle(const v1::Job& job, const Verdict& verdict, WorkStream* stream) {
  Open open;
  open.settlement = ToSettlement(verdict, job.lease());
  open.settlement.set_sequence(++sequence_);
  Send(&open, stream);
  verdicts_.emplace(sequence_, std::move(open));
}

void Settlements::Touch(const v1::Job& job, WorkStream* stream) {
  v1::Settlement touch;
  touch.set_sequence(++sequence_);
  *touch.mutable_touch_jobs()->add_leases() = job.lease();
  touches_[sequence_] = {.lease = KeyOf(job.lease()), .stream = stream};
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

std::optional<Settlements::Touched> Settlements::Take(const v1::SettlementResult& result,
                                                      MonotonicTime now, const WorkStream* in_use) {
  if (const auto touch = touches_.find(result.sequence()); touch != touches_.end()) {
    Touched touched = {.lease = touch->second.lease};
    touches_.erase(touch);
    if (result.has_error()) {
      touched.result = Touched::Result::kNotNow;
    } else if (result.results_size() == 1 && result.results(0).has_error()) {
      touched.result = Touched::Result::kLeaseEnded;
    }
    return touched;
  }
  const auto sent = verdicts_.find(result.sequence());
  if (sent == verdicts_.end()) return std::nullopt;
  Open& open = sent->second;
  const absl::Status error = FromRpcStatus(result.error());
  if (IsPassing(error)) {
    // A node that is about to stop refuses what another one takes at once.
    open.send_at = open.stream == in_use ? now + kRetryPause : now;
    open.stream = nullptr;
    open.perhaps_done |= !NothingWasDone(error);
    return std::nullopt;
  }
  Count(open, result);
  verdicts_.erase(sent);
  ++settled_;
  return std::nullopt;
}

void Settlements::Count(const Open& open, const v1::SettlementResult& result) {
  const v1::Settlement& settlement = open.settlement;
  const bool answered = !result.has_error() && result.results_size() == 1;
  // A delete whose first result was lost finds nothing to delete.
  const bool done_before = answered && open.perhaps_done && settlement.has_delete_jobs() &&
                           result.results(0).has_error() &&
                           absl::IsNotFound(FromRpcStatus(result.results(0).error()));
  const bool ok = answered && (!result.results(0).has_error() || done_before);
  if (!ok) {
    ++counts_.lost;
  } else if (settlement.has_delete_jobs()) {
    ++counts_.done;
  } else if (settlement.has_bury_jobs()) {
    ++counts_.buried;
  } else if (settlement.release_jobs().mode() == v1::RELEASE_MODE_FAIL) {
    ++counts_.failed;
  } else {
    ++counts_.returned;
  }
}

}  // namespace holdfast

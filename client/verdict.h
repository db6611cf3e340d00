// What became of a job, as its handler says.
//
// Thread-safety: a value.

#ifndef HOLDFAST_CLIENT_VERDICT_H_
#define HOLDFAST_CLIENT_VERDICT_H_

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "client/failure_reason.h"
#include "proto/holdfast/v1/work.pb.h"

namespace holdfast {

struct Verdict {
  enum class Kind : uint8_t { kDelete, kReturn, kFail, kBury } kind = Kind::kDelete;
  std::optional<absl::Duration> delay;  // kReturn, kFail: until it is ready; unset: the queue's
  std::optional<FailureReason> reason = std::nullopt;       // kFail, kBury: kept with the job
  std::optional<absl::Duration> hold = std::nullopt;        // kReturn, kFail: see HoldingQueue
  std::optional<absl::Duration> hold_group = std::nullopt;  // kReturn, kFail: see HoldingGroup

  static Verdict Done() { return {}; }
  // Counts a failure; the queue's retry policy applies.
  static Verdict Failed() { return {.kind = Kind::kFail, .delay = std::nullopt}; }
  // Given back untried, for no fault of the job.
  static Verdict Returned() { return {.kind = Kind::kReturn, .delay = std::nullopt}; }
  static Verdict Buried() { return {.kind = Kind::kBury, .delay = std::nullopt}; }

  // Verdict::Failed().Because({.type = "Timeout", .message = "no answer from the mail server"})
  [[nodiscard]] Verdict Because(FailureReason why) const {
    return {.kind = kind,
            .delay = delay,
            .reason = std::move(why),
            .hold = hold,
            .hold_group = hold_group};
  }
  // The returned or failed job is ready again after `wait`.
  [[nodiscard]] Verdict After(absl::Duration wait) const {
    return {.kind = kind, .delay = wait, .reason = reason, .hold = hold, .hold_group = hold_group};
  }
  // The queue hands out no jobs for `length`, at most an hour, for example after an HTTP 429.
  [[nodiscard]] Verdict HoldingQueue(absl::Duration length) const {
    return {
        .kind = kind, .delay = delay, .reason = reason, .hold = length, .hold_group = hold_group};
  }
  // The same for only the job's group. A job without a group waits at least that long itself.
  [[nodiscard]] Verdict HoldingGroup(absl::Duration length) const {
    return {.kind = kind, .delay = delay, .reason = reason, .hold = hold, .hold_group = length};
  }
};

// The request that reports `verdict` to the server, without a sequence number.
v1::Settlement ToSettlement(const Verdict& verdict, const v1::Lease& lease);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_VERDICT_H_

// What became of a job, as its handler says.
//
// Thread-safety: a value.

#ifndef HOLDFAST_CLIENT_VERDICT_H_
#define HOLDFAST_CLIENT_VERDICT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/enqueue_options.h"
#include "client/failure_reason.h"
#include "proto/holdfast/v1/work.pb.h"

namespace holdfast {

struct Verdict {
  enum class Kind : uint8_t { kDelete, kReturn, kFail, kBury } kind = Kind::kDelete;
  std::optional<absl::Duration> delay;  // kReturn, kFail: until it is ready; unset: the queue's
  std::optional<FailureReason> reason = std::nullopt;       // kFail, kBury: kept with the job
  std::optional<absl::Duration> hold = std::nullopt;        // kReturn, kFail: see HoldingQueue
  std::optional<absl::Duration> hold_group = std::nullopt;  // kReturn, kFail: see HoldingGroup
  std::vector<v1::FollowUp> follow_ups = {};                // see Then
  std::optional<v1::WorkResult> result = std::nullopt;      // kDelete: see WithResult
  bool is_skip = false;                                     // kDelete: see Skipped
  // kDelete: no cancel has cut the work short, so it counts even after a lost lease.
  bool ran_to_end = false;

  // The work is complete. A handler that was cancelled may have given up, so its job fails instead
  // after a timeout, and runs again after a lost lease.
  [[nodiscard]] static Verdict Done() { return {}; }
  // The job needs no more work. It is deleted, even after a timeout, but runs again after a lost
  // lease.
  [[nodiscard]] static Verdict Skipped() { return {.delay = std::nullopt, .is_skip = true}; }
  // Counts a failure; the queue's retry policy applies.
  [[nodiscard]] static Verdict Failed() { return {.kind = Kind::kFail, .delay = std::nullopt}; }
  // The job goes back without a failure, and is ready again after `wait`. After a timeout, a
  // snooze without a delay fails the job instead.
  [[nodiscard]] static Verdict Snooze(std::optional<absl::Duration> wait = std::nullopt) {
    return {.kind = Kind::kReturn, .delay = wait};
  }
  // Another name for Snooze().
  [[nodiscard]] static Verdict Returned() { return Snooze(); }
  [[nodiscard]] static Verdict Buried() { return {.kind = Kind::kBury, .delay = std::nullopt}; }

  // Verdict::Failed().Because({.type = "Timeout", .message = "no answer from the mail server"})
  [[nodiscard]] Verdict Because(FailureReason why) const;
  // What the done job produced. It is sent only if the job may keep a record. With more than
  // 256 KiB, the job is still done, and its record says that the result was lost.
  [[nodiscard]] Verdict WithResult(std::string value,
                                   v1::ResultFormat format = v1::RESULT_FORMAT_BYTES) const;
  // The snoozed or failed job is ready again after `wait`. This includes a job that a Worker
  // fails because its follow-ups are refused.
  [[nodiscard]] Verdict After(absl::Duration wait) const;
  // The queue hands out no jobs for `length`, at most an hour, for example after an HTTP 429.
  [[nodiscard]] Verdict HoldingQueue(absl::Duration length) const;
  // The same for only the job's group. A job without a group waits at least that long itself.
  [[nodiscard]] Verdict HoldingGroup(absl::Duration length) const;
  // Adds a follow-up: a job that is enqueued exactly once if this verdict takes effect, and
  // otherwise not at all. At most 10,000. A
  // snoozed job has no follow-ups, and a verdict with follow-ups holds no queue or group.
  [[nodiscard]] Verdict Then(std::string queue, std::string body,
                             const EnqueueOptions& options = {}) const;
  // The same, and the follow-up joins the job's batch if it has one. `queue` must be the job's.
  [[nodiscard]] Verdict ThenInBatch(std::string queue, std::string body,
                                    const EnqueueOptions& options = {}) const;
  // Like Then and ThenInBatch, but without a copy of the earlier follow-ups. Use them in a loop.
  void AddFollowUp(std::string queue, std::string body, const EnqueueOptions& options = {});
  void AddFollowUpInBatch(std::string queue, std::string body, const EnqueueOptions& options = {});
};

// The type of the failure that a worker reports for a job whose follow-ups cannot be enqueued.
inline constexpr const char* kFollowUpsRefused = "FollowUpsRefused";

// INVALID_ARGUMENT names text of a follow-up that is not UTF-8.
absl::Status CheckFollowUpText(const v1::CompleteRequest& request);

// The request that reports `verdict` to the server, without a sequence number.
v1::Settlement ToSettlement(const Verdict& verdict, const v1::Lease& lease);
// The same, with the verdict's result if the job wants one.
v1::Settlement ToJobSettlement(const Verdict& verdict, const v1::Job& job);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_VERDICT_H_

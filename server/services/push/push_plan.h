// The rules of a pushed job's statuses: what an answer or an acknowledgement does to them, which
// subscribers are due, and which step comes next.
//
//   pending ──2xx──────────────────────▶ done
//    │ ▲ │ └──202──▶ accepted ──ack──────▲
//    │ └─┴──failure, or no ack in time─┘
//    └──its last failure, or one that is not retried──▶ failed ──kick──▶ pending
//
// A subscriber whose filter rejects the job is skipped instead (push_filter.h).
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_PLAN_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_PLAN_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/push_sender.h"

namespace holdfast {

// What all rules depend on. The functions below that take it need aligned statuses.
struct PushCase {
  const PushSettings& settings;
  const Job& job;
  RetryPolicy retry = {};
  LogTime now = {};
};

// For a failure record.
struct PushFailure {
  std::string subscriber = {};
  std::string type = {};
  std::string message = {};
};

using SubscriberPlaces = absl::InlinedVector<size_t, 4>;

// The name that the subscriber gets if its caller gives none.
std::string DefaultNameOfSubscriber(const PushSubscriber& subscriber);

// One status for each subscriber, in their order. If the job has been kicked, all that are not done
// get fresh attempts.
PushStatuses AlignStatuses(const PushStatuses& stored, const PushSettings& settings,
                           const Job& job);

// Marks the subscribers as done that got the job before it left `queue` and was sent back.
// `payload`: the job's, encoded.
void ApplyPushReceipt(std::string_view queue, const PushSettings& settings,
                      std::string_view payload, PushStatuses* statuses);

// The stored statuses of former subscribers that have the job. If one of them subscribes again, it
// must not get the job twice.
std::vector<SubscriberStatus> FormerRecipients(const PushStatuses& stored,
                                               const PushSettings& settings);
// The bytes for a step. While the job stays, they include `former`, as far as there is room.
std::string EncodeStepStatuses(PushStep step, PushStatuses statuses,
                               absl::Span<const SubscriberStatus> former);

enum class PushVerdict : uint8_t { kOpen, kDone, kFailed };
PushVerdict VerdictOf(PushMode mode, const PushStatuses& statuses);

// The pending subscribers whose time has come, in the order in which to try them. In a unicast
// queue, the first varies by job, and none is due while one has accepted the job.
SubscriberPlaces DueSubscribers(const PushCase& push, const PushStatuses& statuses);

// After a failure, the next try waits for the retry delay, and at least for `rest`. A status in
// no_retry_statuses has no next try.
// REQUIRES: a request was sent, and the status is not done.
std::optional<PushFailure> NotePushAnswer(const PushCase& push, const PushAnswer& answer,
                                          LogDuration rest, SubscriberStatus* status);
// The job cannot be put into a request, so no retry can help.
PushFailure NoteUnsendablePush(const PushCase& push, std::string_view why,
                               SubscriberStatus* status);
// A subscriber that is a queue gets its copy, or can never get one.
void NoteCopy(const PushCase& push, SubscriberStatus* status);
PushFailure NoteRefusedCopy(const PushCase& push, std::string_view why, SubscriberStatus* status);
// Does nothing unless the subscriber has accepted the job, and its time is over.
std::optional<PushFailure> ExpireAcceptance(const PushCase& push, SubscriberStatus* status);

struct SubscriberRoom {
  LogDuration wait = {};  // until its hold ends, or its next probe
  bool has_room = true;
  LogDuration since_resume = LogDuration::Max();  // a job's wait for it counts from no earlier
};
struct PushPause {
  PushStep step = PushStep::kRetry;  // or kAwait
  LogDuration delay = {};
};
// Ends a hand-out of an open job, until the first of its subscribers needs it again. For one
// without room, that takes half as long as the job has waited for it so far: 0.5 s to 5 minutes.
PushPause PlanPushPause(const PushCase& push, absl::Span<const SubscriberRoom> rooms,
                        PushStatuses* statuses);

struct AckPlan {
  OutcomeCode code = OutcomeCode::kOk;
  std::optional<PushStep> step = std::nullopt;  // nullopt: there is nothing to log
  size_t subscriber = 0;
};
// See AcknowledgePush. `token`: of the push. The job may be a record, with the statuses as stored.
AckPlan PlanPushAck(const PushCase& push, LeaseToken token, std::string_view subscriber,
                    PushStatuses* statuses);

// One printable line of at most `bytes_max` bytes.
std::string PushExcerpt(std::string_view text, size_t bytes_max);
// "HTTP 500: " and the start of the response. With a status code of 0, only the text.
std::string ReasonOfPushFailure(uint32_t status_code, std::string_view text);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSH_PLAN_H_

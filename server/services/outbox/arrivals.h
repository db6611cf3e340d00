// What outbox entries and ended batches become in their target queues.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_OUTBOX_ARRIVALS_H_
#define HOLDFAST_SERVER_SERVICES_OUTBOX_ARRIVALS_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/tables/outbox.h"
#include "server/engine/engine.h"

namespace holdfast {

// The part of a MoveCommand that sends this job. REQUIRES: the view has the job's note.
MoveCommand::Move MoveOfJob(const JobView& view, std::string_view target);

// For the receipt of an outbox entry that its source queue has pushed (push_receipts.h).
struct EarlierPushes {
  std::string_view cluster = {};
  std::string_view statuses = {};  // encoded. Empty: no response was logged
};

// Whether the arriving job remembers that its ttl came from a queue (inherited_ttl.h).
enum class QueueTtl : uint8_t { kBecomesOwn, kStaysInherited };

// The bytes of the AddressedJob that an outbox entry becomes if it arrives at `now`, a log time of
// its own shard. `payload` is the outbox entry's. DataLoss if that is malformed.
absl::StatusOr<std::string> EncodeArrivingJob(
    const Job& entry, const LaneEnds& lane, std::string_view payload, LogTime now,
    const std::optional<EarlierPushes>& pushes = std::nullopt,
    QueueTtl queue_ttl = QueueTtl::kBecomesOwn);

// The step that tells a parent of its child's end. DataLoss if the payload names no step.
// REQUIRES: the view is of an outbox entry with Travel::kResult, with its payload, note and newest
// failure record.
absl::StatusOr<std::string> EncodeEndOfChild(const JobView& child,
                                             std::optional<std::string_view> kept = std::nullopt);

// The bytes of each AddressedJob that follows a batch, with the counts in its payload.
// REQUIRES: the batch has ended. DataLoss if its row is malformed.
absl::StatusOr<std::vector<std::string>> EncodeFollowUpsOf(const BatchRow& batch);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_OUTBOX_ARRIVALS_H_

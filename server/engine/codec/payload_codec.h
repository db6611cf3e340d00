// The payload of a job: everything that the queue core never looks at (body, attributes, and
// copies of the dedup key and the group), as one string of bytes under the job's id.
//
// A payload is encoded once, by the frontend that took the job; the same bytes are then the tail
// of the enqueue command, a slice of the log entry, the stored payload row and what a reserve
// hands out. Layout: FORMAT.md, "Payload".
//
// Thread-safety: functions without state. Ownership: views point into the caller's bytes.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_PAYLOAD_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_PAYLOAD_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/job.h"

namespace holdfast {

inline constexpr size_t kAttributesMax = 32;
inline constexpr size_t kAttributeBytesMax = 16 * 1024;    // names and values of the untyped ones
inline constexpr size_t kBodyBytesMax = 64 * 1024 * 1024;  // the highest limit one can configure
inline constexpr size_t kPayloadBytesMax = kBodyBytesMax + kAttributeBytesMax + 12 * 1024;

inline constexpr size_t kAttributeTypeBytesMax = 256;
inline constexpr size_t kSenderBytesMax = 255;
inline constexpr size_t kTraceHeaderBytesMax = 1024;

struct Attribute {
  std::string_view name;
  std::string_view value;
  // Empty: plain text. Otherwise the value may be any bytes, and the attribute counts as part of
  // the body (TypedBytesOf). The engine does not interpret types.
  std::string_view type = {};

  bool operator==(const Attribute&) const = default;
};

// What a dead letter was before it left its queue.
struct JobOrigin {
  std::string_view queue = {};  // a valid name
  JobId job = {};
  LogTime created = {};
  LogTime left = {};
  BuriedReason reason = BuriedReason::kAttemptsExhausted;  // or kExpired
  uint32_t attempts = 0;
  uint32_t failures = 0;  // and losses
  // If that job had an origin too: the first job of the chain, and the attempts of all before
  // `job`. Otherwise 0.
  JobId first_job = {};
  LogTime first_created = {};
  uint32_t earlier_attempts = 0;
  LogTime first_started = {};  // the first hand-out that any of them noted; 0: none

  bool operator==(const JobOrigin&) const = default;
};

// The batch whose end a job follows.
struct EndedBatch {
  std::string_view queue = {};  // a valid name
  std::string_view name = {};   // 1 to kBatchNameBytesMax bytes
  bool cancel_requested = false;
  BatchCounts counts = {};
  LogTime created = {};
  LogTime ended = {};

  bool operator==(const EndedBatch&) const = default;
};

// What a frontend notes about the request that brought a job. Each part may be empty.
struct Envelope {
  std::string_view sender = {};        // at most kSenderBytesMax
  std::string_view trace_header = {};  // at most kTraceHeaderBytesMax
  // As the client gave it, if the dedup key is derived from it. At most kDedupKeyBytesMax.
  std::string_view dedup_id = {};
  std::string_view restore_key = {};  // a copy of JobSpec::restore_key

  bool operator==(const Envelope&) const = default;
};

inline constexpr size_t kPushReceiptsMax = 4;
inline constexpr size_t kReceiptClusterBytesMax = 255;
inline constexpr size_t kRecipientBytes = 8;
inline constexpr size_t kRecipientsMax = 100;

// The id by which receivers recognize a repeated push.
struct PushIdentity {
  std::string_view cluster = {};  // at most kReceiptClusterBytesMax
  JobId job = {};

  bool operator==(const PushIdentity&) const = default;
};

// How far a push queue had come with a job that has left it (push_receipts.h).
struct PushReceipt {
  std::string_view queue = {};  // a valid name
  PushIdentity identity = {};
  std::string recipients = {};  // kRecipientBytes for each subscriber that has the job

  bool operator==(const PushReceipt&) const = default;
};

// What the server adds to a payload.
struct Provenance {
  std::optional<JobOrigin> origin = std::nullopt;
  std::optional<EndedBatch> ended_batch = std::nullopt;
  Envelope envelope = {};  // stays with the job wherever it goes
  JobId predecessor = {};  // of a follow-up that was an outbox entry: see job_views.h
  // Of a child: its parent's name for it, at most kStepNameBytesMax. A copy of the payload keeps
  // it, so it counts only if the job IsChild.
  std::string_view step = {};
  std::vector<PushReceipt> receipts = {};  // at most kPushReceiptsMax

  bool operator==(const Provenance&) const = default;
};
// Empty if it has no part. CheckPayload refuses an envelope that is over its bounds.
std::string EncodeProvenance(const Provenance& provenance);
// DataLoss if the bytes are not what EncodeProvenance returns.
absl::StatusOr<Provenance> DecodeProvenance(std::string_view bytes);

// A job and the dead letters that were made from it, seen as one.
struct JobLineage {
  JobId job = {};  // the first one
  LogTime created = {};
  LogTime first_started = {};  // 0: not noted
  uint32_t attempts = 0;       // in all queues
};
// `origin`: that of the job's payload.
JobLineage LineageOf(const Job& job, const std::optional<JobOrigin>& origin);

struct PayloadView {
  absl::InlinedVector<Attribute, 2> attributes;  // in the order given; names may repeat
  std::string_view dedup_key;                    // empty: none
  std::string_view body;
  std::string_view group = {};       // empty: none
  std::string_view provenance = {};  // encoded, and checked by DecodePayload. Empty: none
};

// The names, types and values of the typed attributes. They share the body's limit with it.
inline size_t TypedBytesOf(const PayloadView& payload) {
  size_t bytes = 0;
  for (const Attribute& each : payload.attributes) {
    if (!each.type.empty()) bytes += each.name.size() + each.type.size() + each.value.size();
  }
  return bytes;
}

// InvalidArgument, naming the bound and the value, if a payload is over one of the bounds above
// or over kDedupKeyBytesMax or kGroupNameBytesMax. Frontends call this before they encode.
absl::Status CheckPayload(const PayloadView& payload);

// The number of bytes that AppendPayload would append.
size_t PayloadSize(const PayloadView& payload);

// REQUIRES: CheckPayload(payload).ok().
void AppendPayload(std::string* out, const PayloadView& payload);

// DataLoss if the bytes are not exactly one payload of a known version within the bounds.
absl::StatusOr<PayloadView> DecodePayload(std::string_view bytes);

// The first byte of a payload with more than untyped attributes, a dedup key and a body.
inline constexpr uint8_t kPayloadVersion2 = 2;
// True if the bytes are a payload with typed attributes or a provenance. An enqueue of it needs
// kLevelOfTypedPayloads.
bool IsTypedPayload(std::string_view bytes);

// The digest that travels in the command and stands in the job's row: XXH3-64 of the bytes.
uint64_t PayloadDigest(std::string_view bytes);

// For JobSpec::content_digest: the PayloadDigest of the payload without its provenance and its
// trace attributes. 0 if it has neither, or is malformed. Logged results depend on it, so it can
// never change.
uint64_t ContentDigest(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_PAYLOAD_CODEC_H_

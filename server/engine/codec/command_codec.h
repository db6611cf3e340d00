// Commands as bytes: what a frontend encodes, the log carries and every replica decodes.
//
// An enqueue command carries the payloads of its jobs inline; decoding gives the command for the
// machine and the payloads as views for the shell. Layout: FORMAT.md, "Command".
//
// Decoding is total (any bytes give a result or an error) and strict: unknown kinds, flags and
// enum values, counts over the bounds of queue/model/command.h and trailing bytes are refused. What
// encodes is certain to decode: the encoders CHECK the same bounds. The contents of names and
// keys are the machine's to judge.
//
// Thread-safety: functions without state; an EnqueueEncoder is thread-compatible.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_CODEC_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {

// The first byte of a command. Numbers are in the log, so they are for good.
enum class CommandKind : uint8_t {
  kEnqueue = 1,
  kReserve = 2,
  kReserveJob = 3,
  kDelete = 4,
  kDeleteJob = 5,
  kRelease = 6,
  kTouch = 7,
  kBury = 8,
  kReturnUndelivered = 9,
  kKick = 10,
  kKickJobs = 11,
  kPauseQueue = 12,
  kPurgeQueue = 13,
  kPutQueueOptions = 14,
  kDeleteQueue = 15,
  kCloseHolder = 16,
  kNodeLost = 17,
  kExpire = 18,
  kOpenSession = 19,
  kCloseSession = 20,
  kPutSettings = 21,
  kPutClusterRecord = 22,
  kRaiseLevel = 23,
  kMarkState = 24,
  kPutDefaultRetry = 25,
  kPutCatalog = 26,
  kPutSchedule = 27,
  kDeleteSchedule = 28,
  kTick = 29,
  kComplete = 30,
  kMove = 31,
  kDeliver = 32,
  kAcknowledge = 33,
  kPutOutbox = 34,
  kCancelBatch = 35,
  kFinishBatch = 36,
  kConfigureQueue = 37,
  kSettlePush = 38,
  kDiscard = 39,
  kUpdateGroup = 40,
  kCancelChildren = 41,
  kSend = 42,
  kSettlePending = 43,
  kAbandon = 44,
  kNotifyHolder = 45,
  kReport = 46,
  kAdopt = 47,
};

// The command as bytes. `payloads`: for an enqueue one per job, in order; else empty.
// REQUIRES: counts within the bounds of queue/model/command.h; an enqueue's payload_size_bytes are
// the payloads' sizes, and their digests are set; each AddressedJob comes from DecodeAddressedJob.
std::string EncodeCommand(const Command& command, absl::Span<const std::string_view> payloads = {});

// Encodes an enqueue job by job, each payload written once, straight into the command's bytes.
//
//   EnqueueEncoder encoder(request, "mail", bytes_hint);
//   encoder.Add(spec, payload);
//   std::string command = std::move(encoder).Finish();
class EnqueueEncoder {
 public:
  // `bytes_hint`: expected size of all payloads; saves reallocation, may be 0.
  EnqueueEncoder(const RequestIdentity& request, std::string_view queue, size_t bytes_hint);

  // The spec's payload size and digest are ignored: they are computed here. The spec's dedup key
  // is what the machine compares; `payload` carries its own copy.
  // REQUIRES: jobs() < kItemsPerCommandMax, CheckPayload(payload).ok().
  void Add(const JobSpec& spec, const PayloadView& payload);
  // The same for a payload that is only a body. The command moves into the body's buffer, which
  // should have room for it: a copy of a large body into fresh memory takes ten times as long.
  void AddInPlace(const JobSpec& spec, std::string body);
  // The same with a payload that is encoded already.
  void AddEncoded(const JobSpec& spec, std::string_view payload);

  // The jobs join this batch. Call it once, after the last job.
  // REQUIRES: each follow-up is an encoded AddressedJob within kBatchFollowUpBytesMax.
  void SetBatch(const BatchChange& batch);

  // The command fails with kQueueNotFound instead of creating its queue.
  void RequireQueue();
  // The command fails with kQueueChanged unless its queue has this revision. 0 changes nothing.
  // Call it at most once. Before the first job, it moves no bytes.
  void RequireRevision(QueueRevision revision);

  // See EnqueueCommand::pending. Call it at most once, and not with a batch.
  void MakePending(const PendingTerms& terms) {
    pending_ = terms;
    if (!terms.none()) Needs(kLevelOfPending);
  }

  // See EnqueueCommand::edits. Call it at most once, and not with a batch or pending terms.
  void MakeEdit(JobId job) {
    edits_ = job;
    if (job != JobId()) Needs(kLevelOfEdits);
  }

  // See Command::rejects. Call it at most once, at any time.
  void Reject(Rejections rejects) {
    rejects_ = rejects;
    Needs(LevelOfRejections(rejects));
  }

  // The command has something that replicas below `level` cannot read.
  void Needs(FeatureLevel level) { level_ = std::max(level_, level); }

  size_t jobs() const { return jobs_; }
  // False if it has no jobs, and its batch no follow-up.
  bool brings_jobs() const { return jobs_ > 0 || has_follow_up_; }
  size_t bytes() const { return bytes_.size(); }

  // The command's bytes; the encoder is then used up.
  std::string Finish() &&;

 private:
  friend std::string EncodeCommand(const Command& command,
                                   absl::Span<const std::string_view> payloads);
  void NoteTypedPayload();
  void BeginJob(const JobSpec& spec, size_t payload_size);
  void AddEncoded(const JobSpec& spec, std::string_view payload, uint64_t digest);

  std::string bytes_;
  size_t count_offset_ = 0;  // of the u16 count, set by Finish
  size_t jobs_ = 0;
  FeatureLevel level_ = kFirstLevel;
  bool has_follow_up_ = false;
  Rejections rejects_;
  PendingTerms pending_;
  JobId edits_;
};

// The feature level that replicas must have to read the command. Of bytes that are no command: any.
FeatureLevel LevelOf(std::string_view command);
// Removes what a shard of `level` cannot read and the command can do without: guards, most
// switches, and newer options at their defaults. So new clients work before the cluster is
// upgraded. The result may still need kOldestServedLevel.
void FitToLevel(FeatureLevel level, std::string* command);

// Whether an encoded command has a session or a digest. REQUIRES: made by an encoder above.
bool HasRequestIdentity(std::string_view command);
// Appends `command` as a request of `request`'s session. REQUIRES: the command has no identity,
// `request` has a session and no digest.
void AppendWithSession(std::string* out, std::string_view command, const RequestIdentity& request);

// A command whose views point into the bytes that it was decoded from.
struct DecodedCommand {
  Command command;
  // Of an enqueue: its jobs' payloads, in order. Else empty.
  absl::InlinedVector<std::string_view, 1> payloads;
};

// DataLoss, with kind and offset, if the bytes are not exactly one command; FailedPrecondition if
// they need a feature level that this build does not support.
absl::StatusOr<DecodedCommand> DecodeCommand(std::string_view bytes);
// The same into an object that can be used again; unspecified after an error.
absl::Status DecodeCommand(std::string_view bytes, DecodedCommand* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_COMMAND_CODEC_H_

// Enqueue requests to commands, and outcomes to their results, also for pending jobs.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_ENQUEUE_H_
#define HOLDFAST_SERVER_API_MESSAGE_ENQUEUE_H_

#include <google/protobuf/repeated_field.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "proto/holdfast/v1/enqueue.pb.h"
#include "queue/model/outcome.h"
#include "server/api/failure.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {

// The results point into `job`. Leaves out its envelope.
Violation CheckJob(const v1::JobSpec& job, size_t body_bytes_max, JobSpec* spec,
                   PayloadView* payload);
// The same with its envelope, whose bytes `buffer` keeps.
Violation CheckJobWithEnvelope(const v1::JobSpec& job, size_t body_bytes_max, JobSpec* spec,
                               PayloadView* payload, std::string* buffer);

// Checks a follow-up as a job of an enqueue is checked. `out` gets the bytes of an AddressedJob.
Violation EncodeFollowUp(const v1::FollowUp& follow_up, size_t body_bytes_max, std::string* out);

// Checks and encodes in one pass; each body is copied once, into the command.
// A violation leaves `out` unspecified.
// `id_lifetime`: unless 0, it replaces the request's request_id_lifetime.
Violation EncodeEnqueue(const v1::EnqueueRequest& request, size_t body_bytes_max,
                        std::optional<EnqueueEncoder>* out, LogDuration id_lifetime = {});
Violation EncodeEnqueue(const v1::EnqueueStreamRequest& request, size_t body_bytes_max,
                        std::optional<EnqueueEncoder>* out);
// A repeat gets the first call's token, so the request id belongs to the identity `caller`.
Violation EncodeEnqueue(const v1::EnqueuePendingRequest& request, size_t body_bytes_max,
                        std::string_view caller, LeaseToken token,
                        std::optional<EnqueueEncoder>* out);
Violation ToCommand(const v1::SettlePendingRequest& request, Command* out);

// False if the call is shared or asks for it: one refused job then does not stop the others.
bool IsWholeEnqueue(const v1::EnqueueRequest& request);
bool IsWholeEnqueue(const v1::EnqueuePendingRequest& request);

// As WholeFailure, for an enqueue with Rejections::is_whole. Below kLevelOfGuards, the engine drops
// that flag, and the call fails if all its jobs were refused. `group_at(place)`: that job's group.
std::optional<Failure> WholeEnqueueFailure(const ExecuteResult& result, size_t jobs,
                                           absl::FunctionRef<std::string_view(size_t)> group_at);
// The same while the request is at hand.
std::optional<Failure> WholeEnqueueFailure(
    const ExecuteResult& result, const google::protobuf::RepeatedPtrField<v1::JobSpec>& jobs);

// REQUEST_TABLE_FULL for an enqueue whose Idempotency-Key would last for its queue's dedup window.
Failure TooManyIdempotencyKeys(std::string_view queue, LogDuration dedup_window);

// Counts and logs the guards that have stopped the enqueue or its jobs, each once.
void NoteGuardsOfEnqueue(const Outcome& outcome, std::string_view queue);

// The names of the jobs' groups, for the errors of full ones. Empty if no job has a group.
std::string PackGroupNames(const google::protobuf::RepeatedPtrField<v1::JobSpec>& jobs);
// `groups`: from PackGroupNames.
void FillEnqueueResults(const Outcome& outcome,
                        google::protobuf::RepeatedPtrField<v1::EnqueueResult>* out,
                        std::string_view groups = {});
// The same while the request is at hand.
inline void FillEnqueueResults(const Outcome& outcome,
                               const google::protobuf::RepeatedPtrField<v1::JobSpec>& jobs,
                               google::protobuf::RepeatedPtrField<v1::EnqueueResult>* out) {
  if (outcome.code == OutcomeCode::kOk) return FillEnqueueResults(outcome, out);
  FillEnqueueResults(outcome, out, PackGroupNames(jobs));
}

// What an acknowledgement needs of its EnqueueStreamRequest.
struct AcknowledgedMessage {
  uint64_t sequence = 0;
  size_t jobs = 0;
  bool has_batch = false;
  std::string_view groups = {};  // from PackGroupNames
};
// Appends the message's acknowledgement to the encoded EnqueueStreamResponse in `out`.
void AppendAcknowledgement(const AcknowledgedMessage& message, const ExecuteResult& result,
                           std::string* out);

// The delay until a JobSpec.run_at, by this node's wall clock.
Violation CheckRunAt(const google::protobuf::Timestamp& time, LogDuration* delay);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_ENQUEUE_H_

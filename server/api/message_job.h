// Jobs, queues and times as messages.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_JOB_H_
#define HOLDFAST_SERVER_API_MESSAGE_JOB_H_

#include <google/protobuf/duration.pb.h>
#include <google/protobuf/timestamp.pb.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/types.h"
#include "proto/holdfast/v1/job.pb.h"
#include "proto/holdfast/v1/queue.pb.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "server/engine/codec/payload_ref.h"

namespace holdfast {

// `shift`, here and below: WallShift::Now(), taken once for each answer.
void FillTime(LogTime time, LogDuration shift, google::protobuf::Timestamp* out);
void FillSpan(LogDuration span, google::protobuf::Duration* out);
// The time from now until `time`, by this node's wall clock. Negative if it has passed.
absl::Duration TimeUntil(const google::protobuf::Timestamp& time);
v1::JobState ToMessage(JobState state);

// Which parts of a job a message carries besides the record.
enum class JobParts : uint8_t {
  kRecord = 0,            // JOB_VIEW_BASIC
  kRecordAndPayload = 1,  // JOB_VIEW_FULL
  kHandOut = 2,           // with payload, without counters: Reserve and Work
};

// What is left of a lease or another deadline; none if it is over.
void FillRemaining(LogTime due, LogTime now, google::protobuf::Duration* out);

// DataLoss if the payload cannot be decoded; then `out` is incomplete. `now`: log time in the job's
// shard at the answer; if it is 0, `out` does not tell what is left of the lease.
absl::Status FillJob(const Job& job, std::string_view queue, const PayloadRef& payload,
                     JobParts parts, LogTime now, LogDuration shift, v1::Job* out);
// FillJob for a job that is handed out.
absl::Status FillGrant(const Grant& grant, const PayloadRef& payload, LogTime now,
                       LogDuration shift, v1::Job* out);
// Appends the bytes of FillGrant's message, with these rows of steps, as `field` of the message
// that `out` holds. After an error, `out` is unchanged.
absl::Status AppendGrant(int field, const Grant& grant, const PayloadRef& payload,
                         absl::Span<const std::string> step_rows, LogTime now, LogDuration shift,
                         std::string* out);
// Job.first_start_time and Job.start_time, which the three above leave unset.
void FillStartTimes(const Job& job, LogDuration shift, v1::Job* out);

void FillRetryPolicy(const RetryPolicy& policy, v1::RetryPolicy* out);
// `default_retry`: of queues that have none. `now`: the shard's log time, which tells whether a
// pause is over. `shards`: how many the cluster has.
void FillQueue(const QueueRecord& record, const RetryPolicy& default_retry, LogTime now,
               LogDuration shift, uint32_t shards, v1::Queue* out);

// DATA_LOSS, for a payload that cannot be decoded.
absl::Status DamagedPayloadError(const Job& job, const absl::Status& why);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_JOB_H_

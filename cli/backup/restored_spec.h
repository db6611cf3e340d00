// Turns stored jobs into what the public API accepts.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_BACKUP_RESTORED_SPEC_H_
#define HOLDFAST_CLI_BACKUP_RESTORED_SPEC_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "base/types.h"
#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/command.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {

// The API's bounds: job.proto.
inline constexpr absl::Duration kShortestSpan = absl::Milliseconds(1);
inline constexpr absl::Duration kLongestLease = absl::Hours(24 * 30);
inline constexpr absl::Duration kLongestSpan = absl::Hours(24 * 3650);

inline absl::Duration SpanOf(LogDuration span) { return absl::Microseconds(span.micros()); }
// The log time of a time in the API. `wall_shift`: from the backup's header.
LogTime LogTimeOf(const google::protobuf::Timestamp& time, LogDuration wall_shift);
// Whether the API's `time` can be `saved`. A step of the node's clock moves it by whole seconds.
bool MatchesAcrossClockSteps(const google::protobuf::Timestamp& time, LogTime saved);

// Has the body, the attributes and the group. The payload's dedup key may no longer count.
v1::JobSpec SpecOfPayload(const PayloadView& payload);
// The job as its queue would get it. A job that must not expire gets the longest ttl.
v1::JobSpec SpecOfArrival(const JobSpec& job, const PayloadView& payload);
// The start of the keys that one round of restores gives to the jobs of a cluster's backups.
std::string RestoreKeyPrefix(std::string_view cluster_id, uint32_t round);
// The same for a job that was itself a restored copy of `first` when the backup was taken.
std::string RestoreKeyPrefix(std::string_view cluster_id, uint32_t round, JobId first);
// The jobs that a job with this key is a copy of, in any round. Empty for any other key. The last
// is the oldest.
std::vector<JobId> IdsInRestoreKey(std::string_view cluster_id, std::string_view key);
// Replaces the job's dedup key with one that keeps its round from adding it again. `name`
// stands for the job in the cluster that was backed up.
void SetRestoreKey(std::string_view prefix, std::string_view name, v1::JobSpec* spec);

// The same in RestoredJob, which leaves the dedup key. REQUIRES: kLevelOfRestoreKeys.
void MarkAsRestored(std::string_view prefix, std::string_view name, v1::JobSpec* spec);
// Gives the spec the key of a stored job. `window`: what is left of it. It may be negative.
void SetSavedKey(std::string_view key, DedupScope scope, absl::Duration window, v1::JobSpec* spec);
// Adds the ids under which push queues have sent the job, and the subscribers that have it.
void AddReceipts(const Provenance& provenance, v1::JobSpec* spec);

// REQUIRES: the payload comes from DecodePayload, which has checked it.
Provenance ProvenanceOfSaved(const PayloadView& payload);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_BACKUP_RESTORED_SPEC_H_

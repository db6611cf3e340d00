// One job of an enqueue or a tick, as bytes: its spec, payload size, digest and payload. Internal
// to server/engine/codec. Layout: FORMAT.md, "Command".

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_JOB_SPEC_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_JOB_SPEC_CODEC_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"

namespace holdfast {

// Appends the spec and `payload_size`. The caller appends the digest and the payload.
void PutJobSpec(std::string* out, const JobSpec& spec, size_t payload_size);
// Reads all four parts. False if they are malformed.
bool ReadJobSpec(ByteReader* in, JobSpec* job, std::string_view* payload);

inline FeatureLevel LevelOfJobSpec(const JobSpec& spec) {
  if (!spec.restore_key.empty()) return kLevelOfRestoreKeys;
  if (spec.or_queue_window) return kLevelOfLeastWindows;
  if (spec.dedup_scope == DedupScope::kNaming) return kLevelOfNamingKeys;
  // Generated from queue/model/job_fields.toml (levels). Do not edit.
  if (!spec.group.empty()) return kLevelOfGroups;
  if (spec.keep_seconds != 0) return kLevelOfHistory;
  if (spec.max_delay != LogDuration()) return kLevelOfMaxDelay;
  if (spec.dedup_scope != DedupScope::kWindow) return kLevelOfUniqueJobs;
  if (spec.on_repeat != OnRepeat::kKeep) return kLevelOfUniqueJobs;
  // End of generated code.
  return kFirstLevel;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_JOB_SPEC_CODEC_H_

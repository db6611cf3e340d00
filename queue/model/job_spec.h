// A job that a command adds (command.h). String views point into that command's buffer.
//
// Plain data.

#ifndef HOLDFAST_QUEUE_MODEL_JOB_SPEC_H_
#define HOLDFAST_QUEUE_MODEL_JOB_SPEC_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/types.h"
#include "queue/model/command_warning.h"
#include "queue/model/job.h"

namespace holdfast {

// Ids are below it: whoever holds numbers as doubles holds them exactly.
inline constexpr uint64_t kJobIdEnd = uint64_t{1} << 53;

// What another system, which kept the job until now, knows of it.
struct JobPast {
  // Its id there, which it keeps: of this shard, above all ids drawn so far, below kJobIdEnd; else
  // kInvalidArgument. 0: it gets the next one.
  JobId id;
  LogTime created;    // a time that is still to come counts as this entry's
  LogDuration delay;  // the one last asked for; the spec's is what remains of it
  uint32_t reserves = 0;
  uint32_t timeouts = 0;
  uint32_t releases = 0;
  uint32_t buries = 0;
  uint32_t kicks = 0;

  auto operator<=>(const JobPast&) const = default;
};

// The effect of an enqueue whose dedup key is taken.
enum class OnRepeat : uint8_t {
  kKeep = 0,
  kReplace = 1,  // an earlier job that is ready or delayed is deleted; the new one gets a new id
};

struct JobSpec {
  uint32_t priority = 0;
  LogDuration delay;           // 0: ready at once
  LogDuration lease;           // 0: the queue's default
  LogDuration ttl;             // 0: the queue's; Max(): none
  std::string_view dedup_key;  // empty: none
  uint32_t payload_size_bytes = 0;
  uint64_t payload_digest = 0;
  LogDuration dedup_window = {};  // of this job's key; 0: the queue's; at most kDedupWindowMax
  bool buried = false;            // it begins buried (kByWorker); its delay is remembered only
  std::optional<JobPast> past = std::nullopt;
  DedupScope dedup_scope = DedupScope::kWindow;  // both are ignored without a dedup key
  OnRepeat on_repeat = OnRepeat::kKeep;
  // The queue's dedup window applies if it is longer than `dedup_window`. Only in an enqueue that
  // is not pending, from kLevelOfLeastWindows on.
  bool or_queue_window = false;
  // At most kKeepFinishedMax. A repeat raises that of the earlier job to this, if that is still in
  // the queue. A job gets the longer of its own and that of the job which it replaces.
  uint32_t keep_seconds = 0;
  std::string_view group = {};  // at most kGroupNameBytesMax; empty: none
  // Not 0: a job that replaces another takes over its `created`, and any job is ready this long
  // after `created` at the latest. Its `delay` then counts from `created`. Ignored without a dedup
  // key and kReplace, and if the job begins buried.
  LogDuration max_delay = {};
  // Only in an enqueue (queue/commands/restored_keys.h). At most kDedupKeyBytesMax. Empty: none.
  std::string_view restore_key = {};
  // Not logged: the codec derives it from the payload (ContentDigest). Use ContentOf.
  uint64_t content_digest = 0;
  // Generated from queue/model/job_fields.toml (members). Do not edit.
  // End of generated code.
};

// Equal for jobs whose payloads differ only in their trace context or in what the server has added.
// Valid for a job with DedupScope::kNaming, and for those of a guarded enqueue with a request id.
inline uint64_t ContentOf(const JobSpec& spec) {
  return spec.content_digest != 0 ? spec.content_digest : spec.payload_digest;
}

inline FirstWait FirstWaitOf(const JobSpec& spec) {
  if (spec.buried) return {};
  const bool is_cut = spec.max_delay != LogDuration() && spec.max_delay < spec.delay;
  return {.delay = is_cut ? spec.max_delay : spec.delay, .ttl = spec.ttl};
}

// What an AddressedJob is (workflow.h). The numbers are stored. All but the first have a ChildKey
// as their dedup key, with the scope kDone.
enum class JobRole : uint8_t {
  kPlain = 0,
  kChild = 1,
  kWaitingChild = 2,  // Kinship::stays_buried
  kCancel = 3,        // no job: it cancels the child that has its key
};

// A new job together with its queue. The codec makes these (addressed_job_codec.h).
struct AddressedJob {
  std::string_view queue = {};
  JobSpec spec = {};
  bool joins_batch = false;       // that of the job which is completed, if it has one
  std::string_view payload = {};  // encoded; the machine does not read it
  std::string_view bytes = {};    // all of the above, encoded: the payload of its outbox entry
  uint64_t digest = 0;            // of `bytes`
  JobRole role = JobRole::kPlain;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_JOB_SPEC_H_

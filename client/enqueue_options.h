// What Client::Enqueue takes and returns. JobSpec in proto/holdfast/v1/job.proto has the ranges.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_CLIENT_ENQUEUE_OPTIONS_H_
#define HOLDFAST_CLIENT_ENQUEUE_OPTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

// An attribute whose value may be any bytes. It counts towards the body's limit.
struct TypedJobAttribute {
  std::string name = {};
  std::string type = {};  // such as "Number" or "Binary"
  std::string value = {};
};

struct EnqueueOptions {
  // Generated from queue/model/job_fields.toml (options). Do not edit.
  // How long the job waits before it is ready. Default: ready at once.
  absl::Duration delay = {};
  // The smallest number comes first. Default: 1024.
  std::optional<uint32_t> priority = {};
  // How long a worker may hold the job before it must renew the lease. Default: the queue's.
  absl::Duration lease = {};
  // How long after the enqueue the job is still worth doing. Default: the queue's.
  absl::Duration ttl = {};
  // Small facts about the job, which workers get with its body. Default: none.
  std::map<std::string, std::string> attributes = {};
  // While the key is taken, an enqueue returns the earlier job's id or replaces that job. Default:
  // no deduplication.
  std::string dedup_key = {};
  // How long the queue remembers the job's dedup key. Default: the queue's.
  absl::Duration dedup_window = {};
  // How long the dedup key counts: for the window, while the job waits, or until it is done.
  // Default: as window, but the key names its job until that has finished.
  v1::DedupScope dedup_scope = v1::DEDUP_SCOPE_UNSPECIFIED;
  // Whether to keep or replace a waiting job with the same dedup key. Default: keep.
  v1::OnRepeat on_repeat = v1::ON_REPEAT_UNSPECIFIED;
  // The job's group, such as a tenant. The groups of a queue take turns. Default: none.
  std::string group = {};
  // Keeps a record of the finished job for at least this long. Default: as long as the queue does.
  absl::Duration keep_finished = {};
  // When the job becomes ready, instead of a delay. A time in the past means now. Default: the
  // delay applies.
  std::optional<absl::Time> run_at = {};
  // If repeats replace the job: the longest that they can put it off. Default: no limit.
  absl::Duration max_delay = {};
  // Attributes that are binary, large or have a type. They count towards the body's limit. Default:
  // none.
  std::vector<TypedJobAttribute> typed_attributes = {};
  // End of generated code.
};

// One job of Client::EnqueueItems.
struct EnqueueItem {
  std::string body = {};
  EnqueueOptions options = {};
};

struct EnqueuedJob {
  uint64_t id = 0;         // for a duplicate, the id of the earlier job
  bool duplicate = false;  // the dedup_key was taken, so nothing was added
  bool replaced = false;   // the job replaced a waiting job with the same dedup_key
};

v1::JobSpec SpecWithoutBody(const EnqueueOptions& options);
// Also sets the matching delay, for servers that do not know run_at.
void SetRunAt(absl::Time time, v1::JobSpec* spec);

// INVALID_ARGUMENT names a dedup key, a group or an attribute that is not UTF-8. A server cannot
// parse a request with such text, so it could not say what is wrong.
absl::Status CheckJobText(const v1::JobSpec& spec);

// Whether several jobs with these options would be dropped as duplicates of the first one. With
// ON_REPEAT_REPLACE, a shared key is deliberate: only the latest job should run.
bool DropsAllButFirst(const v1::JobSpec& spec);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_ENQUEUE_OPTIONS_H_

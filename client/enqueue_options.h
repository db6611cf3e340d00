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
  absl::Duration delay = {};              // until the job is ready
  std::optional<uint32_t> priority = {};  // 0 is the most urgent; default 1024
  absl::Duration lease = {};              // zero: the queue's
  absl::Duration ttl = {};                // zero: the queue's
  std::map<std::string, std::string> attributes = {};

  // While the key is taken, an enqueue returns the earlier job's id or replaces that job.
  std::string dedup_key = {};
  absl::Duration dedup_window = {};  // zero: the queue's
  v1::DedupScope dedup_scope = v1::DEDUP_SCOPE_UNSPECIFIED;
  v1::OnRepeat on_repeat = v1::ON_REPEAT_UNSPECIFIED;

  // Such as a tenant. The groups of a queue take turns. Empty: none.
  std::string group = {};

  // Keeps a record of the finished job for this long, or as long as the queue does if that is more.
  absl::Duration keep_finished = {};
  // When the job becomes ready, instead of `delay`. A time in the past means now.
  std::optional<absl::Time> run_at = {};
  // With ON_REPEAT_REPLACE: the longest that repeats can put the job off. Zero: no limit.
  absl::Duration max_delay = {};

  std::vector<TypedJobAttribute> typed_attributes = {};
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

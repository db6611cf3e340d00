// The options of Client::Enqueue. JobSpec in proto/holdfast/v1/job.proto has the ranges.
//
// Thread-safety: a value.

#ifndef HOLDFAST_CLIENT_ENQUEUE_OPTIONS_H_
#define HOLDFAST_CLIENT_ENQUEUE_OPTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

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
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_ENQUEUE_OPTIONS_H_

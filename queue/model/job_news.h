// What a caller that waits for a job must hear of. It is no part of the state.
//
// Plain data.

#ifndef HOLDFAST_QUEUE_MODEL_JOB_NEWS_H_
#define HOLDFAST_QUEUE_MODEL_JOB_NEWS_H_

#include <cstdint>

#include "base/types.h"
#include "queue/model/job.h"

namespace holdfast {

struct JobNews {
  enum class Kind : uint8_t {
    kProgress,
    kBuried,  // it may become a dead letter in the same command
    kLeft,    // of a purged job: when it is collected
  };

  JobId job = {};
  Kind kind = Kind::kLeft;
  Ending ending = Ending::kNone;  // with kLeft
  JobId successor = {};           // with Ending::kReplaced

  bool operator==(const JobNews&) const = default;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_JOB_NEWS_H_

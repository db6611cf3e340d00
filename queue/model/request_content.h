// Distinguishes a retry from a request id that is used again for other jobs.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_REQUEST_CONTENT_H_
#define HOLDFAST_QUEUE_MODEL_REQUEST_CONTENT_H_

#include <cstdint>

#include "queue/model/command.h"
#include "queue/model/feature_level.h"

namespace holdfast {

// A hash of an enqueue's payloads. It is stored, so it can never change. 0 for other commands, for
// an id in a slot or a series, and below kLevelOfRequestContents. From kLevelOfGuards on, it is 0
// unless the enqueue is guarded, and covers each job's ContentOf.
uint64_t RequestContentOf(const Command& command, FeatureLevel level);

// False for a hash from below kLevelOfGuards, which differs if a retry has a new trace context.
inline bool IsComparableContent(uint64_t content) { return content != 0 && content % 2 == 0; }

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_REQUEST_CONTENT_H_

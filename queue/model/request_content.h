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
// an id in a slot or a series, and below kLevelOfRequestContents.
uint64_t RequestContentOf(const Command& command, FeatureLevel level);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_REQUEST_CONTENT_H_

// An SQS queue's DelaySeconds, which is kept in a label.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_SQS_DELAY_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_SQS_DELAY_H_

#include <cstdint>

#include "queue/model/queue_options.h"

namespace holdfast {

inline constexpr int64_t kSqsDelaySecondsMax = 315'360'000;

// The delay of new messages. An invalid label counts as 0.
int64_t SqsDelaySecondsOf(const QueueOptions& options);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_SQS_DELAY_H_

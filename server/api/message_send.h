// Messages to jobs, restarts and cleanups, between the API and commands.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_SEND_H_
#define HOLDFAST_SERVER_API_MESSAGE_SEND_H_

#include <cstddef>

#include "proto/holdfast/v1/settle.pb.h"
#include "queue/model/command.h"
#include "server/api/failure.h"
#include "server/api/message_step.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {

// The command points into `request` and `parts`.
Violation ToCommand(const v1::SendMessageRequest& request, size_t body_bytes_max,
                    EncodedParts* parts, Command* out);

// Reads the fields that only kMessage, kRestart and kOnAbort have. REQUIRES: `out` has its kind.
Violation ReadStepExtras(const v1::Step& step, EncodedParts* parts, StepView* out);
void FillStepExtras(const StepView& step, v1::Step* out);

// Only a restart may have steps of the kinds kRestart and kMessage.
Violation CheckRestartSteps(const CompleteCommand& command);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_SEND_H_

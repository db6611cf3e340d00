// The steps and children of workflows, between messages and commands.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_STEP_H_
#define HOLDFAST_SERVER_API_MESSAGE_STEP_H_

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/types.h"
#include "proto/holdfast/v1/settle.pb.h"
#include "queue/model/command.h"
#include "server/api/failure.h"

namespace holdfast {

// What a command points into, apart from its request.
using EncodedParts = std::deque<std::string>;

Violation CheckStepName(std::string_view field, std::string_view name);

// These append to the command's lists, and keep the bytes in `parts`. ReadChildren adds a step for
// each new child. REQUIRES: the command has its lease, its mode and its wait. Cancels come last.
Violation ReadSteps(const google::protobuf::RepeatedPtrField<v1::Step>& steps, EncodedParts* parts,
                    CompleteCommand* out);
Violation ReadChildren(const google::protobuf::RepeatedPtrField<v1::Child>& children,
                       size_t body_bytes_max, EncodedParts* parts, CompleteCommand* out);
Violation ReadCancels(const google::protobuf::RepeatedPtrField<v1::ChildRef>& children,
                      EncodedParts* parts, CompleteCommand* out);

// The command points into `request`. With a key, it has no job yet.
Violation ToCommand(const v1::FinishJobRequest& request, Command* out);

// `shift`: WallShift::Now(). DataLoss if the row is malformed.
absl::Status FillStep(std::string_view row, size_t result_bytes_max, LogDuration shift,
                      v1::Step* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_STEP_H_

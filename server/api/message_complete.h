// Complete requests to commands, and their outcomes to the result of one lease; for the unary call
// and for the settlement of Work.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_COMPLETE_H_
#define HOLDFAST_SERVER_API_MESSAGE_COMPLETE_H_

#include <cstddef>
#include <optional>

#include "proto/holdfast/v1/settle.pb.h"
#include "queue/model/command.h"
#include "server/api/failure.h"
#include "server/api/message_settle.h"
#include "server/api/message_step.h"
#include "server/engine/engine.h"

namespace holdfast {

// Both make a CompleteCommand, which points into `request` and into `parts`.
Violation ToCommand(const v1::CompleteRequest& request, size_t body_bytes_max, EncodedParts* parts,
                    Command* out);
Violation ToCommand(const v1::AddStepsRequest& request, size_t body_bytes_max, EncodedParts* parts,
                    Command* out);

// The settlement that ends a lease in the same way.
SettleKind SettleKindOf(v1::CompleteMode mode);

// As WholeFailure, for a Complete with so many follow-ups. Without a failure, it removes their
// items, so `result` is that of a settlement with one lease.
std::optional<Failure> ReduceToLease(size_t follow_ups, ExecuteResult* result);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_COMPLETE_H_

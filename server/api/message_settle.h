// Delete, Release, Touch and Bury requests to commands, and outcomes to their results; for the
// unary calls and for the settlements of Work.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_SETTLE_H_
#define HOLDFAST_SERVER_API_MESSAGE_SETTLE_H_

#include <google/protobuf/repeated_field.h>

#include <cstdint>

#include "proto/holdfast/v1/settle.pb.h"
#include "proto/holdfast/v1/work.pb.h"
#include "queue/model/command.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"

namespace holdfast {

enum class SettleKind : uint8_t { kDelete = 0, kRelease = 1, kTouch = 2, kBury = 3 };

// The command may point into the request.
Violation ToCommand(const v1::DeleteRequest& request, Command* out);
Violation ToCommand(const v1::ReleaseRequest& request, Command* out);
Violation ToCommand(const v1::TouchRequest& request, Command* out);
Violation ToCommand(const v1::BuryRequest& request, Command* out);

// Any of the four; message_complete.h has the fifth. `leases`: how many there are.
Violation ToCommand(const v1::Settlement& settlement, Command* out, SettleKind* kind,
                    size_t* leases);

void FillLeaseResults(SettleKind kind, const ExecuteResult& result, LogDuration shift,
                      google::protobuf::RepeatedPtrField<v1::LeaseResult>* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_SETTLE_H_

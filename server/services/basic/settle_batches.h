// Lets the settlements of a busy worker share an entry of the log with each other, and with the
// reserve that refills their slots. An entry costs the nodes about as much as ten jobs.
//
// Settlements form a series if they have the same connection, Reserve call and queue. While a
// series has few in flight, each one goes out at the end of the read that brought it. Otherwise,
// the next batch waits for those in flight, and then for as long again, or until it has half of the
// worker's slots. So the worker runs one half while the nodes commit the other.
//
// Bounds: a settlement waits at most kSettleWaitMicrosMax. An idle series takes no memory.
// Thread-safety: call it on the call's loop. `done` runs on any thread.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_SETTLE_BATCHES_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_SETTLE_BATCHES_H_

#include <cstdint>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "rpc/call.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"
#include "server/services/basic/basic_messages.h"

namespace holdfast {

inline constexpr int64_t kSettleWaitMicrosMax = 50'000;

// Gets the failure of the command, or else the code of the settlement's lease.
using SettledFn = absl::AnyInvocable<void(const std::optional<Failure>&, OutcomeCode) &&>;

// Executes `settlement->body`. The pointers stay valid until `done`.
void SettleInBatch(Engine* engine, const rpc::Call* call, const BasicSettlement* settlement,
                   SettledFn done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_SETTLE_BATCHES_H_

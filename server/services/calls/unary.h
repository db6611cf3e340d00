// The shape that most unary methods share: a command, executed, and its outcome told.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_CALLS_UNARY_H_
#define HOLDFAST_SERVER_SERVICES_CALLS_UNARY_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>

#include "queue/model/command.h"
#include "rpc/call.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"

namespace holdfast {

inline ClientKey ClientOf(const rpc::Call* call) {
  return ClientKey(reinterpret_cast<uintptr_t>(&call->connection()));
}

inline void Refuse(rpc::Call* call, const FieldError& error) {
  call->Finish(FailureOf(error).ToGrpc());
}

// Executes the command; then `tell(outcome)`, or `tell(result)`, fills the response, which must
// live until the call is finished. `items`: how many the outcome must have.
template <class Tell>
void ExecuteUnary(Engine* engine, rpc::Call* call, const Command& command, size_t items,
                  Tell tell) {
  engine->Execute(
      command,
      [call, items, tell](const ExecuteResult& result) {
        if (const auto failure = WholeFailure(result, items)) {
          call->Finish(failure->ToGrpc());
          return;
        }
        if constexpr (std::is_invocable_v<Tell, const ExecuteResult&>) {
          tell(result);
        } else {
          tell(result.outcome);
        }
        call->Finish(grpc::Status::OK);
      },
      ClientOf(call));
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_CALLS_UNARY_H_

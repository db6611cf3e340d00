// The one hook that sees every call of every transport, for authentication and auditing.
//
// Thread-safety: called on each call's loop, so from several threads. It must not block.

#ifndef HOLDFAST_RPC_GUARD_H_
#define HOLDFAST_RPC_GUARD_H_

#include <cstddef>

#include "rpc/call.h"

namespace holdfast::rpc {

class Guard {
 public:
  // The headers of a call to a known method have arrived, and no message has been parsed. An
  // error ends the call. The guard may keep `call` until OnEnd, to abort it from any thread.
  virtual grpc::Status OnCall(Call* call) = 0;
  // A request, or one message of a stream, before the handler acts on it. Streams between nodes
  // skip this step. An error refuses the message.
  virtual grpc::Status OnMessage(Call* call, const Message& message, size_t size_bytes) = 0;
  // Follows each OnCall exactly once. `status` is the handler's if the handler ran, even if the
  // client never saw it. `request` is the parsed request of a unary call, or nullptr.
  virtual void OnEnd(Call* call, const Message* request, const grpc::Status& status) = 0;

 protected:
  ~Guard() = default;
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_GUARD_H_

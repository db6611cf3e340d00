// A unary call from inside the process, such as one of the JSON API. It passes the same checks and
// the same guard as a call from the network.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_RPC_LOCAL_CALL_H_
#define HOLDFAST_RPC_LOCAL_CALL_H_

#include <functional>
#include <memory>
#include <string>

#include "rpc/call.h"
#include "rpc/method_table.h"

namespace holdfast::rpc {

struct LocalRequest {
  const Method* method = nullptr;  // unary
  std::shared_ptr<Connection> connection;
  std::string authorization;
  // Writes the request. It runs only if the guard admits the call, and an error ends the call.
  std::function<grpc::Status(std::string* encoded)> encode;
  // Called once, on the loop. It is destroyed when the handler has finished, which is later if the
  // call is aborted. The loop must run until then.
  std::function<void(const grpc::Status&, const std::string& response)> done;
};

// The result is for Call::Abort, which cancels the call.
std::weak_ptr<Call> StartLocalCall(const MethodTable* table, Executor* loop, LocalRequest request);

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_LOCAL_CALL_H_

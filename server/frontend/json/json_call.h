// One call of the JSON API, from its HTTP request until its handler has finished. It passes the
// same checks and the same guard as a call of gRPC.
//
// It runs on its connection's loop. Only a large request or response goes to the converter's
// thread, so that it cannot delay Raft or a health check.
//
// Thread-safety: bound to the request's loop. Ownership: it keeps itself alive until it is done.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_JSON_CALL_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_JSON_CALL_H_

#include <atomic>
#include <cstddef>
#include <functional>

#include "base/executor.h"
#include "rpc/method_table.h"
#include "rpc/service.h"
#include "rpc/usage.h"
#include "server/net/http/http_message.h"

namespace holdfast {

// What all calls share. It outlives them.
struct JsonCallEnvironment {
  const rpc::MethodTable* table = nullptr;
  Executor* converter = nullptr;
  // True if the cluster rejects a request id that returns with other jobs. Until then, the header
  // Idempotency-Key is ignored, because it could drop them.
  std::function<bool()> compares_requests;
  rpc::Usage usage;  // each call has a token
  std::atomic<size_t> request_bytes = 0;
  // Their clients have gone, but their handlers still run. Every other call has a connection.
  std::atomic<size_t> abandoned_calls = 0;
};

struct JsonMethod {
  const rpc::Method* served = nullptr;  // unary
  bool allows_get = false;
  // The handler must learn whether its response was delivered.
  bool hands_out_jobs = false;
};

HttpCancel StartJsonCall(JsonCallEnvironment* environment, const JsonMethod& method,
                         HttpRequest&& request, HttpRespond&& respond);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_JSON_CALL_H_

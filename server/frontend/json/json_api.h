// The HTTP/JSON form of the public API (docs/http.md). Each request becomes a call on the method
// table of this node's gRPC server, so both forms share their guard, validation, limits and errors.
//
// Bounds: 128 MiB of requests in flight, and 10,000 calls that have outlived their clients. Beyond
// either, new calls get OVERLOADED. The limit on connections bounds the other calls.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_JSON_API_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_JSON_API_H_

#include <functional>
#include <string>

#include "absl/base/call_once.h"
#include "absl/container/flat_hash_map.h"
#include "rpc/method_table.h"
#include "server/frontend/json/json_call.h"
#include "server/net/event_loop.h"
#include "server/net/http/http_message.h"

namespace holdfast {

class JsonApi {
 public:
  // `compares_requests`: see JsonCallEnvironment. It is called on any thread.
  JsonApi(const rpc::MethodTable* table, std::function<bool()> compares_requests);
  // Waits for the calls in flight. REQUIRES: the HTTP server has stopped, and the gRPC server and
  // the loops still run.
  ~JsonApi();

  // An HttpHandler for the paths under kApiPathPrefix.
  HttpCancel Handle(HttpRequest&& request, HttpRespond&& respond);

 private:
  void ListMethods();

  JsonCallEnvironment environment_;
  absl::once_flag listed_;  // at the first request, because descriptors take memory
  absl::flat_hash_map<std::string, JsonMethod> methods_;  // by path
  EventLoop converter_{"http_json"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_JSON_API_H_

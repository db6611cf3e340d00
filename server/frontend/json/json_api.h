// The HTTP/JSON form of the public API (docs/http.md). Each request becomes a call on the method
// table of this node's gRPC server, so both forms share their guard, validation, limits and errors.
//
// JSON is converted on a separate thread: a large body must not delay a health check.
//
// Bounds: 10,000 calls and 128 MiB of their requests in flight; beyond that, OVERLOADED.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_JSON_API_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_JSON_API_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "rpc/method_table.h"
#include "server/net/event_loop.h"
#include "server/net/http/http_message.h"

namespace holdfast {

class JsonApi {
 public:
  explicit JsonApi(const rpc::MethodTable* methods) : methods_(methods) {}
  // Waits for the calls in flight. REQUIRES: they were cancelled, and the gRPC server still runs.
  ~JsonApi();

  // An HttpHandler for the paths under kApiPathPrefix.
  HttpCancel Handle(HttpRequest request, HttpRespond respond);

 private:
  struct Call;

  // nullopt: the call is counted as in flight. Otherwise, the refusal.
  std::optional<HttpResponse> Admit(const Call& call, const HttpRequest& request);
  void Begin(const std::shared_ptr<Call>& call, HttpRequest request);
  void End(size_t bytes);

  const rpc::MethodTable* const methods_;
  absl::Mutex mutex_;
  size_t calls_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  EventLoop loop_{"http_json"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_JSON_API_H_

// Downloads a small JSON document with the HTTP client of pushes, on a thread of its own. It
// follows no redirect. The operator chooses the URL, so --push-allow does not apply.
//
// Bounds: one fetch at a time, of kTimeoutMicros and Options::bytes_max.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_DOCUMENT_FETCHER_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_DOCUMENT_FETCHER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/net/event_loop.h"
#include "server/net/http_client/push_proxy.h"
#include "server/net/http_client/push_resolver.h"

namespace holdfast {

class DocumentFetcher {
 public:
  static constexpr int64_t kTimeoutMicros = 10'000'000;

  // Each fetch reads the files again.
  struct Options {
    std::string url = {};         // https, or http on loopback
    std::string ca_file = {};     // the only roots to trust. "": the system's
    std::string ca_flag = {};     // the flag for ca_file, which errors name
    std::string token_file = {};  // holds a bearer token. "": none is sent
    size_t bytes_max = 0;
    PushResolver::MakeNames make_names = nullptr;
    std::optional<PushProxy> proxy = std::nullopt;  // it gets the host's name, and resolves it
  };
  // The complete body of an answer with status 200, or the reason why there is none.
  using Done = std::function<void(absl::StatusOr<std::string>)>;

  // Checks the URL and the files, without any traffic. Errors quote neither the URL nor the token.
  static absl::Status Check(const Options& options);

  explicit DocumentFetcher(Options options);
  // Fails a running fetch at once.
  ~DocumentFetcher();

  // Never blocks. Calls `done` once, on the fetcher's thread. Fails a fetch that is still running.
  void Fetch(Done done);

 private:
  class Worker;

  EventLoop loop_{"fetch"};
  std::unique_ptr<Worker> worker_;  // on the loop
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_DOCUMENT_FETCHER_H_

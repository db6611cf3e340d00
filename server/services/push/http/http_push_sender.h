// Sends pushes over HTTP/1.1, with libcurl. It follows no redirect.
//
// Its thread starts with the first push. Until then it has no descriptor either.
//
// Bounds: those of PushPool and PushAnswerReader. The pushers bound the requests in flight.
// Thread-safety: Send is thread-safe. Call the rest from one thread.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_HTTP_HTTP_PUSH_SENDER_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_HTTP_HTTP_PUSH_SENDER_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "server/config/push_allow.h"
#include "server/net/connection_limit.h"
#include "server/net/http_client/push_proxy.h"
#include "server/net/http_client/push_resolver.h"
#include "server/net/http_client/push_trust.h"
#include "server/net/lazy_loop.h"
#include "server/net/tls/pem.h"
#include "server/services/push/push_sender.h"

namespace holdfast {

class HttpPushSender final : public PushSender {
 public:
  struct Options {
    std::string cluster_id = {};
    PushAllowList allowed = {};
    CertificateList more_roots = {};
    ConnectionLimit* places = nullptr;  // outlives Stop
    size_t connections_max = 0;
    PushResolver::MakeNames make_names = nullptr;
    std::optional<PushProxy> proxy = std::nullopt;
    PushClientCertificateSource client_certificate = nullptr;  // for receivers, not for the proxy
  };

  explicit HttpPushSender(Options options);
  ~HttpPushSender() override;

  // Where IronMQ's receivers reach this node. REQUIRES: nothing was sent yet.
  void SetBaseUrl(std::string url);
  void Send(PushAttempt attempt, PushAnswered done) override;
  // Answers the requests in flight as unsent, and ends the thread. Send does the same from then on,
  // before it returns.
  void Stop();

 private:
  class Worker;

  Options options_;  // until the worker takes them
  std::string base_url_;
  absl::Mutex mutex_;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
  LazyLoop loop_{"push"};
  std::unique_ptr<Worker> worker_;  // on the loop
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_HTTP_HTTP_PUSH_SENDER_H_

// One connection to a receiver, which carries one request at a time.
//
//   Start ─▶ resolving ─▶ [resolving the proxy] ─▶ running ─▶ idle ─┐
//                ▲                                  │   ▲           │ Start
//                └──────────────────────────────────┘   └───────────┘
//                       a kept socket was dead
//
// libcurl does the running: it connects, opens the tunnel, shakes hands, and exchanges the request
// and the response. The request's deadline covers all steps. An idle connection ends when the
// receiver closes it, or after 30 s.
//
// Thread-safety: loop-bound. Ownership: a shared_ptr owns it. The parts outlive it.

#ifndef HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_CONNECTION_H_
#define HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_CONNECTION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/earliest_timer.h"
#include "server/config/push_allow.h"
#include "server/net/http_client/answer_reader.h"
#include "server/net/http_client/curl_link.h"
#include "server/net/http_client/push_answer.h"
#include "server/net/http_client/push_proxy.h"
#include "server/net/http_client/push_request.h"
#include "server/net/http_client/push_resolver.h"
#include "server/net/http_client/push_url.h"

namespace holdfast {

class PushConnection final : public std::enable_shared_from_this<PushConnection>,
                             private CurlLink::Owner,
                             private PushResolver::Waiter {
 public:
  // The connection calls these before it answers a request.
  struct Hooks {
    std::function<void()> on_idle = nullptr;
    std::function<void()> on_end = nullptr;  // once; it has closed its socket
  };

  // Uses only the scheme, the host and the port of `url`.
  PushConnection(const PushClientParts* parts, PushUrl url, Hooks hooks);

  // May answer before it returns. REQUIRES: the connection is new or idle.
  void Start(PushRequest request);
  // Ends the connection. A request that has not failed with a status is answered as unsent.
  void Abort();

 private:
  enum class State : uint8_t { kIdle, kResolving, kResolvingProxy, kRunning, kEnded };

  void OnResolved(PushResolver::Addresses addresses) override;
  void OnRequestEnd() override;
  void OnIdleInput() override;
  void OnTimer();

  void Resolve();
  // Keeps the allowed addresses. Ends the connection and returns false if it may use none.
  bool Judge(const std::vector<PushAddress>& addresses);
  void Connect();
  void Run();
  // Looks after a running request at its deadline, and while it connects.
  void Supervise();
  // Returns false if the proxy has no other address of the receiver to try.
  bool TryNextTunnel();
  // Answers with what has arrived. Then the connection is idle or has ended.
  void Finish();
  void End(PushAnswer answer);
  void WakeAt(int64_t micros);
  int64_t now() const { return parts_.loop->MonotonicMicros(); }
  int64_t address_patience_micros() const;
  const std::string& resolved_host() const;
  std::string TimeoutText() const;

  const PushClientParts& parts_;
  const PushUrl url_;
  const Hooks hooks_;
  const PushProxy* const proxy_;  // null: it connects directly
  const bool names_host_;         // to the proxy, instead of an address
  State state_ = State::kIdle;
  int64_t due_micros_ = 0;  // when the current state needs attention
  EarliestTimer timer_;

  std::vector<PushAddress> addresses_;  // allowed, and not given up yet
  std::vector<PushAddress> proxy_addresses_;
  std::string tunnel_failure_;  // of the first address
  int64_t opened_micros_ = 0;
  bool is_kept_ = false;  // the link has carried an earlier request

  PushRequest request_;
  std::optional<PushAnswerReader> reader_;
  std::optional<CurlLink> link_;  // last: it uses the request and the reader
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP_CLIENT_PUSH_CONNECTION_H_

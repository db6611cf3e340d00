// One connection to a receiver, which carries one request at a time.
//
//   Start ─▶ resolving ─▶ connecting ─▶ handshake ─▶ exchange ─▶ idle ─┐
//                ▲          │    ▲                    │    ▲           │ Start
//                │          └────┘ next address       │    └───────────┘
//                └────────────────────────────────────┘ a kept socket was dead
//
// The allow list judges each address just before the socket is opened. The request's deadline
// covers all these steps. An idle connection ends when the receiver closes it, or after 30 s.
//
// Thread-safety: loop-bound. Ownership: a shared_ptr owns it. The parts outlive it.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_HTTP_PUSH_CONNECTION_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_HTTP_PUSH_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/log_limit.h"
#include "base/types.h"
#include "server/config/push_allow.h"
#include "server/net/event_loop.h"
#include "server/services/push/http/answer_reader.h"
#include "server/services/push/http/push_resolver.h"
#include "server/services/push/http/push_socket.h"
#include "server/services/push/http/push_trust.h"
#include "server/services/push/http/push_url.h"
#include "server/services/push/push_sender.h"

namespace holdfast {

struct PushRequest {
  std::string head = {};  // and the body, if that is small
  PayloadRef body = {};   // the rest
  LogDuration timeout = {};
  int64_t deadline_micros = 0;
  size_t success_bytes_max = 0;
  PushAnswered done = nullptr;
};

class PushConnection final : public std::enable_shared_from_this<PushConnection>,
                             private EventLoop::Watcher,
                             private PushResolver::Waiter {
 public:
  struct Parts {
    EventLoop* loop = nullptr;
    PushResolver* resolver = nullptr;
    PushTrust* trust = nullptr;
    const PushAllowList* allowed = nullptr;
    LogLimit* refusals = nullptr;  // of the allow list
  };
  // The connection calls these before it answers a request.
  struct Hooks {
    std::function<void()> on_idle = nullptr;
    std::function<void()> on_end = nullptr;  // once; it has closed its socket
  };

  PushConnection(const Parts* parts, PushUrl url, Hooks hooks);

  // May answer before it returns. REQUIRES: the connection is new or idle.
  void Start(PushRequest request);
  // Ends the connection. A request that has no status yet is answered as unsent.
  void Abort();

 private:
  enum class State : uint8_t { kIdle, kResolving, kConnecting, kHandshake, kExchange, kEnded };

  void OnResolved(PushResolver::Addresses addresses) override;
  void OnEvents(uint32_t events) override;
  void OnTurnEnd() override { OnEvents(0); }
  void OnTimer(int64_t at_micros);

  void Resolve();
  void TryNextAddress();
  void GiveUpAddress(const std::string& why);
  void Connect();
  void Handshake();
  void BeginExchange();
  void Exchange();
  void WriteRequest();
  // Reads until the socket blocks, ends or fails, or the answer is over (kDone).
  PushSocket::Step ReadAnswer();
  bool IsQuiet();
  // Answers with what has arrived, or else with `why`. Then the connection is idle or has ended.
  void Finish(std::string why);
  void End(PushAnswer answer);
  void CloseSocket();
  void WakeAt(int64_t micros);
  int64_t now() const { return parts_.loop->MonotonicMicros(); }
  bool has_sent_all() const { return sent_ == request_.head.size() + request_.body.bytes.size(); }

  const Parts& parts_;
  const PushUrl url_;
  const Hooks hooks_;
  State state_ = State::kIdle;
  int64_t due_micros_ = 0;            // when the current state is given up
  int64_t timer_micros_ = INT64_MAX;  // the earliest timer that is set

  std::vector<PushAddress> addresses_;  // allowed, and not given up yet; the current one first
  std::optional<PushSocket> socket_;
  int64_t opened_micros_ = 0;
  bool is_kept_ = false;  // the socket has carried an earlier request
  bool may_read_ = false;
  bool has_hung_up_ = false;

  PushRequest request_;
  size_t sent_ = 0;
  bool cannot_write_ = false;
  std::optional<PushAnswerReader> reader_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_HTTP_PUSH_CONNECTION_H_

#include "server/net/http_client/push_connection.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "base/logging.h"

namespace holdfast {
namespace {

constexpr int64_t kIdlePushConnectionMicros = 30'000'000;
// So that pushes follow a change in DNS.
constexpr int64_t kPushConnectionLifeMicros = 300'000'000;
// Timers cannot be cancelled, so this bounds how long those of an ended connection remain.
constexpr int64_t kPushTimerMicrosMax = 1'000'000;
// Enough for TCP to repeat a lost SYN once.
constexpr int64_t kSilentAddressMicrosMax = 1'500'000;
// The timeout has room for this many silent addresses.
constexpr int64_t kAddressSharesMax = 4;

}  // namespace

PushConnection::PushConnection(const PushClientParts* parts, PushUrl url, Hooks hooks)
    : parts_(*parts),
      url_(std::move(url)),
      hooks_(std::move(hooks)),
      proxy_(parts->proxy == nullptr || parts->proxy->exempt.Covers(url_.host, url_.port)
                 ? nullptr
                 : parts->proxy),
      names_host_(proxy_ != nullptr && (proxy_->sends_names || parts->allowed == nullptr)) {}

void PushConnection::Start(PushRequest request) {
  CHECK(state_ == State::kIdle);
  const std::shared_ptr<PushConnection> alive = shared_from_this();
  request_ = std::move(request);
  is_kept_ = link_.has_value();
  return is_kept_ ? Run() : Resolve();
}

void PushConnection::Abort() {
  const std::shared_ptr<PushConnection> alive = shared_from_this();
  if (state_ == State::kRunning && reader_->status_code() >= 300) Finish();
  if (state_ == State::kEnded) return;
  End({.text = "the node is stopping",
       .is_unsent = true,
       .was_interrupted = state_ == State::kRunning && link_->is_established()});
}

const std::string& PushConnection::resolved_host() const {
  return state_ == State::kResolvingProxy ? proxy_->url.host : url_.host;
}

void PushConnection::Resolve() {
  // Without an allow list, the node has no use for the addresses behind a proxy.
  state_ = names_host_ && parts_.allowed == nullptr ? State::kResolvingProxy : State::kResolving;
  WakeAt(request_.deadline_micros);
  parts_.resolver->Resolve(resolved_host(), this);
}

void PushConnection::OnResolved(PushResolver::Addresses addresses) {
  const std::shared_ptr<PushConnection> alive = shared_from_this();
  const bool is_proxy = state_ == State::kResolvingProxy;
  if (!addresses.ok()) {
    return End({.text = absl::StrCat(is_proxy ? "the proxy: " : "", addresses.status().message()),
                .is_unsent = absl::IsResourceExhausted(addresses.status())});
  }
  if (is_proxy) {
    proxy_addresses_ = *std::move(addresses);
    return Connect();
  }
  if (!Judge(*addresses)) return;
  if (proxy_ == nullptr) return Connect();
  state_ = State::kResolvingProxy;
  parts_.resolver->Resolve(resolved_host(), this);
}

bool PushConnection::Judge(const std::vector<PushAddress>& addresses) {
  absl::Status refusal;
  addresses_.clear();
  for (const PushAddress& address : addresses) {
    const absl::Status status =
        parts_.allowed == nullptr ? absl::OkStatus() : parts_.allowed->Check(address, url_.port);
    if (status.ok()) addresses_.push_back(address);
    refusal.Update(status);
  }
  // A proxy that gets the name may choose any of its addresses.
  if (names_host_ ? refusal.ok() : !addresses_.empty()) return true;
  if (parts_.refusals->Count() > 0) {
    LogEvent(Severity::kWarning, "push_refused",
             absl::StrCat("pushes to ", url_.authority, " are not sent: ", refusal.message()));
  }
  End({.text = absl::StrCat("not sent: ", refusal.message())});
  return false;
}

void PushConnection::Connect() {
  CurlLink::Way way = {.proxy = proxy_,
                       .addresses = proxy_ == nullptr ? addresses_ : proxy_addresses_};
  if (proxy_ != nullptr && !names_host_) way.tunnel_end = addresses_.front();
  link_.emplace(&parts_, &url_, std::move(way), static_cast<CurlLink::Owner*>(this));
  opened_micros_ = now();
  Run();
  WakeAt(std::min(due_micros_, opened_micros_ + address_patience_micros()));
}

void PushConnection::Run() {
  state_ = State::kRunning;
  link_->Send(request_, &reader_.emplace(request_.success_bytes_max));
  WakeAt(request_.deadline_micros);
}

int64_t PushConnection::address_patience_micros() const {
  return std::min(kSilentAddressMicrosMax, request_.timeout.micros() / kAddressSharesMax);
}

void PushConnection::Supervise() {
  const int64_t deadline = request_.deadline_micros;
  if (now() >= deadline) {
    // If this thread was held up, a response that came in time may wait in the socket.
    if (link_->is_established()) parts_.driver->CatchUp(link_->dial().fd());
    if (state_ == State::kRunning) Finish();
    return;
  }
  if (link_->is_established()) return WakeAt(deadline);
  link_->dial().SkipSilent(address_patience_micros());
  const int64_t shares = std::clamp<int64_t>(std::ssize(addresses_), 1, kAddressSharesMax);
  if (now() >= opened_micros_ + (deadline - opened_micros_) / shares && TryNextTunnel()) return;
  WakeAt(std::min(deadline, now() + address_patience_micros() / 8));
}

bool PushConnection::TryNextTunnel() {
  if (names_host_ || !link_->lacks_tunnel()) return false;
  parts_.resolver->Demote(url_.host, addresses_.front());
  if (addresses_.size() == 1) return false;
  if (tunnel_failure_.empty()) tunnel_failure_ = link_->Failure("no response") + "; ";
  addresses_.erase(addresses_.begin());
  Connect();
  return true;
}

void PushConnection::OnRequestEnd() {
  const std::shared_ptr<PushConnection> alive = shared_from_this();
  // If the end comes soon, the receiver most likely closed the idle socket before it saw the
  // request.
  if (is_kept_ && link_->was_closed() && !reader_->has_begun() &&
      request_.deadline_micros - now() > request_.timeout.micros() / 4 * 3) {
    is_kept_ = false;
    link_.reset();
    return Resolve();
  }
  if (!link_->is_established() && link_->dial().is_starved()) {
    return End({.text = "the node has run out of sockets", .is_unsent = true});
  }
  if (!TryNextTunnel()) Finish();
}

void PushConnection::Finish() {
  const uint32_t status = reader_->status_code();
  if (status == 407 && link_->is_forwarded()) {
    return End({.text = absl::StrCat("the proxy ", proxy_->url.authority,
                                     " refused the request with status 407")});
  }
  if (status / 100 == 2 && link_->has_withheld_body()) {
    return End({.text = absl::StrCat(url_.authority, " responded with status ", status,
                                     ", but did not take the whole request")});
  }
  std::optional<std::string> failure;
  if (status == 0 || !link_->has_whole_response()) {
    failure = (link_->is_established() ? "" : tunnel_failure_) + link_->Failure(TimeoutText());
  }
  PushAnswer answer =
      reader_->Take(std::move(failure), absl::FromUnixMicros(parts_.loop->WallMicros()));
  if (status == 0 || !link_->is_reusable() || now() - opened_micros_ >= kPushConnectionLifeMicros) {
    return End(std::move(answer));
  }
  PushRequest request = std::exchange(request_, {});
  state_ = State::kIdle;
  WakeAt(now() + kIdlePushConnectionMicros);
  hooks_.on_idle();
  std::move(request.done)(std::move(answer));
}

void PushConnection::End(PushAnswer answer) {
  if (state_ == State::kResolving || state_ == State::kResolvingProxy) {
    parts_.resolver->Cancel(resolved_host(), this);
  }
  state_ = State::kEnded;
  link_.reset();
  PushRequest request = std::exchange(request_, {});
  hooks_.on_end();
  if (request.done != nullptr) std::move(request.done)(std::move(answer));
}

void PushConnection::OnIdleInput() {
  const std::shared_ptr<PushConnection> alive = shared_from_this();
  if (state_ == State::kIdle) End({});
}

std::string PushConnection::TimeoutText() const {
  return "timeout after " + absl::FormatDuration(absl::Microseconds(request_.timeout.micros()));
}

void PushConnection::WakeAt(int64_t micros) {
  due_micros_ = micros;
  timer_.Set(parts_.loop, std::min(micros, now() + kPushTimerMicrosMax), weak_from_this(),
             [this] { OnTimer(); });
}

void PushConnection::OnTimer() {
  if (state_ == State::kEnded) return;
  if (now() < due_micros_) return WakeAt(due_micros_);
  if (state_ == State::kRunning) return Supervise();
  if (state_ == State::kIdle) return End({});
  End({.text = absl::StrCat("could not resolve ", resolved_host(), ": ", TimeoutText())});
}

}  // namespace holdfast

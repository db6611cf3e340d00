#include "server/services/push/http/push_connection.h"

#include <sys/epoll.h>

#include <algorithm>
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
// How long a known status waits for a body that is not needed as a result.
constexpr int64_t kAnswerBodyPatienceMicros = 1'000'000;
// Timers cannot be cancelled, so this bounds how long those of an ended connection remain.
constexpr int64_t kPushTimerMicrosMax = 1'000'000;
// An address that does not answer gets at least this part of the remaining time.
constexpr size_t kAddressSharesMax = 4;

}  // namespace

PushConnection::PushConnection(const Parts* parts, PushUrl url, Hooks hooks)
    : parts_(*parts), url_(std::move(url)), hooks_(std::move(hooks)) {}

void PushConnection::Start(PushRequest request) {
  CHECK(state_ == State::kIdle);
  const std::shared_ptr<PushConnection> alive = shared_from_this();
  request_ = std::move(request);
  is_kept_ = socket_.has_value();
  return is_kept_ ? BeginExchange() : Resolve();
}

void PushConnection::Abort() {
  const std::shared_ptr<PushConnection> alive = shared_from_this();
  if (state_ == State::kExchange && reader_.has_value() && reader_->status_code() != 0 &&
      has_sent_all()) {
    Finish("");
  }
  if (state_ == State::kEnded) return;
  End({.text = "the node is stopping",
       .is_unsent = true,
       .was_interrupted = state_ == State::kExchange && sent_ > 0});
}

void PushConnection::Resolve() {
  state_ = State::kResolving;
  WakeAt(request_.deadline_micros);
  parts_.resolver->Resolve(url_.host, this);
}

void PushConnection::OnResolved(PushResolver::Addresses addresses) {
  const std::shared_ptr<PushConnection> alive = shared_from_this();
  state_ = State::kConnecting;
  if (!addresses.ok()) {
    return End({.text = std::string(addresses.status().message()),
                .is_unsent = absl::IsResourceExhausted(addresses.status())});
  }
  absl::Status refusal;
  addresses_.clear();
  for (const PushAddress& address : *addresses) {
    const absl::Status status = parts_.allowed->Check(address, url_.port);
    if (status.ok()) addresses_.push_back(address);
    refusal.Update(status);
  }
  if (!addresses_.empty()) return TryNextAddress();
  if (parts_.refusals->Count() > 0) {
    LogEvent(Severity::kWarning, "push_refused",
             absl::StrCat("pushes to ", url_.authority, " are not sent: ", refusal.message()));
  }
  End({.text = absl::StrCat("not sent: ", refusal.message())});
}

void PushConnection::TryNextAddress() {
  state_ = State::kConnecting;
  opened_micros_ = now();
  may_read_ = has_hung_up_ = false;
  const PushSocket& socket = socket_.emplace(addresses_.front(), url_.port);
  if (socket.fd() >= 0) parts_.loop->Watch(socket.fd(), this);
  if (socket.is_starved()) {
    return End({.text = "the node has run out of sockets", .is_unsent = true});
  }
  const auto shares = static_cast<int64_t>(std::min(addresses_.size(), kAddressSharesMax));
  WakeAt(opened_micros_ + (request_.deadline_micros - opened_micros_) / shares);
  Connect();
}

void PushConnection::GiveUpAddress(const std::string& why) {
  const PushAddress address = addresses_.front();
  addresses_.erase(addresses_.begin());
  parts_.resolver->Demote(url_.host, address);
  if (addresses_.empty() || now() >= request_.deadline_micros) {
    return End({.text = absl::StrCat("could not connect to ", address.Text(url_.port), ": ", why)});
  }
  CloseSocket();
  TryNextAddress();
}

void PushConnection::Connect() {
  const PushSocket::Step step = socket_->Open();
  if (step == PushSocket::Step::kBlocked) return;
  if (step != PushSocket::Step::kDone) return GiveUpAddress(std::string(socket_->failure()));
  if (!url_.is_https) return BeginExchange();
  state_ = State::kHandshake;
  WakeAt(request_.deadline_micros);
  socket_->UseTls(parts_.trust->NewSession(url_.host));
  Handshake();
}

void PushConnection::Handshake() {
  if (!parts_.loop->TakeSlowStep()) return parts_.loop->AtTurnEnd(this);
  const PushSocket::Step step = socket_->Handshake();
  if (step == PushSocket::Step::kBlocked) return;
  if (step == PushSocket::Step::kDone) return BeginExchange();
  End({.text = absl::StrCat(
           "TLS with ", url_.authority, " failed: ",
           step == PushSocket::Step::kEnded ? "it closed the connection" : socket_->failure())});
}

void PushConnection::BeginExchange() {
  state_ = State::kExchange;
  sent_ = 0;
  cannot_write_ = false;
  reader_.emplace(request_.success_bytes_max);
  WakeAt(request_.deadline_micros);
  Exchange();
}

void PushConnection::Exchange() {
  WriteRequest();
  const PushSocket::Step step = ReadAnswer();
  const bool is_broken = step == PushSocket::Step::kEnded || step == PushSocket::Step::kFailed;
  // If the end comes soon, the receiver most likely closed the idle socket before it saw the
  // request.
  if (is_broken && is_kept_ && !reader_->has_begun() &&
      request_.deadline_micros - now() > request_.timeout.micros() / 4 * 3) {
    is_kept_ = false;
    CloseSocket();
    return Resolve();
  }
  if (step == PushSocket::Step::kEnded) {
    reader_->FeedEnd();
    return Finish(absl::StrCat(url_.authority, " closed the connection without an answer"));
  }
  if (is_broken) {
    return Finish(
        absl::StrCat("lost the connection to ", url_.authority, ": ", socket_->failure()));
  }
  // A receiver may say 200 first, and then read the body.
  const bool is_success = reader_->status_code() / 100 == 2;
  if (is_success && !has_sent_all() && !cannot_write_) return;
  if (reader_->is_over()) return Finish("");
  const bool needs_body =
      is_success && request_.success_bytes_max > PushAnswerReader::kTextBytesMax;
  if (reader_->status_code() != 0 && !needs_body) {
    WakeAt(std::min(due_micros_, now() + kAnswerBodyPatienceMicros));
  }
}

void PushConnection::WriteRequest() {
  const std::string_view head = request_.head;
  while (!has_sent_all() && !cannot_write_) {
    size_t count = 0;
    const PushSocket::Step step = socket_->Write(
        sent_ < head.size() ? head.substr(sent_) : request_.body.bytes.substr(sent_ - head.size()),
        &count);
    if (step == PushSocket::Step::kBlocked) return;
    if (step == PushSocket::Step::kDone) {
      sent_ += count;
    } else {
      // An answer may still wait in the socket.
      cannot_write_ = may_read_ = has_hung_up_ = true;
    }
  }
}

PushSocket::Step PushConnection::ReadAnswer() {
  char* const room = parts_.loop->scratch();
  const size_t room_bytes = parts_.loop->scratch_size();
  while (!reader_->is_over()) {
    if (!may_read_) return cannot_write_ ? PushSocket::Step::kFailed : PushSocket::Step::kBlocked;
    size_t count = 0;
    const PushSocket::Step step = socket_->Read({room, room_bytes}, &count);
    if (step == PushSocket::Step::kDone) {
      reader_->Feed({room, count});
      // A short read has emptied the socket, which saves a system call.
      may_read_ = url_.is_https || has_hung_up_ || count == room_bytes;
    } else if (step == PushSocket::Step::kBlocked) {
      may_read_ = false;
    } else {
      return step;
    }
  }
  return PushSocket::Step::kDone;
}

// Bytes between two requests would pass for the answer to the second.
bool PushConnection::IsQuiet() {
  if (!std::exchange(may_read_, false)) return true;
  char byte = 0;
  size_t count = 0;
  return socket_->Read({&byte, 1}, &count) == PushSocket::Step::kBlocked;
}

void PushConnection::Finish(std::string why) {
  const bool is_reusable = reader_->keeps_connection() && has_sent_all() && !has_hung_up_ &&
                           now() - opened_micros_ < kPushConnectionLifeMicros && IsQuiet();
  PushAnswer answer =
      reader_->Take(std::move(why), absl::FromUnixMicros(parts_.loop->WallMicros()));
  if (!is_reusable) return End(std::move(answer));
  PushRequest request = std::exchange(request_, {});
  reader_.reset();
  state_ = State::kIdle;
  WakeAt(now() + kIdlePushConnectionMicros);
  hooks_.on_idle();
  std::move(request.done)(std::move(answer));
}

void PushConnection::End(PushAnswer answer) {
  if (state_ == State::kResolving) parts_.resolver->Cancel(url_.host, this);
  state_ = State::kEnded;
  CloseSocket();
  PushRequest request = std::exchange(request_, {});
  hooks_.on_end();
  if (request.done != nullptr) std::move(request.done)(std::move(answer));
}

void PushConnection::CloseSocket() {
  if (socket_.has_value() && socket_->fd() >= 0) parts_.loop->Unwatch(socket_->fd(), this);
  socket_.reset();
}

void PushConnection::OnEvents(uint32_t events) {
  const std::shared_ptr<PushConnection> alive = shared_from_this();
  has_hung_up_ |= (events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
  may_read_ |= has_hung_up_ || (events & EPOLLIN) != 0;
  if (state_ == State::kConnecting) return Connect();
  if (state_ == State::kHandshake) return Handshake();
  if (state_ == State::kExchange) return Exchange();
  if (state_ == State::kIdle && (has_hung_up_ || !IsQuiet())) End({});
}

void PushConnection::WakeAt(int64_t micros) {
  due_micros_ = micros;
  if (timer_micros_ <= micros) return;
  timer_micros_ = std::min(micros, now() + kPushTimerMicrosMax);
  parts_.loop->RunAt(timer_micros_, [weak = weak_from_this(), at = timer_micros_] {
    if (const std::shared_ptr<PushConnection> connection = weak.lock()) connection->OnTimer(at);
  });
}

void PushConnection::OnTimer(int64_t at_micros) {
  if (at_micros != timer_micros_) return;
  timer_micros_ = INT64_MAX;
  if (now() < due_micros_) return WakeAt(due_micros_);
  const std::string timeout = absl::StrCat(
      "timeout after ", absl::FormatDuration(absl::Microseconds(request_.timeout.micros())));
  switch (state_) {
    case State::kResolving:
      return End({.text = absl::StrCat("could not resolve ", url_.host, ": ", timeout)});
    case State::kConnecting:
      return GiveUpAddress(timeout);
    case State::kHandshake:
      return End({.text = absl::StrCat("TLS with ", url_.authority, " failed: ", timeout)});
    case State::kExchange:
      // If this thread was held up, an answer that came in time may wait in the socket.
      may_read_ = true;
      ReadAnswer();
      return Finish(timeout);
    case State::kIdle:
      return End({});
    case State::kEnded:
      return;
  }
}

}  // namespace holdfast

#include "server/net/dial/dialed_socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

// Only a peer that provokes TLS messages and never reads them exceeds this.
constexpr size_t kDialedEncryptedBytesMax = 1 << 20;

using NumericAddress = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

std::string SocketErrorText() { return std::generic_category().message(errno); }

// nullptr: it is malformed, or has a name for the host.
NumericAddress ParseTarget(const std::string& target) {
  const size_t colon = std::min(target.rfind(':'), target.size());
  std::string host = target.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const std::string port = target.substr(std::min(colon + 1, target.size()));
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), port.c_str(), &hints, &found) != 0) found = nullptr;
  return {found, freeaddrinfo};
}

}  // namespace

absl::StatusOr<std::unique_ptr<DialedSocket>> DialedSocket::Connect(
    const std::string& target, int64_t timeout_micros, std::unique_ptr<TlsSession> tls) {
  const NumericAddress address = ParseTarget(target);
  if (address == nullptr) return absl::UnavailableError("it is not an IP address with a port");
  const int fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return absl::UnavailableError(SocketErrorText());
  std::unique_ptr<DialedSocket> dialed(new DialedSocket(fd, std::move(tls)));
  const int on = 1;
  const auto timeout_ms = static_cast<unsigned>(timeout_micros / 1000);
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
  // Otherwise, a server that starts on this machine cannot listen on the port that this end got.
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (connect(fd, address->ai_addr, address->ai_addrlen) != 0 && errno != EINPROGRESS) {
    return absl::UnavailableError(SocketErrorText());
  }
  if (dialed->tls_ == nullptr) return dialed;
  const std::string error = dialed->tls_->Decrypt({}, &dialed->encrypted_).error;
  if (!error.empty()) return absl::UnavailableError(error);
  return dialed;
}

DialedSocket::DialedSocket(int fd, std::unique_ptr<TlsSession> tls)
    : fd_(fd), tls_(std::move(tls)) {}

DialedSocket::~DialedSocket() { close(fd_); }

DialedSocket::Input DialedSocket::Read(std::span<char> buffer) {
  // The docs name this text, which is also that of gRPC's clients.
  static constexpr std::string_view kClosed = "Socket closed";
  Input input;
  const ssize_t count = recv(fd_, buffer.data(), buffer.size(), 0);
  if (count <= 0) {
    input.has_more = count < 0 && errno == EINTR;
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) return input;
    input.error = count < 0 ? SocketErrorText() : std::string(kClosed);
    if (!write_error_.empty()) input.error = write_error_;
    return input;
  }
  input.bytes = {buffer.data(), static_cast<size_t>(count)};
  input.has_more = input.bytes.size() == buffer.size();
  if (tls_ == nullptr) return input;
  TlsSession::Input decrypted = tls_->Decrypt(input.bytes, &encrypted_);
  input.bytes = decrypted.plaintext;
  input.error = decrypted.has_ended ? std::string(kClosed) : std::move(decrypted.error);
  if (encrypted_.size() > kDialedEncryptedBytesMax) input.error = "it does not read its TLS alerts";
  // An alert tells the other node why, for its log.
  if (!input.error.empty()) Send(&encrypted_);
  return input;
}

bool DialedSocket::Flush() {
  if (tls_ == nullptr) return Send(&output_);
  if (!Send(&encrypted_) || is_in_handshake()) return false;
  if (output_.empty()) return true;
  if (!tls_->Encrypt(output_, &encrypted_)) FailWrite("the TLS session has failed");
  output_.clear();
  return Send(&encrypted_);
}

bool DialedSocket::Send(std::string* bytes) {
  if (!write_error_.empty()) return false;
  size_t sent = 0;
  while (is_writable_ && sent < bytes->size()) {
    const ssize_t count = send(fd_, bytes->data() + sent, bytes->size() - sent, MSG_NOSIGNAL);
    if (count >= 0) {
      sent += static_cast<size_t>(count);
    } else if (errno != EINTR) {
      is_writable_ = false;
      if (errno != EAGAIN) FailWrite(SocketErrorText());
    }
  }
  bytes->erase(0, sent);
  return bytes->empty();
}

// The peer's last bytes may say why it has closed, so the reader gets those first.
void DialedSocket::FailWrite(std::string why) {
  write_error_ = std::move(why);
  shutdown(fd_, SHUT_RDWR);
}

}  // namespace holdfast

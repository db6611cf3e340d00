#include "server/cluster/recovery/handshake_probe.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <string_view>

#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast {
namespace {

constexpr absl::Duration kHandshakeProbeTimeout = absl::Seconds(2);
// An empty ClientHello, to which a server responds with an alert (RFC 8446 6.2).
constexpr std::string_view kEmptyClientHello("\x16\x03\x01\x00\x04\x01\x00\x00\x00", 9);
constexpr char kTlsAlertRecord = 0x15;
// The preface of HTTP/2 with empty settings. The response is a short frame (RFC 9113 3.4).
constexpr std::string_view kPlaintextOpening("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0",
                                             33);

bool AwaitProbeSocket(pollfd wanted, MonotonicTime deadline) {
  const auto left_ms = static_cast<int>(absl::ToInt64Milliseconds(deadline - MonotonicTime::Now()));
  return left_ms > 0 && poll(&wanted, 1, left_ms) == 1;
}

std::optional<char> FirstByteFromHost(const addrinfo& host, std::string_view opening,
                                      MonotonicTime deadline) {
  const int fd = socket(host.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return std::nullopt;
  char first = 0;
  const bool responds = (connect(fd, host.ai_addr, host.ai_addrlen) == 0 || errno == EINPROGRESS) &&
                        AwaitProbeSocket({fd, POLLOUT, 0}, deadline) &&
                        send(fd, opening.data(), opening.size(), MSG_NOSIGNAL) > 0 &&
                        AwaitProbeSocket({fd, POLLIN, 0}, deadline) && recv(fd, &first, 1, 0) == 1;
  close(fd);
  return responds ? std::optional(first) : std::nullopt;
}

std::optional<char> FirstByteFrom(const std::string& address, std::string_view opening) {
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) return std::nullopt;
  std::string name = address.substr(0, colon);
  if (name.starts_with('[')) name = name.substr(1, name.size() - 2);
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* hosts = nullptr;
  if (getaddrinfo(name.c_str(), address.substr(colon + 1).c_str(), &hints, &hosts) != 0)
    return std::nullopt;
  const MonotonicTime deadline = MonotonicTime::Now() + kHandshakeProbeTimeout;
  std::optional<char> first;
  for (const addrinfo* host = hosts; host != nullptr && !first.has_value(); host = host->ai_next) {
    first = FirstByteFromHost(*host, opening, deadline);
  }
  freeaddrinfo(hosts);
  return first;
}

}  // namespace

bool RespondsWithTls(const std::string& address) {
  return FirstByteFrom(address, kEmptyClientHello) == kTlsAlertRecord;
}

bool RespondsInPlaintext(const std::string& address) {
  return FirstByteFrom(address, kPlaintextOpening) == '\0';
}

}  // namespace holdfast

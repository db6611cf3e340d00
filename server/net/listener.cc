#include "server/net/listener.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <spdlog/spdlog.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/private_files.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

constexpr int kBacklog = 1024;
// Accepted in one turn, so that others get theirs.
constexpr int kAcceptsPerTurn = 64;
constexpr int64_t kPauseMicros = 100'000;
constexpr char kUnix[] = "unix:";

absl::Status Failed(const std::string& address, const char* what) {
  return absl::UnavailableError(
      absl::StrCat("cannot listen on ", address, ": ", what, ": ", std::strerror(errno)));
}

absl::StatusOr<int> Listening(int domain, const sockaddr* at, socklen_t size,
                              const std::string& address) {
  const int fd = socket(domain, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return Failed(address, "socket");
  const int on = 1;
  const int off = 0;
  if (domain != AF_UNIX) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (domain == AF_INET6) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
  const char* failed = nullptr;
  if (bind(fd, at, size) != 0) {
    failed = "bind";
  } else if (listen(fd, kBacklog) != 0) {
    failed = "listen";
  }
  if (failed == nullptr) return fd;
  const absl::Status status = Failed(address, failed);
  close(fd);
  return status;
}

absl::StatusOr<int> ListenUnix(const std::string& address) {
  const std::string path = address.substr(std::strlen(kUnix));
  sockaddr_un at = {};
  at.sun_family = AF_UNIX;
  if (path.empty() || path.size() >= sizeof(at.sun_path)) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", path, "' is not a path of 1..", sizeof(at.sun_path) - 1, " bytes"));
  }
  std::memcpy(at.sun_path, path.data(), path.size());
  struct stat there = {};
  if (lstat(path.c_str(), &there) == 0 && S_ISSOCK(there.st_mode)) unlink(path.c_str());
  ASSIGN_OR_RETURN(const int fd,
                   Listening(AF_UNIX, reinterpret_cast<const sockaddr*>(&at), sizeof(at), address));
  // The umask of a running node is for its data.
  if (chmod(path.c_str(), ModeForOthers(0777)) == 0) return fd;
  const absl::Status status = Failed(address, "chmod");
  close(fd);
  return status;
}

using AddressList = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

// What HOST:PORT stands for; at least one address.
absl::StatusOr<AddressList> Resolve(const std::string& address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos || colon == 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", address, "' is neither HOST:PORT nor unix:PATH"));
  }
  std::string host = address.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') {
    host = host.substr(1, host.size() - 2);
  }
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  addrinfo* found = nullptr;
  const std::string port = address.substr(colon + 1);
  if (const int error = getaddrinfo(host.c_str(), port.c_str(), &hints, &found); error != 0) {
    return absl::UnavailableError(
        absl::StrCat("cannot listen on ", address, ": ", gai_strerror(error)));
  }
  return AddressList(found, freeaddrinfo);
}

absl::StatusOr<int> ListenTcp(const std::string& address) {
  ASSIGN_OR_RETURN(const AddressList found, Resolve(address));
  absl::StatusOr<int> fd = absl::UnavailableError(absl::StrCat(address, " has no address"));
  for (const addrinfo* at = found.get(); at != nullptr && !fd.ok(); at = at->ai_next) {
    fd = Listening(at->ai_family, at->ai_addr, at->ai_addrlen, address);
  }
  return fd;
}

// Where the kernel has no IPv6, all interfaces are those of IPv4.
std::string WithinKernel(const std::string& address) {
  constexpr std::string_view kAny = "[::]:";
  if (!address.starts_with(kAny)) return address;
  const int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd >= 0) close(fd);
  return fd < 0 && errno == EAFNOSUPPORT ? "0.0.0.0:" + address.substr(kAny.size()) : address;
}

bool IsForAnyInterface(const sockaddr* at) {
  if (at->sa_family == AF_INET) {
    return reinterpret_cast<const sockaddr_in*>(at)->sin_addr.s_addr == htonl(INADDR_ANY);
  }
  return at->sa_family == AF_INET6 &&
         IN6_IS_ADDR_UNSPECIFIED(&reinterpret_cast<const sockaddr_in6*>(at)->sin6_addr);
}

// REQUIRES: an address of IPv4 or IPv6.
in_port_t* PortOf(sockaddr* at) {
  return at->sa_family == AF_INET6 ? &reinterpret_cast<sockaddr_in6*>(at)->sin6_port
                                   : &reinterpret_cast<sockaddr_in*>(at)->sin_port;
}

std::string TextOf(const sockaddr_storage& at) {
  char text[INET6_ADDRSTRLEN] = "";
  if (at.ss_family == AF_INET6) {
    const auto* six = reinterpret_cast<const sockaddr_in6*>(&at);
    if (IN6_IS_ADDR_V4MAPPED(&six->sin6_addr)) {
      inet_ntop(AF_INET, &six->sin6_addr.s6_addr[12], text, sizeof(text));
      return absl::StrCat(text, ":", ntohs(six->sin6_port));
    }
    inet_ntop(AF_INET6, &six->sin6_addr, text, sizeof(text));
    return absl::StrCat("[", text, "]:", ntohs(six->sin6_port));
  }
  const auto* four = reinterpret_cast<const sockaddr_in*>(&at);
  inet_ntop(AF_INET, &four->sin_addr, text, sizeof(text));
  return absl::StrCat(text, ":", ntohs(four->sin_port));
}

}  // namespace

absl::StatusOr<int> ListenOn(const std::string& address) {
  return address.rfind(kUnix, 0) == 0 ? ListenUnix(address) : ListenTcp(WithinKernel(address));
}

absl::StatusOr<std::vector<int>> ListenOnAll(const std::string& address) {
  ASSIGN_OR_RETURN(const AddressList found, Resolve(WithinKernel(address)));
  std::vector<int> fds;
  absl::Status failed;
  sockaddr_storage first = {};  // where the first one listens: the others take its port
  const auto listen_on = [&](sockaddr* at, socklen_t size) {
    if (!fds.empty()) *PortOf(at) = *PortOf(reinterpret_cast<sockaddr*>(&first));
    const absl::StatusOr<int> fd = Listening(at->sa_family, at, size, address);
    failed.Update(fd.status());
    if (!fd.ok()) return;
    fds.push_back(*fd);
    socklen_t first_size = sizeof(first);
    getsockname(fds.front(), reinterpret_cast<sockaddr*>(&first), &first_size);
  };
  if (IsForAnyInterface(found->ai_addr)) {
    sockaddr_in6 any = {};  // takes connections of IPv4, too
    any.sin6_family = AF_INET6;
    any.sin6_port = *PortOf(found->ai_addr);
    listen_on(reinterpret_cast<sockaddr*>(&any), sizeof(any));
    if (!fds.empty()) return fds;  // else the system has no IPv6
  }
  for (const addrinfo* at = found.get(); at != nullptr; at = at->ai_next) {
    listen_on(at->ai_addr, at->ai_addrlen);
  }
  if (fds.empty()) return failed;
  return fds;
}

absl::StatusOr<std::vector<std::string>> ResolveListenAddress(const std::string& address) {
  ASSIGN_OR_RETURN(const AddressList found, Resolve(address));
  std::vector<std::string> texts;
  for (const addrinfo* one = found.get(); one != nullptr; one = one->ai_next) {
    sockaddr_storage at = {};
    std::memcpy(&at, one->ai_addr, one->ai_addrlen);
    texts.push_back(TextOf(at));
  }
  return texts;
}

std::string AddressOf(int fd) {
  sockaddr_storage at = {};
  socklen_t size = sizeof(at);
  if (getsockname(fd, reinterpret_cast<sockaddr*>(&at), &size) != 0) return "";
  if (at.ss_family != AF_UNIX) return TextOf(at);
  return absl::StrCat(kUnix, reinterpret_cast<const sockaddr_un*>(&at)->sun_path);
}

std::string PeerOf(int fd) {
  sockaddr_storage at = {};
  socklen_t size = sizeof(at);
  if (getpeername(fd, reinterpret_cast<sockaddr*>(&at), &size) != 0) return "";
  return at.ss_family == AF_UNIX ? AddressOf(fd) : TextOf(at);
}

Listener::~Listener() {
  *alive_ = false;
  if (started_) loop_->Unwatch(fd_, this);
  close(fd_);
}

void Listener::Start() {
  started_ = true;
  loop_->Watch(fd_, this);
}

void Listener::OnEvents(uint32_t) { AcceptSome(); }

void Listener::AcceptSome() {
  if (paused_) return;
  for (int i = 0; i < kAcceptsPerTurn; ++i) {
    const int fd = accept4(fd_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0) {
      const int on = 1;
      setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
      accept_(fd);
      continue;
    }
    if (errno == EAGAIN || errno == EWOULDBLOCK) return;
    const bool exhausted =
        errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM;
    if (exhausted) return Pause(errno);
    // Anything else concerns the connection that was to be accepted, not those behind it.
  }
  loop_->AtTurnEnd(this);
}

void Listener::Pause(int error) {
  if (pauses_.Count() > 0) {
    spdlog::warn(
        "cannot accept connections on {}: {}. New connections wait until a file descriptor is free",
        AddressOf(fd_), std::strerror(error));
  }
  paused_ = true;
  loop_->RunAt(loop_->MonotonicMicros() + kPauseMicros, [this, alive = alive_] {
    if (!*alive) return;
    paused_ = false;
    AcceptSome();
  });
}

}  // namespace holdfast

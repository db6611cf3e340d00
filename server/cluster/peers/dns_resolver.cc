#include "server/cluster/peers/dns_resolver.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace holdfast {
namespace {

absl::Status AresStatus(int status) { return absl::UnavailableError(ares_strerror(status)); }

std::string TextOf(const sockaddr* address) {
  std::array<char, INET6_ADDRSTRLEN> text = {};
  const void* const number =
      address->sa_family == AF_INET6
          ? static_cast<const void*>(&reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr)
          : static_cast<const void*>(&reinterpret_cast<const sockaddr_in*>(address)->sin_addr);
  CHECK(inet_ntop(address->sa_family, number, text.data(), text.size()) != nullptr);
  return text.data();
}

int OpenEvent() {
  const int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  CHECK_GE(fd, 0);
  return fd;
}

void Write(int event) {
  const uint64_t one = 1;
  CHECK_EQ(write(event, &one, sizeof(one)), static_cast<ssize_t>(sizeof(one)));
}

}  // namespace

DnsResolver::DnsResolver(const Options& options)
    : options_(options), wake_(OpenEvent()), thread_([this] { Run(); }) {
  pthread_setname_np(thread_.native_handle(), "resolver");
}

DnsResolver::~DnsResolver() {
  {
    absl::MutexLock lock(&mutex_);
    ending_ = true;
  }
  Write(wake_);
  thread_.join();
  close(wake_);
}

void DnsResolver::Resolve(const std::string& host, Done done) {
  {
    absl::MutexLock lock(&mutex_);
    new_.push_back({.resolver = this, .host = host, .done = std::move(done)});
  }
  Write(wake_);
}

void DnsResolver::Run() {
  while (BeginNew()) {
    Wait();
    // The next lookup sees what the system's files say then.
    if (under_way_ == 0 && channel_ != nullptr) ares_destroy(std::exchange(channel_, nullptr));
  }
  // Ends what is under way.
  if (channel_ != nullptr) ares_destroy(channel_);
}

bool DnsResolver::BeginNew() {
  std::vector<Lookup> begun;
  bool ending = false;
  {
    absl::MutexLock lock(&mutex_);
    begun = std::exchange(new_, {});
    ending = ending_;
  }
  for (Lookup& lookup : begun) {
    if (ending) {
      std::move(lookup.done)(absl::CancelledError("the node is stopping"));
    } else {
      Begin(std::move(lookup));
    }
  }
  return !ending;
}

absl::Status DnsResolver::Open() {
  if (channel_ != nullptr) return absl::OkStatus();
  ares_options options = {};
  options.timeout = static_cast<int>(absl::ToInt64Milliseconds(options_.patience));
  options.tries = options_.rounds;
  int status = ares_init_options(&channel_, &options, ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES);
  if (status != ARES_SUCCESS) {
    channel_ = nullptr;
    return AresStatus(status);
  }
  if (options_.servers.empty()) return absl::OkStatus();
  status = ares_set_servers_ports_csv(channel_, options_.servers.c_str());
  return status == ARES_SUCCESS ? absl::OkStatus() : AresStatus(status);
}

void DnsResolver::Begin(Lookup lookup) {
  if (const absl::Status status = Open(); !status.ok()) return std::move(lookup.done)(status);
  ares_addrinfo_hints hints = {};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  ++under_way_;
  auto owned = std::make_unique<Lookup>(std::move(lookup));
  const std::string host = owned->host;
  ares_getaddrinfo(channel_, host.c_str(), nullptr, &hints, OnFound, owned.release());
}

void DnsResolver::OnFound(void* argument, int status, int /*timeouts*/, ares_addrinfo* found) {
  const std::unique_ptr<Lookup> lookup(static_cast<Lookup*>(argument));
  --lookup->resolver->under_way_;
  std::vector<std::string> hosts;
  if (status == ARES_SUCCESS) {
    for (const auto* node = found->nodes; node != nullptr; node = node->ai_next) {
      hosts.push_back(TextOf(node->ai_addr));
    }
  }
  if (found != nullptr) ares_freeaddrinfo(found);
  if (!hosts.empty()) return std::move(lookup->done)(std::move(hosts));
  std::move(lookup->done)(AresStatus(status == ARES_SUCCESS ? ARES_ENODATA : status));
}

void DnsResolver::Wait() {
  std::array<ares_socket_t, ARES_GETSOCK_MAXNUM> sockets = {};
  std::vector<pollfd> fds = {{.fd = wake_, .events = POLLIN, .revents = 0}};
  int timeout_ms = -1;
  if (channel_ != nullptr) {
    const int wanted = ares_getsock(channel_, sockets.data(), static_cast<int>(sockets.size()));
    for (int i = 0; i < static_cast<int>(sockets.size()); ++i) {
      const bool reads = ARES_GETSOCK_READABLE(wanted, i) != 0;
      const bool writes = ARES_GETSOCK_WRITABLE(wanted, i) != 0;
      if (!reads && !writes) break;
      fds.push_back({.fd = sockets[static_cast<size_t>(i)],
                     .events = static_cast<short>((reads ? POLLIN : 0) | (writes ? POLLOUT : 0)),
                     .revents = 0});
    }
    timeval left = {};
    if (ares_timeout(channel_, nullptr, &left) != nullptr) {
      timeout_ms = static_cast<int>(left.tv_sec * 1000 + left.tv_usec / 1000 + 1);
    }
  }
  const int ready = poll(fds.data(), fds.size(), timeout_ms);
  if (fds[0].revents != 0) {
    uint64_t count = 0;
    CHECK_EQ(read(wake_, &count, sizeof(count)), static_cast<ssize_t>(sizeof(count)));
  }
  if (channel_ == nullptr) return;
  if (ready <= 0) return ares_process_fd(channel_, ARES_SOCKET_BAD, ARES_SOCKET_BAD);
  for (size_t i = 1; i < fds.size(); ++i) {
    if (fds[i].revents == 0) continue;
    const bool writes = (fds[i].revents & POLLOUT) != 0;
    const bool reads = (fds[i].revents & ~POLLOUT) != 0;
    ares_process_fd(channel_, reads ? fds[i].fd : ARES_SOCKET_BAD,
                    writes ? fds[i].fd : ARES_SOCKET_BAD);
  }
}

}  // namespace holdfast

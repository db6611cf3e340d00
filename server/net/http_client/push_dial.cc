#include "server/net/http_client/push_dial.h"

#include <netinet/in.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace holdfast {
namespace {

constexpr size_t kDialFailuresShownMax = 4;

std::pair<PushAddress, uint16_t> AddressAndPortOf(const sockaddr* address) {
  if (address->sa_family == AF_INET) {
    const auto* const four = reinterpret_cast<const sockaddr_in*>(address);
    return {PushAddress::OfIpv4(&four->sin_addr), ntohs(four->sin_port)};
  }
  if (address->sa_family != AF_INET6) return {};
  const auto* const six = reinterpret_cast<const sockaddr_in6*>(address);
  PushAddress result;
  std::memcpy(result.bytes.data(), &six->sin6_addr, result.bytes.size());
  return {result, ntohs(six->sin6_port)};
}

bool SocketHasPeer(int fd) {
  sockaddr_storage address = {};
  socklen_t size = sizeof(address);
  return fd >= 0 && getpeername(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0;
}

// Most containers have no IPv6. That says nothing about the receiver.
bool IsMissingFamilyError(int error) {
  return error == EAFNOSUPPORT || error == EADDRNOTAVAIL || error == ENETUNREACH;
}

}  // namespace

PushDial::PushDial(const PushClientParts* parts, Peer peer)
    : parts_(*parts), peer_(std::move(peer)) {}

PushDial::~PushDial() {
  for (const Try& each : tries_) {
    if (each.fd >= 0) parts_.driver->Disown(each.fd);
  }
  if (has_second_place_) parts_.places->Return();
}

std::string PushDial::ResolveEntry() const {
  const auto append = [](std::string* out, const PushAddress& address) {
    const std::string text = address.Text(1);
    out->append(text, 0, text.rfind(':'));
  };
  return absl::StrCat("*:", peer_.port, ":", absl::StrJoin(peer_.addresses, ",", append));
}

int PushDial::Open(const sockaddr* to) {
  const auto [address, port] = AddressAndPortOf(to);
  if (port != peer_.port || std::ranges::count(peer_.addresses, address) == 0 ||
      (peer_.allowed != nullptr && !peer_.allowed->Check(address, port).ok())) {
    return Refuse(address, EACCES);
  }
  DropClosed();
  const bool needs_place = fd() >= 0 && parts_.places != nullptr && !has_second_place_;
  if (needs_place && !parts_.places->Take()) return Refuse(address, EMFILE);
  const int opened = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (opened < 0) {
    const int error = errno;
    if (needs_place) parts_.places->Return();
    return Refuse(address, error);
  }
  has_second_place_ |= needs_place;
  tries_.push_back(
      {.address = address, .fd = opened, .opened_micros = parts_.loop->MonotonicMicros()});
  return opened;
}

int PushDial::Refuse(const PushAddress& address, int error) {
  is_starved_ |= error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
  tries_.push_back({.address = address, .error = error});
  return -1;
}

void PushDial::OnClosed(int fd, int error) {
  for (Try& each : tries_) {
    if (each.fd != fd) continue;
    each.fd = -1;
    if (each.error == 0) each.error = error == 0 ? ETIMEDOUT : error;
  }
  if (std::exchange(has_second_place_, false)) parts_.places->Return();
}

void PushDial::DropClosed() {
  for (const Try& each : tries_) parts_.driver->DropIfClosed(each.fd);
}

void PushDial::SkipSilent(int64_t micros) {
  DropClosed();
  for (Try& each : tries_) {
    if (each.fd < 0 || parts_.loop->MonotonicMicros() - each.opened_micros < micros) continue;
    const auto is_next = [&](const PushAddress& address) {
      return address.is_ipv4() == each.address.is_ipv4() &&
             std::ranges::count(tries_, address, &Try::address) == 0;
    };
    if (std::ranges::none_of(peer_.addresses, is_next) || SocketHasPeer(each.fd)) continue;
    each.error = ETIMEDOUT;
    shutdown(each.fd, SHUT_RDWR);
  }
}

void PushDial::DemoteLosers() {
  DropClosed();
  for (const Try& each : tries_) {
    if (!SocketHasPeer(each.fd)) parts_.resolver->Demote(peer_.host, each.address);
  }
}

int PushDial::fd() const {
  const auto open = std::ranges::find_if(tries_, [](const Try& each) { return each.fd >= 0; });
  return open == tries_.end() ? -1 : open->fd;
}

bool PushDial::is_connected() const { return std::ranges::any_of(tries_, SocketHasPeer, &Try::fd); }

bool PushDial::has_one_family() const {
  return std::ranges::all_of(peer_.addresses, [this](const PushAddress& address) {
    return address.is_ipv4() == peer_.addresses.front().is_ipv4();
  });
}

std::string PushDial::Failures(const std::string& pending) const {
  const bool shows_all = std::ranges::all_of(tries_, IsMissingFamilyError, &Try::error);
  std::vector<std::string> texts;
  for (const Try& each : tries_) {
    if (!shows_all && IsMissingFamilyError(each.error)) continue;
    if (texts.size() == kDialFailuresShownMax) break;
    texts.push_back(
        absl::StrCat(each.address.Text(peer_.port), ": ",
                     each.error == 0 ? pending : std::generic_category().message(each.error)));
  }
  if (texts.empty()) return absl::StrCat(peer_.addresses.front().Text(peer_.port), ": ", pending);
  return absl::StrJoin(texts, "; ");
}

}  // namespace holdfast

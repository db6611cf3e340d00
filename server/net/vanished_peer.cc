#include "server/net/vanished_peer.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>

namespace holdfast {
namespace {

constexpr int kSilentSecondsMax = 50;
constexpr int kIdleSeconds = 20;
constexpr int kSecondsBetweenQuestions = 5;
constexpr int kQuestions = (kSilentSecondsMax - kIdleSeconds) / kSecondsBetweenQuestions;

}  // namespace

void VanishedPeer::AskWhenIdle(int fd) {
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &kIdleSeconds, sizeof(kIdleSeconds));
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &kSecondsBetweenQuestions,
             sizeof(kSecondsBetweenQuestions));
  setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &kQuestions, sizeof(kQuestions));
}

bool VanishedPeer::Look(int fd) {
  if (!unacknowledged_) return false;
  int bytes = 0;
  unacknowledged_ = ioctl(fd, TIOCOUTQ, &bytes) == 0 && bytes > 0;
  tcp_info info = {};
  socklen_t size = sizeof(info);
  return unacknowledged_ && getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
         IsGone(info);
}

bool VanishedPeer::IsGone(const tcp_info& info) {
  // A peer whose buffers are full gets no data, but a probe up to every two minutes. It responds to
  // those, though one may be in flight at any moment.
  const bool is_overdue = info.tcpi_retransmits > 0 || info.tcpi_probes > 1;
  // Data that acknowledges nothing new does not always count as an acknowledgement.
  const uint32_t silent_ms = std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv);
  return is_overdue && silent_ms >= uint32_t{kSilentSecondsMax} * 1000;
}

}  // namespace holdfast

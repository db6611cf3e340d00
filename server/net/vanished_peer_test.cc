// What can be seen without a network that fails. tests/api/basic/outage_test.py has one.

#include "server/net/vanished_peer.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>

#include "base/check.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

int Option(int fd, int level, int name) {
  int value = -1;
  socklen_t size = sizeof(value);
  CHECK_EQ(getsockopt(fd, level, name, &value, &size), 0);
  return value;
}

TEST(VanishedPeer, AnIdlePeerIsAskedSoThatAMinuteIsEnough) {
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  VanishedPeer::AskWhenIdle(fd);
  EXPECT_EQ(Option(fd, SOL_SOCKET, SO_KEEPALIVE), 1);
  const int idle = Option(fd, IPPROTO_TCP, TCP_KEEPIDLE);
  const int interval = Option(fd, IPPROTO_TCP, TCP_KEEPINTVL);
  const int questions = Option(fd, IPPROTO_TCP, TCP_KEEPCNT);
  EXPECT_LT(idle + interval * questions, 60);
  // An outage of 25 s cannot swallow all questions.
  EXPECT_GE(interval * (questions - 1), 25);
  // It would end the connection of a client that does not read for a while.
  EXPECT_EQ(Option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT), 0);
  close(fd);
}

TEST(VanishedPeer, OnlyFiftySecondsOfSilenceCount) {
  const struct {
    const char* name;
    uint8_t retransmits;
    uint8_t probes;
    uint32_t since_ack_ms;
    uint32_t since_data_ms;
    bool is_gone;
  } cases[] = {
      {"between retransmissions after a short outage", 6, 0, 41'000, 41'000, false},
      {"silent for long enough", 7, 0, 50'000, 90'000, true},
      {"it still sends data", 1, 0, 90'000, 1000, false},
      {"it does not read, and a probe is in flight", 0, 1, 120'000, 600'000, false},
      {"it ignores the probes", 0, 2, 120'000, 600'000, true},
  };
  for (const auto& each : cases) {
    tcp_info info = {};
    info.tcpi_retransmits = each.retransmits;
    info.tcpi_probes = each.probes;
    info.tcpi_last_ack_recv = each.since_ack_ms;
    info.tcpi_last_data_recv = each.since_data_ms;
    EXPECT_EQ(VanishedPeer::IsGone(info), each.is_gone) << each.name;
  }
}

}  // namespace
}  // namespace holdfast

// What can be seen without a network that fails; tests/compat/conformance has one.

#include "server/net/vanished_peer.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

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
  // It would end the connection of a client that does not read for a while.
  EXPECT_EQ(Option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT), 0);
  close(fd);
}

}  // namespace
}  // namespace holdfast

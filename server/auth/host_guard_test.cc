#include "server/auth/host_guard.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast::auth {
namespace {

TEST(HostGuard, ServesOnlyNamesThatNoStrangerControls) {
  const HostGuard guard({"Q1.example.com:7400", "*.queues.example.org", "[::1]:7400", ""});
  for (const char* host : {"", "localhost", "localhost.:7480", "a.localhost", "10.0.0.1:7480",
                           "[::1]:7480", "q1.example.com.", "a.b.queues.example.org:80"}) {
    EXPECT_TRUE(guard.IsOwn(host)) << host;
    EXPECT_TRUE(guard.IsOwnOrPrivate(host)) << host;
  }
  for (const char* host : {"node1:7480", "host.docker.internal", "q.default.svc.cluster.local."}) {
    EXPECT_FALSE(guard.IsOwn(host)) << host;
    EXPECT_TRUE(guard.IsOwnOrPrivate(host)) << host;
  }
  for (const char* host :
       {"page.test:7480", "localhost.example", "127.0.0.1.page.test", "a.q1.example.com",
        "q1.example.com.page.test", "myqueues.example.org", "internal.page.test", "a.notlocal"}) {
    EXPECT_FALSE(guard.IsOwn(host)) << host;
    EXPECT_FALSE(guard.IsOwnOrPrivate(host)) << host;
  }
  EXPECT_TRUE(HostGuard({"*"}).IsOwn("page.test"));
}

TEST(HostGuard, HostsFileGivesTheNamesOfLoopback) {
  EXPECT_EQ(LoopbackNamesIn("# 127.0.0.1 a\n\n127.0.1.1\tq1.example.com q1 # b\r\n10.0.0.2 q2\n"
                            "127.0.0.1 *.page.test\n  ::1 ip6-localhost\r\n127.0.0.1"),
            (std::vector<std::string>{"q1.example.com", "q1", "ip6-localhost"}));
}

}  // namespace
}  // namespace holdfast::auth

#include "client/endpoint_list.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

// With spaces between them, or why the text was refused.
std::string Parsed(const std::string& text) {
  const auto endpoints = ParseEndpoints(text);
  if (!endpoints.ok()) return std::string(endpoints.status().message());
  return absl::StrJoin(*endpoints, " ");
}

TEST(IsLocalEndpoint, AcceptsOnlyLoopbackAndUnixSockets) {
  for (const char* local : {"127.0.0.1:7400", "127.8.0.2:1", "LocalHost:7400", "[::1]:7400",
                            "unix:/run/holdfast.sock", "dns:///localhost", "ipv4:127.0.0.1:7400"}) {
    EXPECT_TRUE(IsLocalEndpoint(local)) << local;
  }
  for (const char* remote : {"10.0.0.1:7400", "127.example.com:7400", "localhost.example:7400",
                             "[::2]:7400", "unix:7400", "dns://127.0.0.1/node-1:7400", "dns:///"}) {
    EXPECT_FALSE(IsLocalEndpoint(remote)) << remote;
  }
}

TEST(ParseEndpoints, TakesWhatPeopleWrite) {
  const struct {
    const char* text;
    const char* endpoints;
  } cases[] = {
      {"127.0.0.1:7400", "127.0.0.1:7400"},
      {"node-1.example_net:7401", "node-1.example_net:7401"},
      {"node-1", "node-1:7400"},
      {"dns:7400", "dns:7400"},
      {"a:1,b:2", "a:1 b:2"},
      {" a:1, b:2 ,\n c:3, ", "a:1 b:2 c:3"},
      {"a:1 b:2", "a:1 b:2"},
      {"[::1]:7401", "[::1]:7401"},
      {"[::1]", "[::1]:7400"},
      {"::1", "[::1]:7400"},
      {"fe80::1%eth0", "[fe80::1%eth0]:7400"},
      {"2001:db8:0:0:0:0:0:1:7401", "[2001:db8:0:0:0:0:0:1]:7401"},
      {"2001:db8::beef", "[2001:db8::beef]:7400"},
      {"unix:/run/holdfast.sock", "unix:/run/holdfast.sock"},
      {"unix:///run/holdfast@1.sock", "unix:///run/holdfast@1.sock"},
      {"dns:///node-1:7400", "dns:///node-1:7400"},
  };
  for (const auto& one : cases) EXPECT_EQ(Parsed(one.text), one.endpoints) << one.text;
}

TEST(ParseEndpoints, SaysWhatToWriteInstead) {
  const struct {
    const char* text;
    const char* part;
  } cases[] = {
      {"", "write HOST:PORT"},
      {" , ", "write HOST:PORT"},
      {"http://a:7400", "write a:7400, without http://"},
      {"a:1,grpc://b:7400/", "write b:7400, without grpc://"},
      {"https://", "write HOST:PORT, without https://"},
      {"a:7400/", "HOST:PORT and nothing else"},
      {"a:0", "'0' is not a port"},
      {"a:65536", "'65536' is not a port"},
      {"a:", "'' is not a port"},
      {"a:http", "'http' is not a port"},
      {":7400", "the host is missing"},
      {"[::1", "[ADDRESS]:PORT"},
      {"[a]:1", "[ADDRESS]:PORT"},
      {"[::1]7400", "[ADDRESS]:PORT"},
      {"::1:7400", "write [::1]:7400 or [::1:7400]:7400"},
      {"a:b:7400", "neither HOST:PORT nor an IPv6 address"},
  };
  for (const auto& one : cases) {
    EXPECT_FALSE(ParseEndpoints(one.text).ok()) << one.text;
    EXPECT_NE(Parsed(one.text).find(one.part), std::string::npos) << Parsed(one.text);
  }
}

TEST(ParseEndpoints, NeverShowsAPassword) {
  for (const char* const text :
       {"redis://u:s3cret@a:1/0", "u:s3cret@a", "u:s3cret,x@a", "a:1?s3cret", "a:1,password=s3cret",
        "dns:///u:s3cret@a", "dns:u:s3cret@a", "dns://u:s3cret@a/b", "dns:///u:s3cret,x@a",
        "dns:///a?token=s3cret", "ipv4:u:s3cret@127.0.0.1:1", "unix://u:s3cret@/a"}) {
    EXPECT_FALSE(ParseEndpoints(text).ok()) << text;
    EXPECT_EQ(Parsed(text).find("s3cret"), std::string::npos) << Parsed(text);
  }
}

TEST(ParseEndpoints, TakesAHundred) {
  std::string text;
  for (size_t i = 0; i < kEndpointsMax; ++i) absl::StrAppend(&text, "a:", i + 1, ",");
  EXPECT_TRUE(ParseEndpoints(text).ok());
  EXPECT_NE(Parsed(text + "b").find("101 endpoints, and the limit is 100"), std::string::npos);
}

TEST(GrpcTarget, NamesOneEndpointOrAllOfThem) {
  EXPECT_EQ(GrpcTarget("ipv4:7400"), "dns:///ipv4:7400");
  EXPECT_EQ(GrpcTarget("[::1]:7400"), "dns:///%5B::1%5D:7400");
  EXPECT_EQ(GrpcTarget("unix:/a"), "unix:/a");
  EXPECT_EQ(GrpcTargetOfAll({"a:1"}), "dns:///a:1");
  EXPECT_EQ(GrpcTargetOfAll({"127.0.0.1:1", "127.0.0.2:2"}), "ipv4:127.0.0.1:1,127.0.0.2:2");
  EXPECT_EQ(GrpcTargetOfAll({"127.0.0.1:1", "[::1]:2"}),
            "ipv6:%5B::ffff:127.0.0.1%5D:1,%5B::1%5D:2");
}

}  // namespace
}  // namespace holdfast

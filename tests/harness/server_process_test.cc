#include "tests/harness/server_process.h"

#include <fstream>
#include <iterator>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "base/testing/free_address.h"
#include "gtest/gtest.h"

namespace holdfast::testing {
namespace {

class ServerProcessTest : public ::testing::Test {
 protected:
  const TemporaryDirectory directory_;
  ServerOptions options_ = {.data_directory = directory_.path() + "/data",
                            .arguments = {"--shards", "1"},
                            .log_path = directory_.path() + "/log"};
};

TEST_F(ServerProcessTest, NodeRestartsOnItsReservedAddressAndOpensNoOtherPort) {
  options_.address = FreeAddress();
  for (int start = 0; start < 2; ++start) {
    const auto server = ServerProcess::Start(options_);
    ASSERT_TRUE(server.ok()) << server.status();
    std::ifstream ports(options_.data_directory + "/ports.json");
    EXPECT_EQ(std::string(std::istreambuf_iterator<char>(ports), {}),
              "{\"grpc\":\"" + options_.address + "\"}\n");
    EXPECT_EQ((*server)->address(), options_.address);
  }
}

TEST_F(ServerProcessTest, NodeThatEndsIsReportedWithItsLog) {
  options_.arguments = {"--shards", "many"};
  const absl::Status status = ServerProcess::Start(options_).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_TRUE(absl::StrContains(status.message(), "exit code 2")) << status;
  EXPECT_TRUE(absl::StrContains(status.message(), "many")) << status;
}

TEST_F(ServerProcessTest, NodeThatNeverListensIsGivenUp) {
  options_.prefix = {"/bin/sh", "-c", "exec tail -f /dev/null"};
  const absl::Status status = ServerProcess::Start(options_, absl::Milliseconds(50)).status();
  EXPECT_TRUE(absl::IsDeadlineExceeded(status)) << status;
}

// Without the reservations, about five of these would repeat.
TEST(FreeAddressTest, KernelDoesNotHandOutAReservedPortAgain) {
  std::set<std::string> addresses;
  for (size_t i = 0; i < kFreeAddressesHeld; ++i) addresses.insert(FreeAddress());
  EXPECT_EQ(addresses.size(), kFreeAddressesHeld);
}

TEST(WaitUntilTest, AsksUntilTrueAndAtLeastOnce) {
  int calls = 0;
  EXPECT_TRUE(WaitUntil([&calls] { return ++calls == 3; }));
  EXPECT_FALSE(WaitUntil([&calls] { return ++calls == 0; }, absl::ZeroDuration()));
  EXPECT_EQ(calls, 4);
}

}  // namespace
}  // namespace holdfast::testing

// Calls and `enqueue --lines` whose node falls silent go on at another one.

#include <signal.h>
#include <sys/stat.h>

#include <fstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/testing/wait.h"
#include "client/client.h"
#include "gtest/gtest.h"
#include "tests/harness/static_cluster.h"
#include "tests/support/process.h"

namespace holdfast {
namespace {

constexpr absl::Duration kPatience = absl::Minutes(2);

class ClientMovesTest : public ::testing::Test {
 protected:
  uint64_t Ready(Client* client) {
    v1::GetQueueRequest request;
    request.set_name("q");
    const auto queue = client->Call(&v1::Holdfast::Stub::GetQueue, request);
    return queue.ok() ? queue->counts().ready() : 0;
  }

  testing::StaticCluster cluster_;
  const testing::TemporaryDirectory directory_;
};

TEST_F(ClientMovesTest, ACallWhoseNodeFallsSilentIsAnsweredByAnother) {
  std::string notices;
  Client client({.endpoint = cluster_.endpoints(),
                 .timeout = kPatience,
                 .on_notice = [&](const std::string& text) { absl::StrAppend(&notices, text); }});
  v1::EnqueueRequest request;
  request.set_queue("q");
  request.add_jobs()->set_body("x");
  ASSERT_TRUE(client.Call(&v1::Holdfast::Stub::Enqueue, request).ok());
  cluster_.Pause(0);
  const auto response = client.Call(&v1::Holdfast::Stub::Enqueue, request);
  EXPECT_TRUE(response.ok()) << response.status();
  EXPECT_NE(notices.find(cluster_.address(0)), std::string::npos) << notices;
  EXPECT_EQ(Ready(&client), 2u);
}

// It hung for good, without a message.
TEST_F(ClientMovesTest, LinesWhoseNodeFallsSilentAreEnqueuedOnceAtAnother) {
  const std::string pipe = directory_.path() + "/lines";
  ASSERT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  const auto process = testing::Process::Start(
      {.command = {testing::BuiltFile("server/holdfast"), "enqueue", "q", "--lines", pipe,
                   "--endpoint", cluster_.endpoints(), "--timeout", "60s"},
       .log_path = directory_.path() + "/log"});
  ASSERT_TRUE(process.ok()) << process.status();
  std::ofstream lines(pipe);
  const auto write = [&lines](int count) {
    // More than a message of lines holds, so that some are sent before the end.
    for (int i = 0; i < count; ++i) lines << "line " << i << "\n";
    lines.flush();
  };
  write(5000);
  Client others({.endpoint = cluster_.endpoints(1), .timeout = kPatience});
  ASSERT_TRUE(testing::WaitUntil([&] { return Ready(&others) > 0; })) << (*process)->Log();
  cluster_.Pause(0);
  write(5000);
  lines.close();
  const auto exit = (*process)->Wait(kPatience);
  ASSERT_TRUE(exit.ok()) << exit.status() << (*process)->Log();
  const std::string log = (*process)->Log();
  EXPECT_EQ(exit->code, 0) << log;
  EXPECT_NE(log.find(cluster_.address(0) + " does not answer"), std::string::npos) << log;
  EXPECT_NE(log.find("10000 jobs enqueued"), std::string::npos) << log;
  EXPECT_EQ(Ready(&others), 10000u);
}

}  // namespace
}  // namespace holdfast

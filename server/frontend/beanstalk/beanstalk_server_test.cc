// Which connections the server takes, and what it says of the whole cluster.

#include "server/frontend/beanstalk/beanstalk_server.h"

#include <memory>
#include <string>

#include "base/check.h"
#include "gtest/gtest.h"
#include "server/engine/testing/fake_engine.h"
#include "server/frontend/beanstalk/testing/client.h"
#include "server/net/connection_limit.h"

namespace holdfast::beanstalk {
namespace {

class BeanstalkServerTest : public ::testing::Test {
 protected:
  BeanstalkServerTest() {
    engine_.on_query = [](const Query&) { return QueryResult(); };
  }
  void Start(BeanstalkServerOptions options) {
    const absl::StatusOr<int> listening = ListenOn("127.0.0.1:0");
    CHECK(listening.ok());
    server_ = std::make_unique<BeanstalkServer>(options, *listening, &engine_);
  }
  // All that a connection which sends these bytes is answered until it ends.
  std::string Answer(const std::string& bytes) {
    Client client(server_->address());
    client.Send(bytes);
    return client.Rest();
  }

  FakeEngine engine_;
  std::unique_ptr<BeanstalkServer> server_;
};

constexpr char kPut[] = "put 0 0 60 1\r\nx\r\n";

TEST_F(BeanstalkServerTest, AClientOfHttpIsToldSoAndNothingOfItsBodyIsDone) {
  Start({});
  const std::string answer =
      Answer(std::string("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 17\r\n\r\n") + kPut);
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 400 Bad Request\r\n")) << answer;
  EXPECT_TRUE(
      answer.ends_with("\r\nContent-Length: 56\r\n\r\n"
                       "This port is for the beanstalkd protocol, not for HTTP.\n"))
      << answer;
  EXPECT_TRUE(engine_.WaitForCommands(0).empty());
}

TEST_F(BeanstalkServerTest, ClientsOfGrpcAndTlsAreHungUpOn) {
  Start({});
  EXPECT_EQ(Answer(std::string("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") + kPut), "");
  EXPECT_EQ(Answer("\x16\x03\x01"), "");
  EXPECT_TRUE(engine_.WaitForCommands(0).empty());
}

TEST_F(BeanstalkServerTest, AConnectionTooManyIsRefusedUntilAnotherEnds) {
  ConnectionLimit connections(2, "");
  BeanstalkServerOptions options;
  options.connections = &connections;
  Start(options);
  Client first(server_->address());
  Client second(server_->address());
  EXPECT_EQ(first.Ask("list-tube-used"), "USING default");
  EXPECT_EQ(second.Ask("list-tube-used"), "USING default");
  Client third(server_->address());
  EXPECT_EQ(third.Rest(), "OUT_OF_MEMORY\r\n");
  EXPECT_EQ(first.Ask("quit"), "(end)");
  first.Close();
  std::string answer;
  for (int i = 0; i < 10'000 && answer != "USING default"; ++i) {
    answer = Client(server_->address()).Ask("list-tube-used");
  }
  EXPECT_EQ(answer, "USING default");
  server_->Stop();
}

// Another node, with two clients.
class OneOther final : public OtherNodes {
 public:
  void AskClients(Done done) override {
    auto totals = std::make_shared<ClientTotals>();
    totals->connections = 2;
    totals->workers = 2;
    totals->waiting = 1;
    totals->tubes["mail"] = {.users = 0, .watchers = 2, .waiters = 1};
    std::move(done)(std::move(totals));
  }
};

TEST_F(BeanstalkServerTest, ClientsOfAllNodesAreCounted) {
  OneOther other;
  BeanstalkServerOptions options;
  options.others = &other;
  Start(options);
  Client client(server_->address());
  EXPECT_EQ(client.Ask("watch mail"), "WATCHING 2");
  client.Send("stats-tube mail\r\nstats\r\nlist-tubes\r\nstats-tube other\r\nquit\r\n");
  const std::string answers = client.Rest();
  for (const char* expected :
       {"\ncurrent-watching: 3\n", "\ncurrent-waiting: 1\n", "\ncurrent-connections: 3\n",
        "\ncurrent-workers: 2\n", "\n- mail\n", "\r\nNOT_FOUND\r\n"}) {
    EXPECT_NE(answers.find(expected), std::string::npos) << expected << answers;
  }
}

TEST_F(BeanstalkServerTest, ATubeThatOnlyClientsOfAnotherNodeWatchIsThere) {
  OneOther other;
  BeanstalkServerOptions options;
  options.others = &other;
  Start(options);
  const std::string answers = Answer("stats-tube mail\r\nlist-tubes\r\nquit\r\n");
  EXPECT_NE(answers.find("\ncurrent-watching: 2\n"), std::string::npos) << answers;
  EXPECT_NE(answers.find("---\n- default\n- mail\n"), std::string::npos) << answers;
}

TEST_F(BeanstalkServerTest, AClientThatStallsInABodyIsDisconnectedButAnIdleOneIsNot) {
  BeanstalkServerOptions options;
  options.buffers.look_every_micros = 1000;
  Start(options);
  Client idle(server_->address());
  Client stalled(server_->address());
  stalled.Send("put 0 0 60 10\r\nhalf");
  EXPECT_EQ(stalled.Rest(), "");
  EXPECT_EQ(stalled.Ask("way up"), "(end)") << "closed, and not merely silent";
  EXPECT_EQ(idle.Ask("put 0 0 60 1\r\nx"), "INSERTED 1");
}

TEST(BufferWatch, LargeBodiesLeaveRoomForSmallOnes) {
  BufferBudgets budgets({.bytes_max = 8 << 20});
  BufferWatch first(&budgets);
  BufferWatch second(&budgets);
  EXPECT_TRUE(first.CountBodies(7 << 20));
  EXPECT_TRUE(second.CountBodies(1000));
  EXPECT_FALSE(second.CountBodies(100'000));
  first.Leave();
  EXPECT_TRUE(second.CountBodies(7 << 20));
}

TEST(BufferWatch, SlowClientsAreNotStalled) {
  BufferBudgets budgets({.bytes_max = 1000, .silent_looks_max = 1});
  BufferWatch watch(&budgets);
  for (uint64_t bytes = 1; bytes <= 5; ++bytes) {
    watch.CountBodies(bytes);
    EXPECT_EQ(watch.Look({.awaits_body = true, .unsent = 5000, .sent_ever = bytes}),
              BufferWatch::Verdict::kLookAgain);
  }
  EXPECT_EQ(watch.Look({.unsent = 500, .sent_ever = 5}), BufferWatch::Verdict::kLookAgain);
  EXPECT_EQ(watch.Look({.unsent = 5000, .sent_ever = 5}), BufferWatch::Verdict::kRepliesUnread);
}

}  // namespace
}  // namespace holdfast::beanstalk

// What a real node cannot be made to show: races, lost responses and failures of the engine.

#include "server/frontend/iron/iron_api.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "queue/model/command.h"
#include "rpc/connection.h"
#include "server/engine/engine.h"
#include "server/engine/testing/fake_engine.h"
#include "server/net/http/http_message.h"

namespace holdfast::iron {
namespace {

class IronApi : public testing::Test {
 protected:
  struct Pending {
    HttpCancel cancel;
    std::future<HttpResponse> response;
  };

  IronApi() {
    engine_.on_query = [this](const Query&) {
      ++queries_;
      QueryResult result;
      result.queues.emplace_back();
      return result;
    };
  }

  Pending Send(const std::string& method, const std::string& path, const std::string& body) {
    HttpRequest request;
    request.method = method;
    request.path = "/3/projects/p/queues/q" + path;
    request.body = body;
    request.connection = std::make_shared<rpc::Connection>();
    const auto answer = std::make_shared<std::promise<HttpResponse>>();
    Pending pending = {.cancel = nullptr, .response = answer->get_future()};
    pending.cancel = handler_(std::move(request), [answer](HttpResponse response) {
      answer->set_value(std::move(response));
    });
    return pending;
  }

  HttpResponse ReserveOne(const std::string& body) {
    Pending poll = Send("POST", "/reservations", body);
    engine_.Grant("p.q", {{7, "seven"}});
    return poll.response.get();
  }

  std::atomic<int> queries_ = 0;
  std::atomic<bool> is_draining_ = false;
  FakeEngine engine_;
  const HttpHandler handler_ = ApiHandler({.engine = &engine_,
                                           .is_own_host = [](const HttpRequest&) { return true; },
                                           .is_draining = [this] { return is_draining_.load(); },
                                           .count_replicas = [] { return 1; }});
};

TEST_F(IronApi, PostAndDeleteTakeOneCommandAndNoQuery) {
  EXPECT_EQ(Send("POST", "/messages", R"({"messages":[{"body":"a"}]})").response.get().body,
            R"({"ids":["1000000000000000001"],"msg":"Messages put on queue."})");
  EXPECT_EQ(Send("DELETE", "/messages/1000000000000000001",
                 R"({"reservation_id":"00000000000000010000000000000001"})")
                .response.get()
                .body,
            R"({"msg":"Deleted"})");
  EXPECT_EQ(engine_.WaitForCommands(2).size(), 2u);
  EXPECT_EQ(queries_, 0);
}

TEST_F(IronApi, HangUpEndsTheWait) {
  Pending poll = Send("POST", "/reservations", R"({"wait":60})");
  engine_.WaitForReserves(1);
  EXPECT_LE(engine_.reserves().back().wait, absl::Seconds(30));
  poll.cancel();
  poll.response.wait();
  EXPECT_EQ(engine_.reserves_waiting(), 0u);
}

TEST_F(IronApi, JobsGrantedDuringAHangUpGoBackEvenWithDelete) {
  Pending poll = Send("POST", "/reservations", R"({"wait":30,"delete":true})");
  engine_.WaitForReserves(1);
  engine_.Hold();
  engine_.Grant("p.q", {{7, "seven"}});
  poll.cancel();
  engine_.Release();
  EXPECT_EQ(poll.response.get().status, 503);
  const std::vector<CommandBody> commands = engine_.WaitForCommands(1);
  ASSERT_EQ(commands.size(), 1u);
  EXPECT_TRUE(std::holds_alternative<ReturnUndeliveredCommand>(commands[0]));
}

TEST_F(IronApi, OnlyALostResponseGivesItsJobsBack) {
  EXPECT_EQ(ReserveOne(R"({"wait":30})").status, 200);
  ReserveOne(R"({"wait":30})").undelivered();
  ASSERT_EQ(engine_.undelivered().size(), 1u);
  EXPECT_EQ(engine_.undelivered()[0].job, JobId(7));
}

TEST_F(IronApi, DeletedJobsInALostResponseArePostedAgain) {
  const HttpResponse response = ReserveOne(R"({"wait":30,"delete":true})");
  EXPECT_TRUE(std::holds_alternative<DeleteCommand>(engine_.WaitForCommands(1).back()));
  response.undelivered();
  EXPECT_EQ(std::get<EnqueueCommand>(engine_.WaitForCommands(2).back()).jobs.size(), 1u);
}

TEST_F(IronApi, DrainingNodeRefusesReserves) {
  is_draining_ = true;
  EXPECT_EQ(Send("POST", "/reservations", "").response.get().status, 503);
  EXPECT_TRUE(engine_.reserves().empty());
}

// Clients repeat a request after a 503.
TEST_F(IronApi, Answers503OnlyIfNothingWasApplied) {
  absl::Status trouble;
  engine_.on_command = [&trouble](const DecodedCommand& decoded) {
    ExecuteResult result;
    if (std::holds_alternative<DeleteCommand>(decoded.command.body)) {
      result.outcome.items.emplace_back();
    } else {
      result.status = trouble;
    }
    return result;
  };
  const std::string post = R"({"messages":[{"body":"a"}]})";
  trouble = absl::UnknownError("");
  EXPECT_EQ(Send("POST", "/messages", post).response.get().status, 500);
  trouble = absl::UnavailableError("");
  EXPECT_EQ(Send("POST", "/messages", post).response.get().status, 503);
  const std::string mixed = R"({"ids":["1000000000000000002",
      {"id":"1000000000000000001","reservation_id":"00000000000000010000000000000001"}]})";
  EXPECT_EQ(Send("DELETE", "/messages", mixed).response.get().status, 500);
}

}  // namespace
}  // namespace holdfast::iron

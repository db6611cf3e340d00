// The rules that the table and the driver apply to every call, through the simplest transport.

#include <google/protobuf/wrappers.pb.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "gtest/gtest.h"
#include "proto/grpc/health.pb.h"
#include "rpc/call.h"
#include "rpc/call_driver.h"
#include "rpc/health_service.h"
#include "rpc/method_table.h"
#include "rpc/request_budget.h"

namespace holdfast::rpc {
namespace {

using google::protobuf::BytesValue;

constexpr size_t kLocalBytesMax = 2000;

struct LocalRequest {
  const Method* method = nullptr;  // unary
  std::shared_ptr<Connection> connection;
  std::string authorization;
  // Writes the request. It runs only if the guard admits the call, and an error ends the call.
  std::function<grpc::Status(std::string* encoded)> encode;
  // Called once, on the loop. It is destroyed when the handler has finished, which is later if the
  // call is aborted. The loop must run until then.
  std::function<void(const grpc::Status&, const std::string& response)> done;
};

struct LocalWire final : Wire {
  LocalWire(const MethodTable* table, Executor* loop, LocalRequest local)
      : request(std::move(local)),
        share(table->budget()),
        driver(table, loop, request.connection, this) {}

  std::string_view Metadata(std::string_view name) const override {
    return name == "authorization" ? request.authorization : std::string_view();
  }
  Input Read(Received* message) override {
    if (request.encode == nullptr) return Input::kPending;  // the abort is on its way
    if (const grpc::Status status = std::exchange(request.encode, nullptr)(&encoded);
        !status.ok()) {
      driver.Abort(status);
      return Input::kPending;
    }
    *message = {encoded, encoded.size()};
    return Input::kMessage;
  }
  void Release() override { std::string().swap(encoded); }
  bool Hold(size_t extra_bytes) override { return share.Add(extra_bytes); }
  void Write(std::string) override {}
  void End(const grpc::Status& status, std::string* response) override {
    request.done(status, response == nullptr ? std::string() : std::move(*response));
    driver.OnClosed(CallDriver::Delivery::kSent);
  }
  void Break(const grpc::Status& status) override { End(status, nullptr); }

  LocalRequest request;
  std::string encoded;
  RequestBudget::Share share;
  CallDriver driver;
};

// The result is for Call::Abort, which cancels the call.
std::weak_ptr<Call> StartLocalCall(const MethodTable* table, Executor* loop, LocalRequest request) {
  const auto wire = std::make_shared<LocalWire>(table, loop, std::move(request));
  wire->driver.Start(wire->request.method, wire);
  return std::shared_ptr<Call>(wire, &wire->driver);
}

// A request that has exactly this size when it is encoded. REQUIRES: 131 to 16,000 bytes.
std::string RequestOfSize(size_t bytes) {
  BytesValue request;
  request.set_value(std::string(bytes - 3, 'x'));
  return request.SerializeAsString();
}

// A service with its guard. `trace` has their events and the client's answer, in order.
class TracedServer final : public Service, public Guard, public Observer {
 public:
  explicit TracedServer(Audience audience) : Service("test", audience) {
    Serve("Now", &TracedServer::Now);
    Serve("Later", &TracedServer::Later);
    Serve("Cut", &TracedServer::Cut);
    MayDropField(2);
    table.Add(this);
  }

  std::weak_ptr<Call> Start(const std::string& path, const std::string& encoded,
                            const Connection& connection = {}, std::string authorization = "") {
    const auto encode = [encoded](std::string* out) {
      *out = encoded;
      return grpc::Status();
    };
    const auto done = [this](const grpc::Status& status, const std::string& bytes) {
      absl::StrAppend(&trace, "answer:", status.error_code(), " ");
      response = bytes;
    };
    return StartLocalCall(&table, &loop,
                          {.method = table.Find(path),
                           .connection = std::make_shared<Connection>(connection),
                           .authorization = std::move(authorization),
                           .encode = encode,
                           .done = done});
  }
  // Runs the loop, and returns what has happened since the last call.
  std::string Run() {
    events.RunUntilIdle();
    return std::exchange(trace, "");
  }

  EventQueue events;
  SimulatedExecutor loop{&events};
  MethodTable table{{.guard = this, .message_bytes_max = kLocalBytesMax}};
  std::string trace;
  std::string response;

 private:
  void Now(Call* call, const BytesValue* request, BytesValue* out) {
    trace += "handler ";
    *out = *request;
    call->Finish({});
  }
  void Cut(Call* call, const BytesValue* request, BytesValue*) {
    absl::StrAppend(&trace, call->is_request_cut() ? "cut:" : "whole:", request->value(), " ");
    call->Finish({});
  }
  void Later(Call* call, const BytesValue*, BytesValue*) { call->Observe(this); }
  void OnCancel() override { trace += "cancel "; }
  void OnDone() override { trace += "done "; }

  grpc::Status OnCall(Call* call) override { return Decide("call", *call); }
  grpc::Status OnMessage(Call* call, const Message&, size_t) override {
    return Decide("message", *call);
  }
  void OnEnd(Call*, const Message*, const grpc::Status& status) override {
    absl::StrAppend(&trace, "end:", status.error_code(), " ");
  }
  // The call's authorization names the step at which the guard refuses it.
  grpc::Status Decide(const std::string& step, const Call& call) {
    trace += step + " ";
    return call.Metadata("authorization") == step ? grpc::Status(grpc::UNAUTHENTICATED, "")
                                                  : grpc::Status();
  }
};

std::string ExpectedTrace(const std::string& steps, grpc::StatusCode code) {
  return absl::StrCat(steps, " answer:", code, " end:", code, " ");
}

TEST(LocalCallTest, OnlyTheDroppableFieldMayMakeARequestTooLarge) {
  const std::string first = "\x0a\x02id";
  const std::string large = RequestOfSize(2 * kLocalBytesMax).substr(1);  // without its tag
  const std::string rejected = ExpectedTrace("call", grpc::INVALID_ARGUMENT);
  const struct {
    const char* path;
    std::string request;
    std::string trace;
  } cases[] = {
      {"/test/Cut", first + "\x12\x01x", ExpectedTrace("call message whole:id", grpc::OK)},
      {"/test/Cut", first + "\x12" + large, ExpectedTrace("call message cut:id", grpc::OK)},
      {"/test/Cut", first + "\x1a" + large, rejected},
      {"/test/Cut", "\x12" + large + first, rejected},
      {"/test/Now", first + "\x12" + large, rejected},
  };
  for (const auto& each : cases) {
    TracedServer server(Audience::kClients);
    server.Start(each.path, each.request);
    EXPECT_EQ(server.Run(), each.trace);
  }
}

TEST(LocalCallTest, AudienceDecidesWhoIsServed) {
  const Connection full = {.beyond_limit = true};
  const Connection node = {.may_be_node = true, .beyond_limit = true};
  const struct {
    Audience audience;
    Connection connection;
    bool is_closed;
    grpc::StatusCode code;
  } cases[] = {
      {Audience::kClients, {}, false, grpc::OK},
      {Audience::kClients, {}, true, grpc::UNAVAILABLE},
      {Audience::kClients, full, false, grpc::UNAVAILABLE},
      {Audience::kOperators, full, true, grpc::OK},
      {Audience::kProbes, full, true, grpc::OK},
      {Audience::kNodes, node, true, grpc::OK},
      {Audience::kNodes, {}, false, grpc::PERMISSION_DENIED},
  };
  for (const auto& each : cases) {
    TracedServer server(each.audience);
    if (each.is_closed) server.table.Close();
    server.Start("/test/Now", "", each.connection);
    const char* const steps = each.code == grpc::OK ? "call message handler" : "call";
    EXPECT_EQ(server.Run(), ExpectedTrace(steps, each.code)) << "case " << &each - cases;
  }
}

TEST(LocalCallTest, HandlerSeesOnlyReadableRequestsThatTheGuardAdmits) {
  const struct {
    Audience audience;
    std::string request;
    const char* refused_step;
    const char* steps;
    grpc::StatusCode code;
  } cases[] = {
      {Audience::kClients, RequestOfSize(kLocalBytesMax), "", "call message handler", grpc::OK},
      {Audience::kClients, RequestOfSize(kLocalBytesMax + 1), "", "call", grpc::INVALID_ARGUMENT},
      {Audience::kProbes, RequestOfSize(1024), "", "call message handler", grpc::OK},
      {Audience::kProbes, RequestOfSize(1025), "", "call", grpc::INVALID_ARGUMENT},
      {Audience::kClients, "\xff", "", "call", grpc::INVALID_ARGUMENT},
      {Audience::kClients, "\xff", "call", "call", grpc::UNAUTHENTICATED},
      {Audience::kClients, "", "message", "call message", grpc::UNAUTHENTICATED},
  };
  for (const auto& each : cases) {
    TracedServer server(each.audience);
    const std::weak_ptr<Call> call = server.Start("/test/Now", each.request, {}, each.refused_step);
    EXPECT_EQ(server.Run(), ExpectedTrace(each.steps, each.code)) << "case " << &each - cases;
    EXPECT_EQ(server.response, each.code == grpc::OK ? each.request : "");
    EXPECT_TRUE(call.expired());
  }
}

TEST(LocalCallTest, UnknownMethodDoesNotReachTheGuard) {
  TracedServer server(Audience::kClients);
  server.Start("/test/now", "");
  EXPECT_EQ(server.Run(), absl::StrCat("answer:", grpc::UNIMPLEMENTED, " "));
}

TEST(LocalCallTest, AbortAnswersAtOnceButTheCallLivesUntilItsHandlerFinishes) {
  TracedServer server(Audience::kClients);
  const std::weak_ptr<Call> call = server.Start("/test/Later", "");
  EXPECT_EQ(server.Run(), "call message ");
  call.lock()->Abort({grpc::ABORTED, ""});
  call.lock()->Abort({grpc::INTERNAL, ""});
  EXPECT_EQ(server.Run(), absl::StrCat("answer:", grpc::ABORTED, " cancel "));
  ASSERT_FALSE(call.expired());
  call.lock()->Finish({});
  // The audit log must show what the handler did, not what the client saw.
  EXPECT_EQ(server.Run(), "done end:0 ");
  EXPECT_TRUE(call.expired());
}

TEST(LocalCallTest, CallThatIsAbortedBeforeItBeginsNeverRuns) {
  TracedServer server(Audience::kClients);
  const std::weak_ptr<Call> call = server.Start("/test/Now", "");
  call.lock()->Abort({grpc::ABORTED, ""});
  EXPECT_EQ(server.Run(), absl::StrCat("answer:", grpc::ABORTED, " "));
  EXPECT_TRUE(call.expired());
}

TEST(LocalCallTest, HealthReportsReadinessOnlyWhileServingAndNeverGoesBack) {
  using Response = grpc::health::v1::HealthCheckResponse;
  using Stage = HealthService::Stage;
  TracedServer server(Audience::kClients);
  HealthService health(&server.table);
  server.table.Add(&health);
  const auto check = [&server](const std::string& name) {
    grpc::health::v1::HealthCheckRequest request;
    request.set_service(name);
    server.Start("/grpc.health.v1.Health/Check", request.SerializeAsString());
    server.Run();
    Response response;
    EXPECT_TRUE(response.ParseFromString(server.response));
    return response.status();
  };
  for (const auto& [stage, status] : {std::pair(Stage::kStarting, Response::NOT_SERVING),
                                      std::pair(Stage::kServing, Response::SERVING),
                                      std::pair(Stage::kDraining, Response::NOT_SERVING),
                                      std::pair(Stage::kServing, Response::NOT_SERVING)}) {
    health.Advance(stage);
    EXPECT_EQ(check(""), status);
    EXPECT_EQ(check("test"), status);
    EXPECT_EQ(check("alive"), Response::SERVING);
    EXPECT_EQ(check("other"), Response::UNKNOWN);
  }
}

}  // namespace
}  // namespace holdfast::rpc

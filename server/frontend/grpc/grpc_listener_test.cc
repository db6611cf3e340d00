// Which connections the gRPC port takes, over real channels.

#include "server/net/http2/grpc_listener.h"

#include <fcntl.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>
#include <netinet/in.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "base/monotonic_time.h"
#include "gtest/gtest.h"
#include "proto/holdfast/v1/admin.grpc.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "server/engine/testing/fake_engine.h"
#include "server/frontend/grpc/grpc_server.h"

namespace holdfast {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(30);

class GrpcListenerTest : public ::testing::Test {
 protected:
  void Start(const std::string& listen, ConnectionLimit* connections) {
    GrpcServerOptions options;
    options.listen = listen;
    options.connections = connections;
    auto server = GrpcServer::Start(options, &engine_);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
  }
  ~GrpcListenerTest() override {
    if (server_ != nullptr) server_->Stop(MonotonicTime::Now() + absl::Seconds(5));
  }

  // A client with a connection that it shares with no other.
  std::shared_ptr<grpc::Channel> Connect(const std::string& address) {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
  }
  static grpc::Status Enqueue(const std::shared_ptr<grpc::Channel>& channel) {
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + kPatience));
    v1::EnqueueRequest request;
    request.set_queue("mail");
    request.add_jobs()->set_body("x");
    v1::EnqueueResponse response;
    return v1::Holdfast::NewStub(channel)->Enqueue(&context, request, &response);
  }
  static grpc::Status AskForNode(const std::shared_ptr<grpc::Channel>& channel) {
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + kPatience));
    v1::NodeInfo info;
    return v1::Admin::NewStub(channel)->GetNodeInfo(&context, {}, &info);
  }

  // Must outlive the server, whose connections release their places as they close.
  ConnectionLimit two_connections_{2, "--max-connections"};
  FakeEngine engine_;
  std::unique_ptr<GrpcServer> server_;
};

TEST_F(GrpcListenerTest, AClientTooManyIsToldWhyAndIsServedOnceThereIsAPlace) {
  Start("127.0.0.1:0", &two_connections_);
  std::shared_ptr<grpc::Channel> first = Connect(server_->address());
  const std::shared_ptr<grpc::Channel> second = Connect(server_->address());
  EXPECT_TRUE(Enqueue(first).ok());
  EXPECT_TRUE(Enqueue(second).ok());
  const std::shared_ptr<grpc::Channel> third = Connect(server_->address());
  const grpc::Status refused = Enqueue(third);
  EXPECT_EQ(refused.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_EQ(refused.error_message(),
            "this node accepts no more connections: it serves at most 2 connections "
            "(--max-connections). Use another node or fewer connections");
  EXPECT_TRUE(AskForNode(third).ok()) << "operators are served";
  first.reset();
  const absl::Time patience = absl::Now() + kPatience;
  grpc::Status status;
  do {
    status = Enqueue(third);
  } while (!status.ok() && absl::Now() < patience);
  EXPECT_TRUE(status.ok()) << status.error_message();
  EXPECT_TRUE(Enqueue(second).ok());
}

// Notices when something is logged. While it lives it takes all that is.
class LogWatch final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  static std::shared_ptr<LogWatch> Install() {
    auto watch = std::make_shared<LogWatch>();
    watch->before_ = spdlog::default_logger();
    spdlog::set_default_logger(std::make_shared<spdlog::logger>("test", watch));
    return watch;
  }
  void Uninstall() { spdlog::set_default_logger(std::exchange(before_, nullptr)); }
  bool Await(const std::string& text) {
    absl::MutexLock lock(&text_mutex_);
    const auto there = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(text_mutex_) {
      return text_.find(text) != std::string::npos;
    };
    return text_mutex_.AwaitWithTimeout(absl::Condition(&there), kPatience);
  }

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    absl::MutexLock lock(&text_mutex_);
    text_.append(message.payload.data(), message.payload.size());
  }
  void flush_() override {}

  std::shared_ptr<spdlog::logger> before_;
  absl::Mutex text_mutex_;
  std::string text_ ABSL_GUARDED_BY(text_mutex_);
};

// gRPC's own listener accepted nobody any more after that (CVE-2023-4785).
TEST_F(GrpcListenerTest, ALackOfDescriptorsPasses) {
  // The logger may not change while threads of the server log.
  const std::shared_ptr<LogWatch> log = LogWatch::Install();
  Start("127.0.0.1:0", nullptr);
  EXPECT_TRUE(Enqueue(Connect(server_->address())).ok());
  sockaddr_in at = {};
  at.sin_family = AF_INET;
  at.sin_port = htons(static_cast<uint16_t>(server_->port()));
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int client = socket(AF_INET, SOCK_STREAM, 0);
  rlimit before = {};
  CHECK_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  rlimit few = before;
  few.rlim_cur = std::min<rlim_t>(before.rlim_cur, 300);
  CHECK_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
  std::vector<int> taken;
  for (int fd = 0; (fd = open("/dev/null", O_RDONLY)) >= 0;) taken.push_back(fd);
  CHECK_EQ(errno, EMFILE);
  CHECK_EQ(connect(client, reinterpret_cast<sockaddr*>(&at), sizeof(at)), 0);
  EXPECT_TRUE(log->Await("cannot accept connections on 127.0.0.1:"));
  for (const int fd : taken) close(fd);
  CHECK_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  close(client);
  EXPECT_TRUE(Enqueue(Connect(server_->address())).ok());
  server_->Stop(MonotonicTime::Now() + absl::Seconds(5));
  server_ = nullptr;
  log->Uninstall();
}

TEST_F(GrpcListenerTest, PeersOfBothFamiliesAreServedOnAnyInterface) {
  Start("0.0.0.0:0", nullptr);
  const std::string port = absl::StrCat(server_->port());
  EXPECT_EQ(server_->address(), "0.0.0.0:" + port);
  EXPECT_TRUE(Enqueue(Connect("127.0.0.1:" + port)).ok());
  const absl::StatusOr<int> six = ListenOn("[::1]:0");
  if (six.ok()) close(*six);
  EXPECT_EQ(Enqueue(Connect("[::1]:" + port)).ok(), six.ok());
}

TEST_F(GrpcListenerTest, APortInUseIsRefused) {
  Start("127.0.0.1:0", nullptr);
  GrpcServerOptions options;
  options.listen = server_->address();
  const auto second = GrpcServer::Start(options, &engine_);
  EXPECT_EQ(second.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(second.status().message(), absl::StrCat("cannot listen on ", server_->address(),
                                                    ": bind: Address already in use"));
}

}  // namespace
}  // namespace holdfast

#include "client/client_warnings.h"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "base/warnings/warning_table.h"
#include "client/client.h"
#include "client/handler_warnings.h"
#include "client/testing/fake_admin.h"
#include "client/worker.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

std::string LogOf(const std::function<void()>& run) {
  ::testing::internal::CaptureStderr();
  run();
  return ::testing::internal::GetCapturedStderr();
}

void AddTestWarning(const std::string& code, const std::string& queue,
                    google::protobuf::RepeatedPtrField<v1::CallWarning>* warnings) {
  v1::CallWarning* const warning = warnings->Add();
  warning->set_code(code);
  warning->set_queue(queue);
  warning->set_message("Text.");
}

// Warns of every update. Each Work stream gets one job, and ends when that is settled.
class WarningNode final : public v1::Holdfast::Service {
 public:
  WarningNode() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    server_ = builder.RegisterService(this).RegisterService(&admin_).BuildAndStart();
  }
  ~WarningNode() override { server_->Shutdown(); }

  Client::Options Connection(WarningMode mode, const std::string& silenced = "") const {
    return {.endpoint = absl::StrCat("127.0.0.1:", port_),
            .warnings = mode,
            .silence_warnings = silenced};
  }
  // The codes to reject, for each update and stream.
  std::vector<std::string> headers() const {
    const absl::MutexLock lock(&mutex_);
    return headers_;
  }
  // The same for the codes to accept.
  std::vector<std::string> accept_headers() const {
    const absl::MutexLock lock(&mutex_);
    return accept_headers_;
  }

  // The response has no result, so the enqueue fails at once.
  grpc::Status Enqueue(grpc::ServerContext*, const v1::EnqueueRequest*,
                       v1::EnqueueResponse*) override {
    return grpc::Status::OK;
  }

  grpc::Status UpdateQueue(grpc::ServerContext* context, const v1::UpdateQueueRequest*,
                           v1::Queue* queue) override {
    Record(*context);
    AddTestWarning("of_a_later_release", "q", queue->mutable_warnings());
    return grpc::Status::OK;
  }

  grpc::Status Work(grpc::ServerContext* context,
                    grpc::ServerReaderWriter<v1::WorkResponse, v1::WorkRequest>* stream) override {
    Record(*context);
    v1::WorkResponse response;
    v1::Job* const job = response.add_jobs();
    job->set_queue("q");
    job->set_keeps_record(true);
    job->mutable_lease()->set_job_id(headers().size());
    job->mutable_lease_duration()->set_seconds(3600);
    stream->Write(response);
    for (v1::WorkRequest request; stream->Read(&request);) {
      if (request.settlements().empty()) continue;
      response.Clear();
      response.add_results()->set_sequence(request.settlements(0).sequence());
      response.mutable_results(0)->add_results();
      AddTestWarning("of_a_settlement", "q", response.mutable_warnings());
      stream->Write(response);
      break;
    }
    return grpc::Status::OK;
  }

 private:
  void Record(const grpc::ServerContext& context) {
    const absl::MutexLock lock(&mutex_);
    std::string& codes = headers_.emplace_back();
    std::string& accepted = accept_headers_.emplace_back();
    for (const auto& [name, value] : context.client_metadata()) {
      if (name == kRejectWarningsHeader) codes.assign(value.data(), value.size());
      if (name == kAcceptHeader) accepted.assign(value.data(), value.size());
    }
  }

  mutable absl::Mutex mutex_;
  std::vector<std::string> headers_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::string> accept_headers_ ABSL_GUARDED_BY(mutex_);
  FakeAdmin admin_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

TEST(ClientWarnings, LogsEachCodeOnceForEachQueueUnlessItIsSilenced) {
  ClientWarnings warnings({.silenced = " B ,unknown,"});
  google::protobuf::RepeatedPtrField<v1::CallWarning> list;
  for (const char* const queue : {"q", "", "q"}) {
    AddTestWarning("a", queue, &list);
    AddTestWarning("b", queue, &list);
  }
  EXPECT_EQ(LogOf([&] { warnings.Log(list); }),
            "holdfast: warning: queue q: Text. [a]\nholdfast: warning: Text. [a]\n");
  EXPECT_EQ(LogOf([&] { warnings.Log(list); }), "");
}

TEST(ClientWarnings, SaysOnceThatItHasReachedALimit) {
  google::protobuf::RepeatedPtrField<v1::CallWarning> queues;
  google::protobuf::RepeatedPtrField<v1::CallWarning> codes;
  for (int i = 0; i < 300; ++i) {
    AddTestWarning("a", absl::StrCat(i), &queues);
    AddTestWarning(absl::StrCat(i), "q", &codes);
  }
  std::string log = LogOf([&] { ClientWarnings({.silenced = ""}).Log(queues); });
  EXPECT_EQ(std::count(log.begin(), log.end(), '\n'), 101);
  EXPECT_TRUE(log.ends_with("are not shown [a]\n"));
  log = LogOf([&] { ClientWarnings({.silenced = ""}).Log(codes); });
  EXPECT_EQ(std::count(log.begin(), log.end(), '\n'), 201);
  EXPECT_TRUE(log.ends_with("are not shown [200]\n"));
}

TEST(ClientWarnings, RejectsItsOwnWarningsLikeAServer) {
  ClientWarnings warnings({.mode = WarningMode::kError, .silenced = "tiny_duration"});
  const absl::Status status = warnings.LogOrReject(kWarnJobWithoutGroup, "q", "");
  EXPECT_TRUE(IsRejectedWarning(status) && NothingWasDone(status) && !IsPassing(status)) << status;
  EXPECT_EQ(DetailsOf(status).warning, "job_without_group");
  EXPECT_TRUE(absl::EndsWith(status.message(), " [job_without_group]"));
  EXPECT_TRUE(warnings.LogOrReject(kWarnTinyDuration, "q", "").ok());
  EXPECT_TRUE(warnings.LogOrReject(kWarnResultLost, "q", "").ok());
}

TEST(ClientWarnings, GuardRejectsUnlessItIsAcceptedOrSilenced) {
  const auto meet = [](const char* silenced, const char* accepted) {
    absl::Status status;
    ClientWarnings warnings({WarningMode::kWarn, silenced, accepted});
    EXPECT_EQ(LogOf([&] { status = warnings.LogOrReject(kWarnZeroIsUnlimited, "q", ""); }), "");
    return status;
  };
  const absl::Status status = meet("a", "b");
  EXPECT_TRUE(IsRejectedWarning(status) && NothingWasDone(status)) << status;
  EXPECT_EQ(DetailsOf(status).warning, "zero_is_unlimited");
  EXPECT_TRUE(absl::StrContains(status.message(), "--accept zero_is_unlimited")) << status;
  EXPECT_TRUE(meet("zero_is_unlimited", "").ok());
  EXPECT_TRUE(meet("", "a, ZERO_IS_UNLIMITED").ok());
}

TEST(ClientWarnings, EveryCallAndStreamNamesTheAcceptedAndSilencedCodes) {
  WarningNode node;
  Client::Options options = node.Connection(WarningMode::kWarn, "of_a_settlement");
  options.accept = "Of_A_Later_Release, n\xc3\xb6_code";
  Client client(options);
  EXPECT_TRUE(client.Call(&v1::Holdfast::Stub::UpdateQueue, v1::UpdateQueueRequest()).ok());
  Worker worker(&client, {.queues = {"q"}, .jobs_max = 2},
                [](const WorkItem&) { return Verdict::Done(); });
  EXPECT_TRUE(worker.Run().ok());
  const std::vector<std::string> headers = node.accept_headers();
  ASSERT_GE(headers.size(), 3u);
  for (const std::string& each : headers) EXPECT_EQ(each, "of_a_later_release,of_a_settlement");
}

TEST(ClientWarnings, CallAsksForRejectionsOnlyInErrorModeAndReturnsAPlainQueue) {
  WarningNode node;
  for (const WarningMode mode : {WarningMode::kWarn, WarningMode::kError}) {
    Client client(node.Connection(mode, "job_without_group"));
    absl::StatusOr<v1::Queue> queue;
    const auto update = [&] {
      queue = client.Call(&v1::Holdfast::Stub::UpdateQueue, v1::UpdateQueueRequest());
    };
    EXPECT_EQ(LogOf(update), "holdfast: warning: queue q: Text. [of_a_later_release]\n");
    EXPECT_EQ(queue.value().warnings_size(), 0);
  }
  const std::vector<std::string> headers = node.headers();
  EXPECT_EQ(headers.at(0), "");
  EXPECT_TRUE(absl::StrContains(headers.at(1), "delay_beyond_ttl,"));
  for (const char* const code : {"job_without_group", "follow_up_dropped", "zero_is_unlimited"}) {
    EXPECT_FALSE(absl::StrContains(headers.at(1), code)) << code;
  }
}

TEST(ClientWarnings, WorkerAsksForRejectionsOnlyUntilItHasSubscribed) {
  WarningNode node;
  Client client(node.Connection(WarningMode::kError));
  Worker worker(&client, {.queues = {"q"}, .jobs_max = 2},
                [](const WorkItem&) { return Verdict::Done(); });
  EXPECT_EQ(LogOf([&] { EXPECT_TRUE(worker.Run().ok()); }),
            "holdfast: warning: queue q: Text. [of_a_settlement]\n");
  EXPECT_NE(node.headers().at(0), "");
  EXPECT_EQ(node.headers().at(1), "");
}

class HandlerWarningsTest : public ::testing::Test {
 protected:
  // Runs one job, and returns what was logged from the last bracket on.
  std::string CodeAfter(const Worker::Handler& handler) {
    const std::string log =
        LogOf([&] { EXPECT_TRUE(Worker(&client_, options_, handler).Run().ok()); });
    return log.empty() ? log : log.substr(log.rfind('['));
  }

  WarningNode node_;
  Client client_{node_.Connection(WarningMode::kError, "of_a_settlement")};
  Worker::Options options_ = {.queues = {"q"}, .jobs_max = 1};
};

TEST_F(HandlerWarningsTest, EndlessWorkerWarnsIfSigtermWouldKillIt) {
  std::array<int, 2> ends = {};
  ASSERT_EQ(pipe(ends.data()), 0);
  const int original = dup(STDERR_FILENO);
  ASSERT_GE(original, 0);
  dup2(ends[1], STDERR_FILENO);
  std::string log;
  Worker worker(&client_, {.queues = {"q"}}, [&](const WorkItem&) {
    pollfd readable = {.fd = ends[0], .events = POLLIN, .revents = 0};
    // Newer versions of glibc write the line in pieces.
    char byte = 0;
    while (byte != '\n' && poll(&readable, 1, 30'000) == 1 && read(ends[0], &byte, 1) == 1) {
      log += byte;
    }
    worker.Stop();
    return Verdict::Done();
  });
  EXPECT_TRUE(worker.Run().ok());
  dup2(original, STDERR_FILENO);
  for (const int each : {original, ends[0], ends[1]}) close(each);
  EXPECT_TRUE(absl::StrContains(log, "[no_signal_handler]")) << log;
}

TEST_F(HandlerWarningsTest, HandledOrBlockedSigtermGetsNoWarning) {
  const auto check = [this] { WarnOfUnhandledSigterm(client_.warnings()); };
  const auto before = signal(SIGTERM, [](int) {});
  EXPECT_EQ(LogOf(check), "");
  signal(SIGTERM, before);
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);
  EXPECT_EQ(LogOf(check), "");
  pthread_sigmask(SIG_UNBLOCK, &stop, nullptr);
  EXPECT_NE(LogOf(check), "");
}

TEST_F(HandlerWarningsTest, ResultAboveTheLimitIsLost) {
  std::string result(kWorkResultBytesMax, 'x');
  const auto handler = [&](const WorkItem&) { return Verdict::Done().WithResult(result); };
  EXPECT_EQ(CodeAfter(handler), "");
  result += 'x';
  EXPECT_EQ(CodeAfter(handler), "[result_lost]\n");
}

TEST_F(HandlerWarningsTest, MiddlewareMayRepeatOrSkipAFailureButNotDropIt) {
  int failures = 1;
  const auto handler = [&](const WorkItem&) {
    return failures-- > 0 ? Verdict::Failed() : Verdict::Done();
  };
  Verdict verdict = Verdict::Done();
  options_.middleware = [&](const WorkItem&, const std::function<Verdict()>& next) {
    next();
    next();
    return verdict;
  };
  EXPECT_EQ(CodeAfter(handler), "");
  failures = 100;
  verdict = Verdict::Skipped();
  EXPECT_EQ(CodeAfter(handler), "");
  verdict = Verdict::Done();
  EXPECT_EQ(CodeAfter(handler), "[error_swallowed]\n");
}

TEST_F(HandlerWarningsTest, SnoozeGetsAWarningOnlyAfterTheTimeout) {
  EXPECT_EQ(CodeAfter([](const WorkItem&) { return Verdict::Snooze(absl::Hours(1)); }), "");
  options_.job_timeout = absl::Milliseconds(1);
  const auto slow = [](const WorkItem& item) {
    while (!item.timed_out()) {
      absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(1));
    }
    return Verdict::Snooze(absl::Hours(1));
  };
  EXPECT_EQ(CodeAfter(slow), "[snooze_after_timeout]\n");
}

TEST_F(HandlerWarningsTest, WaitGetsAWarningOnlyForTheWorkersOwnQueue) {
  std::string queue = "other";
  const auto handler = [&](const WorkItem&) {
    client_.EnqueueAndWait(queue, "").IgnoreError();
    return Verdict::Done();
  };
  EXPECT_EQ(CodeAfter(handler), "");
  EXPECT_EQ(LogOf([&] { client_.EnqueueAndWait("q", "").IgnoreError(); }), "");
  queue = "q";
  EXPECT_EQ(CodeAfter(handler), "[wait_for_own_worker]\n");
}

}  // namespace
}  // namespace holdfast

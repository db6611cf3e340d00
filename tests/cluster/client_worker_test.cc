// Workers of the C++ library and of the command line against one real server.

#include <map>
#include <memory>
#include <stdexcept>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "client/worker.h"
#include "gtest/gtest.h"
#include "tests/harness/server_process.h"
#include "tests/support/process.h"

namespace holdfast {
namespace {

using testing::BuiltFile;
using testing::Process;
using testing::ServerProcess;

constexpr absl::Duration kPatience = absl::Minutes(1);

class ClientWorkerTest : public ::testing::Test {
 protected:
  ClientWorkerTest() {
    auto server = ServerProcess::Start({.data_directory = directory_.path() + "/data",
                                        .log_path = directory_.path() + "/server.log"},
                                       kPatience);
    CHECK(server.ok());
    server_ = *std::move(server);
    client_ = std::make_unique<Client>(Client::Options{.endpoint = server_->address()});
  }

  void Enqueue(const std::string& body, absl::Duration lease = absl::Minutes(1)) {
    v1::EnqueueRequest request;
    request.set_queue("q");
    request.add_jobs()->set_body(body);
    *request.mutable_jobs(0)->mutable_lease() = ToProto(lease);
    ASSERT_TRUE(client_->Call(&v1::Holdfast::Stub::Enqueue, request).ok());
  }
  v1::QueueCounts Counts() {
    v1::GetQueueRequest request;
    request.set_name("q");
    const auto queue = client_->Call(&v1::Holdfast::Stub::GetQueue, request);
    CHECK(queue.ok());
    return queue->counts();
  }

  const std::string binary_ = BuiltFile("server/holdfast");
  const testing::TemporaryDirectory directory_;
  std::unique_ptr<ServerProcess> server_;
  std::unique_ptr<Client> client_;
};

// It ended the worker's process.
TEST_F(ClientWorkerTest, AHandlerThatThrowsHasFailedTheJob) {
  v1::UpdateQueueRequest update;
  update.mutable_queue()->set_name("q");
  update.mutable_queue()->mutable_retry_policy()->set_max_attempts(1);
  ASSERT_TRUE(client_->Call(&v1::Holdfast::Stub::UpdateQueue, update).ok());
  for (const char* body : {"runtime_error", "int", "fine"}) Enqueue(body);
  absl::Mutex mutex;
  std::map<std::string, std::string> told;  // by body
  Worker worker(client_.get(),
                {.queues = {"q"},
                 .parallel = 2,
                 .jobs_max = 3,
                 .on_exception =
                     [&](const WorkItem& item, const std::string& what) {
                       absl::MutexLock lock(&mutex);
                       told[item.job().body()] = what;
                       throw std::runtime_error("the hook throws too");
                     }},
                [](const WorkItem& item) {
                  if (item.job().body() == "runtime_error")
                    throw std::runtime_error("no such user");
                  if (item.job().body() == "int") throw 7;
                  return Verdict::Done();
                });
  const absl::Status status = worker.Run();
  EXPECT_TRUE(status.ok()) << status;
  EXPECT_EQ(worker.counts().done, 1u);
  EXPECT_EQ(worker.counts().failed, 2u);
  EXPECT_EQ(told, (std::map<std::string, std::string>{{"runtime_error", "no such user"},
                                                      {"int", "an exception of type int"}}));
  EXPECT_EQ(Counts().buried(), 2u);
  v1::ListJobsRequest list;
  list.set_queue("q");
  list.set_state(v1::JOB_STATE_BURIED);
  const auto buried = client_->Call(&v1::Holdfast::Stub::ListJobs, list);
  ASSERT_TRUE(buried.ok()) << buried.status();
  std::map<std::string, std::string> kept;  // by type
  for (const v1::Job& job : buried->jobs()) {
    for (const auto& record : job.failure_records()) kept[record.type()] = record.message();
  }
  EXPECT_EQ(kept, (std::map<std::string, std::string>{{"std::runtime_error", "no such user"},
                                                      {"int", "an exception of type int"}}));
}

// With its wall clock set back during a wait the worker stopped renewing leases, and the job ran
// twice. Here the clock is ahead of the kernel's, so that such a wait lasts an hour too long.
TEST_F(ClientWorkerTest, LeasesAreKeptThoughTheWallClockIsSet) {
  Enqueue("x", absl::Seconds(1));
  const auto worker =
      Process::Start({.command = {binary_, "work", "q", "--max-jobs", "1", "--endpoint",
                                  server_->address(), "--", "sleep", "4"},
                      .environment = {{"LD_PRELOAD", testing::kClockLibrary},
                                      {"FAKETIME", "+3600s"},
                                      {"FAKETIME_DONT_FAKE_MONOTONIC", "1"}},
                      .log_path = directory_.path() + "/worker.log"});
  ASSERT_TRUE(worker.ok()) << worker.status();
  const auto exit = (*worker)->Wait(kPatience);
  ASSERT_TRUE(exit.ok()) << exit.status();
  EXPECT_NE((*worker)->Log().find("1 done, 0 failed, 0 returned, 0 lost"), std::string::npos)
      << (*worker)->Log();
  EXPECT_EQ(Counts().total_timeouts(), 0u);
}

}  // namespace
}  // namespace holdfast

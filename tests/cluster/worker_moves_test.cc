// A worker whose node stops, dies or falls silent goes on at another one.

#include <signal.h>

#include <algorithm>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "client/worker.h"
#include "gtest/gtest.h"
#include "tests/harness/static_cluster.h"

namespace holdfast {
namespace {

constexpr absl::Duration kPatience = absl::Minutes(2);

// What the handlers of a worker saw. Thread-safe.
class Diary {
 public:
  void Begin(const std::string& body) {
    absl::MutexLock lock(&mutex_);
    ++begun_[body];
    times_.push_back(MonotonicTime::Now());
  }
  void Hear(const std::string& news) {
    absl::MutexLock lock(&mutex_);
    absl::StrAppend(&news_, news, "\n");
  }
  bool AwaitJobs(size_t jobs) const {
    absl::MutexLock lock(&mutex_);
    const auto all = [this, jobs]()
                         ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return begun_.size() >= jobs; };
    return mutex_.AwaitWithTimeout(absl::Condition(&all), kPatience);
  }
  // How often each body was begun.
  std::map<std::string, int> begun() const {
    absl::MutexLock lock(&mutex_);
    return begun_;
  }
  std::string news() const {
    absl::MutexLock lock(&mutex_);
    return news_;
  }
  absl::Duration LongestPause() const {
    absl::MutexLock lock(&mutex_);
    absl::Duration longest;
    for (size_t i = 1; i < times_.size(); ++i) {
      longest = std::max(longest, times_[i] - times_[i - 1]);
    }
    return longest;
  }

 private:
  mutable absl::Mutex mutex_;
  std::map<std::string, int> begun_ ABSL_GUARDED_BY(mutex_);
  std::vector<MonotonicTime> times_ ABSL_GUARDED_BY(mutex_);
  std::string news_ ABSL_GUARDED_BY(mutex_);
};

class WorkerMovesTest : public ::testing::Test {
 protected:
  // Begins a worker at node 0. Each job takes `work`, except one with the body "quick".
  void Start(uint32_t parallel, absl::Duration work) {
    worker_ = std::make_unique<Worker>(
        &client_,
        Worker::Options{
            .queues = {"q"},
            .parallel = parallel,
            .on_unreachable =
                [this](const absl::Status& status) { diary_.Hear(std::string(status.message())); }},
        [this, work](const WorkItem& item) {
          diary_.Begin(item.job().body());
          if (item.job().body() != "quick")
            absl::Notification().WaitForNotificationWithTimeout(work);
          return Verdict::Done();
        });
    thread_ = std::thread([this] { result_ = worker_->Run(); });
  }
  ~WorkerMovesTest() override {
    if (thread_.joinable()) End();
  }
  void End() {
    worker_->Stop();
    thread_.join();
    EXPECT_TRUE(result_.ok()) << result_;
  }
  // Through a node that is not touched.
  void Enqueue(const std::string& body, absl::Duration lease = absl::Seconds(60)) {
    v1::EnqueueRequest request;
    request.set_queue("q");
    v1::JobSpec* const job = request.add_jobs();
    job->set_body(body);
    *job->mutable_lease() = ToProto(lease);
    const auto response = producer_.Call(&v1::Holdfast::Stub::Enqueue, request);
    ASSERT_TRUE(response.ok()) << response.status();
  }

  testing::StaticCluster cluster_;
  Client client_{{.endpoint = cluster_.endpoints(0)}};
  Client producer_{{.endpoint = cluster_.endpoints(1), .timeout = absl::Seconds(60)}};
  Diary diary_;
  absl::Status result_;
  std::unique_ptr<Worker> worker_;
  std::thread thread_;
};

// It hung for good: nothing ever told it that nobody was there.
TEST_F(WorkerMovesTest, WhenItsNodeFallsSilent) {
  Start(1, absl::ZeroDuration());
  Enqueue("before");
  ASSERT_TRUE(diary_.AwaitJobs(1));
  cluster_.Pause(0);
  Enqueue("after");
  EXPECT_TRUE(diary_.AwaitJobs(2));
  End();
  EXPECT_NE(diary_.news().find(cluster_.address(0)), std::string::npos) << diary_.news();
  EXPECT_NE(diary_.news().find("trying " + cluster_.address(1)), std::string::npos);
  EXPECT_EQ(worker_->counts().done, 2u);
}

// The silence is certain only after 10 s. The leases are renewed at another node before.
TEST_F(WorkerMovesTest, WhenItsNodeFallsSilentAndKeepsShortLeases) {
  Start(1, absl::Seconds(12));
  Enqueue("long", absl::Seconds(8));
  ASSERT_TRUE(diary_.AwaitJobs(1));
  cluster_.Pause(0);
  Enqueue("quick");
  EXPECT_TRUE(diary_.AwaitJobs(2));
  End();
  EXPECT_EQ(diary_.begun(), (std::map<std::string, int>{{"long", 1}, {"quick", 1}}));
  EXPECT_EQ(worker_->counts().done, 2u);
}

// The worker stayed at the node that was about to stop, where its leases could not be renewed.
TEST_F(WorkerMovesTest, WhenItsNodeIsStoppedAndRunsEachJobOnce) {
  constexpr int kJobs = 24;
  Start(4, absl::Milliseconds(1500));
  for (int i = 0; i < 4; ++i) Enqueue(absl::StrCat("job-", i), absl::Seconds(2));
  ASSERT_TRUE(diary_.AwaitJobs(4));
  cluster_.node(0).Signal(SIGTERM);
  for (int i = 4; i < kJobs; ++i) Enqueue(absl::StrCat("job-", i), absl::Seconds(2));
  ASSERT_TRUE(diary_.AwaitJobs(kJobs));
  EXPECT_TRUE(cluster_.node(0).Wait(kPatience).ok());
  End();
  for (const auto& [body, times] : diary_.begun()) EXPECT_EQ(times, 1) << body;
  EXPECT_EQ(worker_->counts().done, uint64_t{kJobs});
  EXPECT_EQ(worker_->counts().lost, 0u);
}

// Prints how long a busy worker stands still.
TEST_F(WorkerMovesTest, WhenItsNodeIsKilled) {
  Start(1, absl::Milliseconds(5));
  int jobs = 0;
  const auto pause_of = [&](int signal) {
    const int until = jobs + 400;
    for (; jobs < until; ++jobs) {
      Enqueue(absl::StrCat("job-", jobs));
      if (jobs == until - 300) cluster_.node(0).Signal(signal);
    }
    EXPECT_TRUE(diary_.AwaitJobs(static_cast<size_t>(jobs)));
    std::cout << "signal " << signal << ": longest pause " << diary_.LongestPause() << "\n";
  };
  pause_of(SIGKILL);
  End();
  EXPECT_EQ(diary_.begun().size(), 400u);
}

}  // namespace
}  // namespace holdfast

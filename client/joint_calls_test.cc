#include "client/joint_calls.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <new>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "client/client.h"
#include "client/testing/fake_admin.h"
#include "google/rpc/error_details.pb.h"
#include "grpcpp/grpcpp.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

grpc::Status RefusalOfJobs(grpc::StatusCode code, const std::string& reason,
                           const std::string& message) {
  google::rpc::Status details;
  google::rpc::ErrorInfo info;
  info.set_reason(reason);
  details.add_details()->PackFrom(info);
  google::rpc::RetryInfo retry;
  retry.mutable_retry_delay()->set_nanos(1000);
  details.add_details()->PackFrom(retry);
  return {code, message, details.SerializeAsString()};
}

// A job's id is the number in its body. It holds its first call until `release`.
class NumberedJobs final : public v1::Holdfast::Service {
 public:
  grpc::Status Enqueue(grpc::ServerContext*, const v1::EnqueueRequest* request,
                       v1::EnqueueResponse* response) override {
    const size_t call = Admit(request->jobs_size());
    EXPECT_TRUE(request->per_job_results() && request->request_id_in_slot());
    if (call == lost_call) return {grpc::StatusCode::UNAVAILABLE, "Socket closed"};
    if (request->jobs_size() > 1 && !refusal_of_many.ok()) return refusal_of_many;
    for (const v1::JobSpec& job : request->jobs()) {
      uint64_t id = 0;
      if (job.body() == "full") {
        response->add_results()->mutable_error()->set_code(grpc::StatusCode::RESOURCE_EXHAUSTED);
      } else if (absl::SimpleAtoi(job.body(), &id)) {
        response->add_results()->set_job_id(id);
      } else {
        return RefusalOfJobs(grpc::INVALID_ARGUMENT, "INVALID_FIELD", job.body());
      }
    }
    return grpc::Status::OK;
  }

  grpc::Status Reserve(grpc::ServerContext*, const v1::ReserveRequest* request,
                       v1::ReserveResponse* response) override {
    const int wanted = std::max(static_cast<int>(request->max_jobs()), 1);
    Admit(wanted);
    const absl::MutexLock lock(&mutex_);
    EXPECT_TRUE(request->request_id_in_slot());
    if (request->give_back()) {
      EXPECT_EQ(request->request_id(), last_reserve_);
      return grpc::Status::OK;
    }
    last_reserve_ = request->request_id();
    while (response->jobs_size() < std::min(wanted, jobs_per_answer) && leased_ < ready_jobs) {
      v1::Job* const job = response->add_jobs();
      job->set_id(++leased_);
      if (leased_ >= first_grouped_job) job->set_group("tenant");
      job->mutable_lease()->set_job_id(leased_);
    }
    return grpc::Status::OK;
  }

  // Only the jobs with even ids exist.
  grpc::Status Delete(grpc::ServerContext*, const v1::DeleteRequest* request,
                      v1::DeleteResponse* response) override {
    Admit(request->leases_size());
    for (const v1::Lease& lease : request->leases()) {
      auto* const result = response->add_results();
      if (lease.job_id() % 2 == 1) result->mutable_error()->set_code(grpc::StatusCode::NOT_FOUND);
    }
    return grpc::Status::OK;
  }

  // The number of items in each call so far.
  std::vector<int> sizes() const {
    const absl::MutexLock lock(&mutex_);
    return sizes_;
  }

  absl::Notification holds;
  absl::Notification release;
  size_t lost_call = 0;  // from 1
  uint64_t ready_jobs = UINT64_MAX;
  uint64_t first_grouped_job = UINT64_MAX;
  int jobs_per_answer = 1000;
  grpc::Status refusal_of_many;

 private:
  size_t Admit(int items) {
    mutex_.Lock();
    sizes_.push_back(items);
    const size_t call = sizes_.size();
    mutex_.Unlock();
    if (call == 1) {
      holds.Notify();
      release.WaitForNotification();
    }
    return call;
  }

  mutable absl::Mutex mutex_;
  std::vector<int> sizes_ ABSL_GUARDED_BY(mutex_);
  std::string last_reserve_ ABSL_GUARDED_BY(mutex_);
  uint64_t leased_ ABSL_GUARDED_BY(mutex_) = 0;
};

class JointCallsTest : public ::testing::Test {
 protected:
  using Enqueued = std::optional<absl::StatusOr<EnqueuedJob>>;
  using Reserved = std::optional<absl::StatusOr<std::optional<v1::Job>>>;

  JointCallsTest() {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(&jobs_).RegisterService(&admin_);
    server_ = builder.BuildAndStart();
    options_ = {.endpoint = absl::StrCat("127.0.0.1:", port), .timeout = absl::Minutes(2)};
    client_ = std::make_unique<Client>(options_);
    Limit({.alone_max = 1, .gather_max = absl::InfiniteDuration()});
  }

  void Limit(RoundLimits limits) { calls_ = std::make_unique<JointCalls>(client_.get(), limits); }

  // Runs call(0) alone. While the server holds it, the other callers gather in one round.
  void RunBehindFirst(size_t callers, const std::function<void(size_t)>& call) {
    std::vector<std::jthread> threads;
    threads.emplace_back(call, 0);
    jobs_.holds.WaitForNotification();
    for (size_t i = 1; i < callers; ++i) threads.emplace_back(call, i);
    while (calls_->gathered("q") < callers - 1) std::this_thread::yield();
    jobs_.release.Notify();
  }

  Enqueued Enqueue(const std::string& body, const std::string& queue = "q") {
    v1::JobSpec spec;
    spec.set_body(body);
    return calls_->Enqueue(queue, spec);
  }

  std::vector<Enqueued> EnqueueAll(const std::vector<std::string>& bodies) {
    std::vector<Enqueued> results(bodies.size());
    RunBehindFirst(bodies.size(), [&](size_t i) { results[i] = Enqueue(bodies[i]); });
    return results;
  }

  // The ids of the jobs in order, where 0 is "none is ready" and -1 is "ask again".
  std::multiset<int64_t> ReserveAll(size_t callers) {
    std::vector<Reserved> results(callers);
    RunBehindFirst(callers, [&](size_t i) { results[i] = calls_->Reserve("q"); });
    std::multiset<int64_t> ids;
    for (const Reserved& result : results) {
      ids.insert(result.has_value() ? static_cast<int64_t>(result->value().value_or(v1::Job()).id())
                                    : -1);
    }
    return ids;
  }

  NumberedJobs jobs_;
  FakeAdmin admin_;
  std::unique_ptr<grpc::Server> server_;
  Client::Options options_;
  std::unique_ptr<Client> client_;
  std::unique_ptr<JointCalls> calls_;
};

TEST_F(JointCallsTest, EachEnqueueGetsItsOwnResult) {
  const std::vector<Enqueued> results = EnqueueAll({"10", "11", "full", "13"});
  EXPECT_EQ(jobs_.sizes(), (std::vector{1, 3}));
  for (const size_t i : {0, 1, 3}) EXPECT_EQ(results[i].value().value().id, 10 + i);
  EXPECT_TRUE(absl::IsResourceExhausted(results[2].value().status()));
}

TEST_F(JointCallsTest, RefusedCallSendsEachCallerOnAlone) {
  const std::vector<Enqueued> results = EnqueueAll({"bad", "11", "bad", "13"});
  EXPECT_TRUE(absl::IsInvalidArgument(results[0].value().status()));
  for (const size_t i : {1, 2, 3}) EXPECT_FALSE(results[i].has_value());
}

TEST_F(JointCallsTest, RefusalAfterALostAnswerIsNotRepeatedAlone) {
  jobs_.lost_call = 2;
  const std::vector<Enqueued> results = EnqueueAll({"10", "11", "body is too large here"});
  EXPECT_EQ(jobs_.sizes(), (std::vector{1, 2, 2}));
  for (const size_t i : {1, 2}) EXPECT_TRUE(absl::IsUnknown(results[i].value().status()));
}

TEST_F(JointCallsTest, JobThatNoNodeTakesFailsNobodyElseAfterALostAnswer) {
  jobs_.lost_call = 2;
  const std::vector<Enqueued> results = EnqueueAll({"10", "11", "bad"});
  for (const size_t i : {1, 2}) EXPECT_FALSE(results[i].has_value());
}

TEST_F(JointCallsTest, RefusalByAProxyIsNotRepeatedAlone) {
  jobs_.refusal_of_many = {grpc::RESOURCE_EXHAUSTED, "Received message larger than max (9 vs. 8)"};
  const std::vector<Enqueued> results = EnqueueAll({"10", "11", "12"});
  for (const size_t i : {1, 2}) EXPECT_TRUE(absl::IsResourceExhausted(results[i].value().status()));
}

TEST_F(JointCallsTest, JobsThatExceedALimitTogetherGoAloneAtOnce) {
  jobs_.refusal_of_many = RefusalOfJobs(grpc::RESOURCE_EXHAUSTED, "IDENTITY_LIMIT", "too many");
  const std::vector<Enqueued> results = EnqueueAll({"10", "11", "12"});
  EXPECT_EQ(jobs_.sizes(), (std::vector{1, 2}));
  for (const size_t i : {1, 2}) EXPECT_FALSE(results[i].has_value());
}

// Several threads would do the jobs of a run at the same time.
TEST_F(JointCallsTest, JobsOfAGroupGoBackAndEndTheSharingOfReserves) {
  jobs_.first_grouped_job = 2;
  EXPECT_EQ(ReserveAll(4), (std::multiset<int64_t>{-1, -1, -1, 1}));
  EXPECT_FALSE(calls_->Reserve("q").has_value());
  EXPECT_EQ(jobs_.sizes(), (std::vector{1, 3, 3}));
}

TEST(Rounds, InterruptedSenderFailsTheOtherCallers) {
  Rounds<int, absl::Status> rounds({.alone_max = 0, .items_max = 2, .gather_max = absl::Hours(1)});
  const auto fail = [](const std::vector<const int*>&) -> std::vector<absl::Status> {
    throw std::bad_alloc();
  };
  const std::jthread sender(
      [&] { EXPECT_THROW(rounds.Run("q", 1, fail).IgnoreError(), std::bad_alloc); });
  while (rounds.gathered("q") == 0) std::this_thread::yield();
  EXPECT_TRUE(absl::IsUnknown(rounds.Run("q", 2, fail)));
}

TEST_F(JointCallsTest, EachReserveGetsAnotherJob) {
  EXPECT_EQ(ReserveAll(4), (std::multiset<int64_t>{1, 2, 3, 4}));
  EXPECT_EQ(jobs_.sizes(), (std::vector{1, 3}));
}

TEST_F(JointCallsTest, ShortAnswerDoesNotMeanAnEmptyQueue) {
  jobs_.jobs_per_answer = 1;
  EXPECT_EQ(ReserveAll(4), (std::multiset<int64_t>{-1, -1, 1, 2}));
}

TEST_F(JointCallsTest, EmptyAnswerHoldsForAllCallers) {
  jobs_.ready_jobs = 1;
  EXPECT_EQ(ReserveAll(4), (std::multiset<int64_t>{0, 0, 0, 1}));
}

TEST_F(JointCallsTest, EachDeleteGetsItsOwnResult) {
  std::vector<std::optional<absl::Status>> results(5);
  RunBehindFirst(results.size(), [&](size_t i) {
    v1::Job job;
    job.set_queue("q");
    job.mutable_lease()->set_job_id(i);
    results[i] = calls_->Delete(job);
  });
  EXPECT_EQ(jobs_.sizes(), (std::vector{1, 4}));
  for (size_t i = 0; i < results.size(); ++i)
    EXPECT_EQ(absl::IsNotFound(results[i].value()), i % 2 == 1) << i;
}

TEST_F(JointCallsTest, HungCallDelaysNoOtherQueueAndNoFullRound) {
  Limit({.alone_max = 1, .items_max = 2, .gather_max = absl::InfiniteDuration()});
  const std::jthread hung([&] { EXPECT_EQ(Enqueue("1").value().value().id, 1u); });
  jobs_.holds.WaitForNotification();
  EXPECT_EQ(Enqueue("2", "other").value().value().id, 2u);
  {
    const std::jthread second([&] { EXPECT_EQ(Enqueue("3").value().value().id, 3u); });
    EXPECT_EQ(Enqueue("4").value().value().id, 4u);
  }
  EXPECT_FALSE(Enqueue(std::string(JointCalls::kJobBytesMax, '0')).has_value());
  EXPECT_EQ(jobs_.sizes(), (std::vector{1, 1, 2}));
  jobs_.release.Notify();
}

TEST_F(JointCallsTest, RoundLeavesBehindAHungCall) {
  Limit({.alone_max = 1});
  const std::jthread hung([&] { EXPECT_EQ(Enqueue("1").value().value().id, 1u); });
  jobs_.holds.WaitForNotification();
  EXPECT_EQ(Enqueue("2").value().value().id, 2u);
  jobs_.release.Notify();
}

// Through the public methods, where the rounds form by chance.
TEST_F(JointCallsTest, ThreadsOfAClientGetWhatTheyWouldGetAlone) {
  constexpr uint64_t kThreads = 16;
  constexpr uint64_t kJobs = 20;
  jobs_.release.Notify();
  jobs_.jobs_per_answer = 3;
  std::vector<uint64_t> reserved(kThreads * kJobs);
  const auto work = [&](uint64_t thread) {
    for (uint64_t number = thread * kJobs; number < (thread + 1) * kJobs; ++number) {
      const bool is_bad = number % 37 == 0;
      const auto id = client_->Enqueue("q", is_bad ? "bad" : absl::StrCat(number));
      EXPECT_EQ(absl::IsInvalidArgument(id.status()), is_bad);
      EXPECT_EQ(id.value_or(number), number);
      JobHandle job = client_->Reserve("q").value().value();
      reserved[number] = job.id();
      EXPECT_EQ(absl::IsNotFound(job.Delete()), job.id() % 2 == 1);
    }
  };
  {
    std::vector<std::jthread> threads;
    for (uint64_t thread = 0; thread < kThreads; ++thread) threads.emplace_back(work, thread);
  }
  EXPECT_EQ(std::set(reserved.begin(), reserved.end()).size(), reserved.size());
}

TEST_F(JointCallsTest, ClientWithATokenSourceSharesNoCall) {
  constexpr int kThreads = 12;
  options_.credentials.token_source = [] { return "token"; };
  Client client(options_);
  jobs_.release.Notify();
  {
    std::vector<std::jthread> threads;
    threads.reserve(kThreads);
    for (int i = 0; i < kThreads; ++i) {
      threads.emplace_back([&] { EXPECT_TRUE(client.Enqueue("q", "1").ok()); });
    }
  }
  EXPECT_EQ(jobs_.sizes(), std::vector(kThreads, 1));
}

}  // namespace
}  // namespace holdfast

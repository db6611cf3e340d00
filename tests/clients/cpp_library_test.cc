// The C++ library on a node that requires TLS and a token. cpp_test.py starts the node and sets the
// variables. docs/cpp.md quotes this file.

#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "client/client.h"
#include "client/worker.h"
#include "gtest/gtest.h"
#include "proto/holdfast/manage/v1/waits.pb.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {
namespace {

Client::Options Secure() {
  Client::Options options = {.endpoint = std::getenv("NODES")};
  options.credentials = {.ca_pem = std::getenv("CA_PEM"), .token = std::getenv("TOKEN")};
  return options;
}

JobHandle Take(Client& client, const std::string& queue) {
  return client.Reserve(queue).value().value();
}

absl::Status SendOne(Client& client, const std::function<bool(const std::string&)>& send) {
  absl::StatusOr<std::optional<JobHandle>> reserved = client.Reserve("mail", absl::Seconds(20));
  if (!reserved.ok() || !reserved->has_value()) return reserved.status();
  JobHandle& job = **reserved;
  if (!send(job.body())) return absl::OkStatus();  // The job goes back to its queue.
  return job.Delete();
}

TEST(JobHandle, DroppedJobGoesBackWithoutFailure) {
  Client client(Secure());
  const uint64_t id = client.Enqueue("mail", "hello").value();
  EXPECT_TRUE(SendOne(client, [](const std::string&) { return false; }).ok());
  EXPECT_EQ(client.GetJob(id)->state(), v1::JOB_STATE_READY);
  EXPECT_EQ(client.GetJob(id)->failures(), 0U);
  EXPECT_TRUE(SendOne(client, [](const std::string& body) { return body == "hello"; }).ok());
  EXPECT_EQ(DetailsOf(client.GetJob(id).status()).reason, "JOB_NOT_FOUND");
  EXPECT_FALSE(client.Reserve("mail")->has_value());
}

TEST(JobHandle, ExceptionFailsTheJob) {
  Client client(Secure());
  const uint64_t id = client.Enqueue("throws", "").value();
  try {
    const JobHandle job = Take(client, "throws");
    throw std::runtime_error("no luck");
  } catch (const std::runtime_error&) {
    EXPECT_EQ(client.GetJob(id)->failures(), 1U);
  }
}

TEST(JobHandle, AssignmentGivesBackOnlyTheOldJob) {
  Client client(Secure());
  const auto ids = client.EnqueueMany("moves", {"a", "b"});
  JobHandle job = Take(client, "moves");
  job = Take(client, "moves");
  EXPECT_EQ(client.GetJob(*ids[0])->state(), v1::JOB_STATE_READY);
  EXPECT_TRUE(job.Touch().ok());
  EXPECT_TRUE(job.Settle(Verdict::Returned().HoldingQueue(absl::Hours(1))).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(job.Delete()));
  EXPECT_FALSE(client.Reserve("moves")->has_value());
}

TEST(JobHandle, HoldOfOneGroupLetsTheOthersGoOn) {
  Client client(Secure());
  const auto ids = client.EnqueueMany("webhooks", {"a", "b"}, {.group = "tenant-42"});
  JobHandle job = Take(client, "webhooks");
  EXPECT_EQ(job.job().group(), "tenant-42");
  const Verdict hold = Verdict::Failed().HoldingGroup(absl::Hours(2));
  EXPECT_TRUE(job.Settle(hold.Because({.type = "429"}).After(absl::ZeroDuration())).ok());
  EXPECT_FALSE(client.Reserve("webhooks")->has_value());
  const uint64_t other = client.Enqueue("webhooks", "c", {.group = "tenant-7"}).value();
  EXPECT_EQ(Take(client, "webhooks").id(), other);
  const absl::Status refused = client.Enqueue("webhooks", "d", {.group = "\xff"}).status();
  EXPECT_TRUE(absl::StrContains(refused.message(), "the group")) << refused;
}

TEST(Enqueue, SendsOptions) {
  Client client(Secure());
  const EnqueueOptions debounce = {.delay = absl::Minutes(5),
                                   .dedup_key = "user-17",
                                   .dedup_scope = v1::DEDUP_SCOPE_WAITING,
                                   .on_repeat = v1::ON_REPEAT_REPLACE};
  const absl::StatusOr<uint64_t> id = client.Enqueue("index", "first", debounce);
  EXPECT_EQ(client.GetJob(*id)->state(), v1::JOB_STATE_DELAYED);
  EXPECT_EQ(client.GetJob(*client.Enqueue("index", "second", debounce))->body(), "second");
  EXPECT_TRUE(absl::IsNotFound(client.GetJob(*id).status()));
}

TEST(Enqueue, ManyJobsGetOneResultEach) {
  Client client(Secure());
  v1::UpdateQueueRequest request;
  request.mutable_queue()->set_name("many");
  request.mutable_queue()->set_max_jobs(1001);
  const auto queue = client.Call(&v1::Holdfast::Stub::UpdateQueue, request);
  ASSERT_TRUE(queue.ok());
  const std::vector<std::string> bodies(1002);
  const auto ids = client.EnqueueMany("many", bodies);
  EXPECT_TRUE(ids.at(1000).ok());
  EXPECT_EQ(DetailsOf(ids.at(1001).status()).reason, "QUEUE_FULL_JOBS");
  EXPECT_EQ(client.GetQueue("many")->counts().ready(), 1001U);
  const auto refused = client.EnqueueMany("not a name", bodies);
  EXPECT_TRUE(absl::IsInvalidArgument(refused.at(999).status()));
  EXPECT_TRUE(absl::IsAborted(refused.at(1000).status()));
}

TEST(Enqueue, ItemsHaveTheirOwnOptionsAndResults) {
  Client client(Secure());
  const auto jobs = client.EnqueueItems(
      "items", {{.body = "anna", .options = {.priority = 1, .dedup_key = "user-1"}},
                {.body = "ben", .options = {.dedup_key = "user-2"}},
                {.body = "anna again", .options = {.dedup_key = "user-1"}}});
  EXPECT_EQ(client.GetJob(jobs.at(0)->id)->priority(), 1U);
  EXPECT_EQ(client.GetJob(jobs.at(1)->id)->priority(), 1024U);
  EXPECT_FALSE(jobs.at(1)->duplicate);
  EXPECT_TRUE(jobs.at(2)->duplicate);
  EXPECT_EQ(jobs.at(2)->id, jobs.at(0)->id);
}

TEST(Enqueue, OneDedupKeyForSeveralBodiesIsRefused) {
  Client client(Secure());
  const auto ids = client.EnqueueMany("one-key", {"a", "b"}, {.dedup_key = "key"});
  EXPECT_TRUE(absl::IsInvalidArgument(ids.at(0).status()));
  EXPECT_TRUE(absl::StrContains(ids.at(1).status().message(), "EnqueueItems"));
  EXPECT_TRUE(absl::IsNotFound(client.GetQueue("one-key").status()));
  EXPECT_TRUE(client.EnqueueMany("one-key", {"a"}, {.dedup_key = "key"}).at(0).ok());
}

TEST(Enqueue, SeveralBodiesMayReplaceEachOther) {
  Client client(Secure());
  const auto ids = client.EnqueueMany("latest", {"a", "b"},
                                      {.dedup_key = "key", .on_repeat = v1::ON_REPEAT_REPLACE});
  EXPECT_TRUE(absl::IsNotFound(client.GetJob(ids.at(0).value()).status()));
  EXPECT_EQ(client.GetJob(ids.at(1).value()).value().body(), "b");
}

TEST(Enqueue, TextThatIsNotUtf8IsRefusedByNameBeforeAnyJobIsSent) {
  Client client(Secure());
  const std::pair<const char*, EnqueueOptions> cases[] = {
      {"dedup_key", {.dedup_key = "\xff"}}, {"'city'", {.attributes = {{"city", "k\xf6ln"}}}}};
  for (const auto& [name, options] : cases) {
    const auto jobs = client.EnqueueItems("text", {{.body = "fine"}, {.options = options}});
    EXPECT_TRUE(absl::IsAborted(jobs.at(0).status()));
    EXPECT_TRUE(absl::IsInvalidArgument(jobs.at(1).status()));
    EXPECT_TRUE(absl::StrContains(jobs.at(1).status().message(), name)) << jobs.at(1).status();
  }
  EXPECT_TRUE(absl::IsNotFound(client.GetQueue("text").status()));
}

TEST(Queue, RetryPolicyKeepsThePartsThatAreCopied) {
  Client client(Secure());
  const auto defaults =
      client.Call(&v1::Holdfast::Stub::GetQueueDefaults, v1::GetQueueDefaultsRequest());
  v1::UpdateQueueRequest request;
  request.mutable_queue()->set_name("retries");
  *request.mutable_queue()->mutable_retry_policy() = defaults.value().retry_policy();
  request.mutable_queue()->mutable_retry_policy()->set_max_attempts(5);
  const auto queue = client.Call(&v1::Holdfast::Stub::UpdateQueue, request);
  EXPECT_EQ(queue->retry_policy().max_attempts(), 5U);
  EXPECT_EQ(queue->retry_policy().backoff_min().seconds(), 1);
}

Verdict Fail(const WorkItem&) { return Verdict::Failed(); }

TEST(Worker, FailureWithoutReasonNamesTheWorker) {
  Client client(Secure());
  const uint64_t id = client.Enqueue("named", "").value();
  Worker worker(&client, {.queues = {"named"}, .jobs_max = 1, .name = "mailer"}, Fail);
  ASSERT_TRUE(worker.Run().ok());
  EXPECT_EQ(client.GetJob(id)->failure_records(0).worker(), "mailer");

  const uint64_t handled = client.Enqueue("unnamed", "").value();
  ASSERT_TRUE(Take(client, "unnamed").Settle(Verdict::Failed()).ok());
  EXPECT_EQ(client.GetJob(handled)->failure_records(0).worker(), DescribeThisWorker("").name());
}

TEST(Worker, RefusesOptionsThatCannotRunAJob) {
  Client client(Secure());
  EXPECT_TRUE(absl::IsInvalidArgument(Worker(&client, {.queues = {"q"}}, nullptr).Run()));
  EXPECT_TRUE(
      absl::IsInvalidArgument(Worker(&client, {.queues = {"q"}, .parallel = 0}, Fail).Run()));
  EXPECT_TRUE(
      absl::IsInvalidArgument(Worker(&client, {.queues = {"q"}, .job_timeout = {}}, Fail).Run()));
}

TEST(Worker, StuckHandlerThatReturnsLateCannotDeleteItsJob) {
  Client client(Secure());
  const uint64_t id = client.Enqueue("late", "").value();
  absl::Notification release;
  {
    const Worker::Options options = {.queues = {"late"},
                                     .jobs_max = 1,
                                     .job_timeout = absl::Milliseconds(1),
                                     .timeout_grace = {}};
    Worker worker(&client, options, [&](const WorkItem&) {
      release.WaitForNotification();
      return Verdict::Done();
    });
    EXPECT_TRUE(worker.Run().ok());
    EXPECT_EQ(worker.stuck(), 1U);
    release.Notify();
  }
  EXPECT_EQ(client.GetJob(id).value().failure_records(0).type(), "Timeout");
}

// Waits until `holdfast workers` shows a worker of the queue in this state.
bool AwaitWorkerState(const std::string& queue, const std::string& state) {
  const std::string command = R"("$HOLDFAST_BIN" --endpoint "$NODES" workers --queue )" + queue +
                              " | grep -q ' " + state + " '";
  const MonotonicTime deadline = MonotonicTime::Now() + absl::Seconds(40);
  while (MonotonicTime::Now() < deadline) {
    if (pclose(popen(command.c_str(), "w")) == 0) return true;
  }
  return false;
}

TEST(Worker, ReportsThatItIsStuckUntilItsHandlerReturns) {
  Client client(Secure());
  ASSERT_TRUE(client.Enqueue("hangs", "").ok());
  absl::Notification release;
  const Worker::Options options = {
      .queues = {"hangs"}, .job_timeout = absl::Milliseconds(500), .timeout_grace = {}};
  Worker worker(&client, options, [&](const WorkItem& item) {
    if (item.job().attempts() == 1) release.WaitForNotification();
    return Verdict::Done();
  });
  std::thread running([&] { worker.Run().IgnoreError(); });
  EXPECT_TRUE(AwaitWorkerState("hangs", "stuck"));
  release.Notify();
  EXPECT_TRUE(AwaitWorkerState("hangs", "active"));
  worker.Stop();
  running.join();
}

TEST(Worker, ThreadLocalsOfHandlersMayUseTheWorkerWhenTheyEnd) {
  Client client(Secure());
  ASSERT_TRUE(client.Enqueue("locals", "").ok());
  uint64_t done = 0;
  Worker worker(&client, {.queues = {"locals"}, .jobs_max = 1}, [&](const WorkItem&) {
    thread_local const absl::Cleanup report = [&] {
      // Lets Run reach the join first.
      absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(100));
      done = worker.counts().done;
    };
    return Verdict::Done();
  });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(done, 1U);
}

bool Await(const std::function<bool()>& condition) {
  const MonotonicTime deadline = MonotonicTime::Now() + absl::Seconds(40);
  while (!condition()) {
    if (MonotonicTime::Now() >= deadline) return false;
    absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(10));
  }
  return true;
}

void Configure(Client& client, const std::string& name,
               const std::function<void(v1::Queue&)>& set) {
  v1::UpdateQueueRequest request;
  request.mutable_queue()->set_name(name);
  set(*request.mutable_queue());
  ASSERT_TRUE(client.Call(&v1::Holdfast::Stub::UpdateQueue, request).ok());
}

// Adds as many follow-ups as the body says.
Verdict FanOut(const WorkItem& item) {
  Verdict verdict = Verdict::Done();
  for (int i = std::stoi(item.job().body()); i > 0; --i) verdict.AddFollowUp("target", "");
  return verdict;
}

TEST(Worker, QueueAtALimitLeavesAllSlotsToTheOthers) {
  Client client(Secure());
  Configure(client, "fans", [](v1::Queue& queue) { queue.set_cancel_mode(v1::CANCEL_MODE_WAIT); });
  Configure(client, "target", [](v1::Queue& queue) { queue.set_max_jobs(1); });
  ASSERT_TRUE(client.Enqueue("target", "").ok());
  std::string events;
  Worker::Options options = {.queues = {"fans", "pairs"}, .parallel = 2};
  options.on_blocked = [&](const BlockedQueue& each) { events += each.reason + " "; };
  options.on_unblocked = [&](const std::string& queue) { events += queue + " "; };
  std::atomic<int> paired = 0;
  Worker worker(&client, options, [&](const WorkItem& item) {
    if (item.job().queue() == "fans") return FanOut(item);
    const int pair_end = paired++ / 2 * 2 + 2;  // Two of these jobs must run at once.
    return Await([&] { return paired >= pair_end; }) ? Verdict::Done() : Verdict::Buried();
  });
  std::thread running([&] { worker.Run().IgnoreError(); });
  // The target's share of the outbox.
  EXPECT_TRUE(client.EnqueueMany("fans", {"10000", "10000", "5000"}).back().ok());
  EXPECT_TRUE(Await([&] { return worker.counts().done == 3; }));

  const auto ids = client.EnqueueMany("fans", std::vector<std::string>(40, "1"));
  EXPECT_TRUE(Await([&] { return !worker.blocked().empty(); }));
  EXPECT_TRUE(client.EnqueueMany("pairs", std::vector<std::string>(20)).back().ok());
  EXPECT_TRUE(Await([&] { return worker.counts().done == 23; }));
  EXPECT_LT(client.GetQueue("fans")->counts().reserved(), 4U);

  EXPECT_TRUE(client.CancelJob(*ids[0]).ok());
  EXPECT_TRUE(Await([&] { return worker.counts().lost == 1; }));
  Configure(client, "target", [](v1::Queue& queue) { queue.set_max_jobs(200); });
  EXPECT_TRUE(Await([&] { return worker.counts().done == 62; }));
  EXPECT_TRUE(worker.blocked().empty());
  worker.Stop();
  running.join();
  EXPECT_TRUE(absl::StartsWith(events, "OUTBOX_FULL fans ")) << events;
}

TEST(Worker, CancelThatWaitsHoldsTheGroupUntilTheHandlerReturns) {
  Client client(Secure());
  Configure(client, "imports", [](v1::Queue& queue) {
    queue.set_cancel_mode(v1::CANCEL_MODE_WAIT);
    queue.set_group_max_reserved(1);
  });
  const EnqueueOptions in_group = {.lease = absl::Seconds(3), .group = "acme"};
  ASSERT_TRUE(client.EnqueueMany("imports", {"old", "new"}, in_group).back().ok());
  std::atomic<bool> stopped = false;
  const Worker::Options options = {.queues = {"imports"}, .parallel = 2, .jobs_max = 2};
  Worker worker(&client, options, [&](const WorkItem& item) {
    if (item.job().body() == "new") return stopped ? Verdict::Done() : Verdict::Buried();
    EXPECT_TRUE(client.CancelJob(item.job().id()).ok());
    EXPECT_TRUE(Await([&] { return item.cancelled() && item.cancel_requested(); }));
    const auto end = [&] { return client.GetJob(item.job().id())->lease_expire_time().seconds(); };
    EXPECT_TRUE(Await([&, first = end()] { return end() >= first + 2; }));
    stopped = true;
    return Verdict::Done().Then("never", "");
  });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(worker.counts().done, 1U);
  EXPECT_EQ(worker.counts().lost, 1U);
  EXPECT_TRUE(absl::IsNotFound(client.GetQueue("never").status()));
}

// A queue with runs, in which a group waits for a retry. Its jobs are named like "a1".
class GroupRun : public testing::Test {
 protected:
  GroupRun() {
    Configure(client_, queue_, [](v1::Queue& queue) {
      queue.set_group_runs(true);
      queue.set_group_failure(v1::GROUP_FAILURE_WAIT);
    });
  }

  void Add(const std::string& group, int jobs, EnqueueOptions options = {}) {
    options.group = group;
    options.keep_finished = absl::Hours(1);
    for (int i = 1; i <= jobs; ++i) {
      const std::string name = absl::StrCat(group, i);
      ids_[name] = client_.Enqueue(queue_, name, options).value();
    }
  }
  v1::Job JobNamed(const std::string& name) {
    const absl::StatusOr<v1::Job> unfinished = client_.GetJob(ids_.at(name));
    return unfinished.ok() ? *unfinished : client_.WaitForJob(ids_.at(name)).value();
  }

  // Works until no job is ready or reserved. Returns the jobs of the group "a" in the order of
  // their starts. `act` handles the first start of the job `actor`, and the others succeed.
  std::string Work(uint32_t parallel, const std::string& actor,
                   const std::function<Verdict(const WorkItem&, Worker&)>& act) {
    Client client(options_);
    absl::Mutex mutex;
    std::string starts;
    std::atomic<int> running = 0;
    std::atomic<bool> has_acted = false;
    Worker worker(&client, {.queues = {queue_}, .parallel = parallel}, [&](const WorkItem& item) {
      if (item.job().group() != "a") return Verdict::Done();
      EXPECT_EQ(++running, 1) << item.job().body();
      const absl::Cleanup end = [&] { --running; };
      {
        const absl::MutexLock lock(&mutex);
        starts += item.job().body() + " ";
      }
      const bool acts = item.job().body() == actor && !has_acted.exchange(true);
      return acts ? act(item, worker) : Verdict::Done();
    });
    std::atomic<bool> has_ended = false;
    std::thread thread([&] {
      EXPECT_TRUE(worker.Run().ok());
      has_ended = true;
    });
    EXPECT_TRUE(Await([&] {
      const auto counts = client_.GetQueue(queue_).value().counts();
      return has_ended || counts.ready() + counts.reserved() + counts.delayed() == 0;
    }));
    worker.Stop();
    thread.join();
    counts_ = worker.counts();
    return starts;
  }

  // The job a2 of a run of four ends as `act` says.
  void ExpectBreak(const std::string& starts,
                   const std::function<Verdict(const WorkItem&, Worker&)>& act) {
    Add("a", 4);
    EXPECT_EQ(Work(4, "a2", act), starts);
    EXPECT_GE(counts_.returned, 2U);
    EXPECT_EQ(JobNamed("a3").failures() + JobNamed("a4").failures(), 0U);
  }

  Client::Options options_ = Secure();  // the worker's
  Client client_{options_};
  const std::string queue_ = testing::UnitTest::GetInstance()->current_test_info()->name();
  std::map<std::string, uint64_t> ids_;
  Worker::Counts counts_;
};

TEST_F(GroupRun, WaitingJobsKeepTheirLeasesWhileOtherGroupsRun) {
  Add("a", 3, {.lease = absl::Seconds(3)});
  Add("b", 5);
  const auto slow = [&](const WorkItem&, Worker& worker) {
    const auto end = [&] { return JobNamed("a3").lease_expire_time().seconds(); };
    EXPECT_TRUE(Await([&, first = end()] { return end() > first; }));
    EXPECT_TRUE(Await([&] { return worker.counts().done == 5; }));
    return Verdict::Done();
  };
  EXPECT_EQ(Work(3, "a1", slow), "a1 a2 a3 ");
  EXPECT_EQ(JobNamed("a3").attempts(), 1U);
}

TEST_F(GroupRun, RestGoesBackAfterAFailure) {
  ExpectBreak("a1 a2 a2 a3 a4 ",
              [](auto&, auto&) { return Verdict::Failed().After(absl::ZeroDuration()); });
  EXPECT_EQ(counts_.failed, 1U);
}

TEST_F(GroupRun, RestGoesBackAfterASnooze) {
  ExpectBreak("a1 a2 a2 a3 a4 ",
              [](auto&, auto&) { return Verdict::Snooze(absl::Milliseconds(50)); });
  EXPECT_EQ(JobNamed("a2").failures(), 0U);
}

TEST_F(GroupRun, RestGoesBackIfFollowUpsAreRefused) {
  ExpectBreak("a1 a2 a2 a3 a4 ", [](auto&, auto&) {
    return Verdict::Done().After(absl::ZeroDuration()).Then("no:such name", "");
  });
}

TEST_F(GroupRun, RestGoesBackAfterALostLease) {
  ExpectBreak("a1 a2 a2 a3 a4 ", [&](const WorkItem& item, auto&) {
    EXPECT_TRUE(JobHandle(&client_, item.job()).Settle(Verdict::Snooze()).ok());
    return Verdict::Done();
  });
  EXPECT_EQ(counts_.lost, 1U);
}

TEST_F(GroupRun, RestGoesBackAfterAStop) {
  ExpectBreak("a1 a2 ", [](auto&, Worker& worker) {
    worker.Stop();
    return Verdict::Done();
  });
  EXPECT_EQ(client_.GetQueue(queue_)->counts().ready(), 2U);
}

TEST_F(GroupRun, JobsBehindACancelledOneGoBack) {
  Add("a", 4, {.lease = absl::Seconds(6)});
  const auto cancel = [&](auto&, Worker& worker) {
    EXPECT_TRUE(client_.CancelJob(ids_.at("a3")).ok());
    EXPECT_TRUE(Await([&] { return worker.counts().returned == 1; }));
    return Verdict::Done();
  };
  EXPECT_EQ(Work(4, "a1", cancel), "a1 a2 a4 ");
  EXPECT_EQ(JobNamed("a4").failures(), 0U);
}

TEST_F(GroupRun, WorkerThatCannotReadTheOptionKeepsTheOrder) {
  options_.credentials.token = std::getenv("WORK_TOKEN");
  testing::internal::CaptureStderr();
  ExpectBreak("a1 a2 a2 a3 a4 ", [](auto&, auto&) { return Verdict::Snooze(); });
  EXPECT_TRUE(absl::StrContains(testing::internal::GetCapturedStderr(), "permission inspect"));
}

TEST(Worker, JobsOfOneGroupRunAtOnceInAQueueWithoutRuns) {
  Client client(Secure());
  ASSERT_TRUE(client.EnqueueMany("no-runs", {"", "", ""}, {.group = "a"}).back().ok());
  std::atomic<int> started = 0;
  Worker worker(&client, {.queues = {"no-runs"}, .parallel = 3, .jobs_max = 3}, [&](auto&) {
    ++started;
    return Await([&] { return started == 3; }) ? Verdict::Done() : Verdict::Buried();
  });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(worker.counts().done, 3U);
}

TEST(Manage, CallSaysWhyAJobWaits) {
  Client client(Secure());
  manage::v1::WhyRequest request;
  request.set_job_id(client.Enqueue("later", "", {.delay = absl::Hours(1)}).value());
  const auto why = client.Call<manage::v1::WhyResponse>("/holdfast.manage.v1.Manage/Why", request);
  EXPECT_EQ(why.value().causes(0).kind(), "delay");
}

TEST(Hooks, CarryTraceAndSeeExceptions) {
  Client::Options secure = Secure();
  secure.inject = [](auto* attributes) { (*attributes)["traceparent"] = "00-1-2-01"; };
  Client client(secure);
  const uint64_t id = client.Enqueue("traced", "").value();
  int failures = 0;
  Worker::Options options = {.queues = {"traced"}, .jobs_max = 1, .name = "mailer"};
  options.middleware = [&](const WorkItem&, const std::function<Verdict()>& next) {
    Verdict verdict = next();
    if (verdict.kind == Verdict::Kind::kFail) ++failures;
    return verdict;
  };
  options.on_exception = [](auto&, auto&) { throw std::logic_error("a broken hook"); };
  Worker worker(&client, options, [](const WorkItem& item) -> Verdict {
    throw std::runtime_error(item.job().attributes().at("traceparent"));
  });
  ASSERT_TRUE(worker.Run().ok());
  EXPECT_EQ(failures, 1);
  EXPECT_EQ(client.GetJob(id)->failure_records(0).message(), "00-1-2-01");
  EXPECT_EQ(client.GetJob(id)->failure_records(0).worker(), "mailer");
}

TEST(Push, CallTurnsOnAQueueThatCopiesItsJobs) {
  Client client(Secure());
  push::v1::UpdatePushRequest request;
  request.set_queue("orders");
  request.mutable_settings()->add_subscribers()->set_queue("invoices");
  const auto answer =
      client.Call<push::v1::UpdatePushResponse>("/holdfast.push.v1.Push/UpdatePush", request);
  ASSERT_TRUE(answer.ok()) << answer.status();
  ASSERT_TRUE(client.Enqueue("orders", "17").ok());
  EXPECT_EQ(client.Reserve("invoices", absl::Seconds(60)).value().value().body(), "17");
}

TEST(Credentials, SloppyTokenWorksAndWrongOnesFail) {
  Client::Options options = Secure();
  const auto enqueue = [&] { return Client(options).Enqueue("secure", "").status(); };
  const std::string token = std::exchange(options.credentials.token, "two\nlines");
  EXPECT_TRUE(absl::IsInvalidArgument(enqueue()));
  options.credentials.token = "";
  EXPECT_TRUE(absl::IsUnauthenticated(enqueue()));
  options.credentials.token_source = [&] { return "\xEF\xBB\xBF" + token + "\r\n"; };
  EXPECT_TRUE(enqueue().ok());
  options.credentials.server_name = "another-name";
  options.timeout = absl::Milliseconds(500);
  EXPECT_FALSE(enqueue().ok());
  options.credentials.ca_pem = "ca.pem";
  EXPECT_TRUE(absl::IsInvalidArgument(enqueue()));
}

absl::Status EnqueueFromEnvironment() {
  absl::StatusOr<Client::Options> options = Client::Options::FromEnvironment();
  if (!options.ok()) return options.status();
  options->timeout = absl::Seconds(30);
  Client client(*options);
  return client.Enqueue("environment", "").status();
}

// NOLINTBEGIN(concurrency-mt-unsafe): no client exists while the variables change.
class Variables : public testing::Test {
 protected:
  ~Variables() override {
    for (const auto& [name, value] : saved_) setenv(name.c_str(), value.c_str(), 1);
    std::filesystem::remove(file_);
  }
  void Set(const std::string& name, const std::string& value) {
    const char* const old = std::getenv(name.c_str());
    saved_.emplace(name, old == nullptr ? "" : old);
    setenv(name.c_str(), value.c_str(), 1);
  }

  const std::string file_ = absl::StrCat(testing::TempDir(), "my token ", getpid());
  std::map<std::string, std::string> saved_;
};
// NOLINTEND(concurrency-mt-unsafe)

TEST_F(Variables, SloppyValuesWorkAndTheTokenFileWins) {
  EXPECT_EQ(EnqueueFromEnvironment(), absl::OkStatus());
  Set("HOLDFAST_ENDPOINT", absl::StrCat(" ", std::getenv("NODES"), "\r\n"));
  Set("HOLDFAST_USE_TLS", " On ");
  Set("HOLDFAST_TOKEN", "wrong");
  EXPECT_TRUE(absl::IsUnauthenticated(EnqueueFromEnvironment()));
  std::ofstream(file_) << "\xEF\xBB\xBF" << std::getenv("TOKEN") << " \r\n\r\n";
  Set("HOLDFAST_TOKEN_FILE", file_ + " ");
  EXPECT_EQ(EnqueueFromEnvironment(), absl::OkStatus());
}

TEST_F(Variables, EmptyOnesCountAsUnset) {
  for (const char* name : {"ENDPOINT", "USE_TLS", "CA", "CERT", "KEY", "SERVER_NAME", "TOKEN"}) {
    Set(absl::StrCat("HOLDFAST_", name), " ");
  }
  const Client::Options options = Client::Options::FromEnvironment().value();
  EXPECT_EQ(options.endpoint, Client::Options().endpoint);
  EXPECT_FALSE(UsesTls(options.credentials));
  EXPECT_EQ(options.credentials.token, "");
}

TEST_F(Variables, ErrorNamesTheVariableButNoSecret) {
  const std::pair<const char*, const char*> cases[] = {
      {"HOLDFAST_ENDPOINT", "node:port"},   {"HOLDFAST_USE_TLS", "maybe"},
      {"HOLDFAST_CA", "/no/such/file"},     {"HOLDFAST_CERT", "/no/such/file"},
      {"HOLDFAST_TOKEN_FILE", "/dev/null"}, {"HOLDFAST_TOKEN_FILE", "hf_secret"}};
  for (const auto& [name, value] : cases) {
    Set(name, value);
    const absl::Status status = Client::Options::FromEnvironment().status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << name;
    EXPECT_TRUE(absl::StrContains(status.message(), name)) << status;
    EXPECT_FALSE(absl::StrContains(status.message(), "hf_secret")) << status;
    Set(name, "");
  }
}

TEST_F(Variables, ReplacedJwtIsReadAgain) {
  std::ofstream(file_) << "eyJ.old";
  Set("HOLDFAST_TOKEN_FILE", file_);
  const ClientCredentials credentials = Client::Options::FromEnvironment().value().credentials;
  std::filesystem::remove(file_);
  EXPECT_EQ(AuthorizationOf(credentials), "Bearer eyJ.old");
  std::ofstream(file_) << "eyJ.new";
  EXPECT_EQ(AuthorizationOf(credentials), "Bearer eyJ.new");
}

}  // namespace
}  // namespace holdfast

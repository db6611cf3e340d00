// Results, progress and waits in the C++ library. history_test.py starts the node and sets NODES.

#include <cstdint>
#include <cstdlib>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "client/job_result.h"
#include "client/worker.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

constexpr absl::Duration kPatience = absl::Minutes(2);

TEST(CppHistory, MessageStartsItsJobOnceAndWaitsThere) {
  Client client({.endpoint = std::getenv("NODES")});
  JobMessage message = {.queue = "carts", .dedup_key = "ann", .name = "add", .data = "[1]"};
  EXPECT_TRUE(absl::IsNotFound(client.SendMessage(message).status()));
  message.or_enqueue = EnqueueItem{.body = "cart"};
  const SentJobMessage first = client.SendMessage(message).value();
  const SentJobMessage second = client.SendMessage(message).value();
  EXPECT_TRUE(first.enqueued && !second.enqueued);
  EXPECT_EQ(first.job_id, second.job_id);
  message = {.job_id = first.job_id, .name = "note", .data = "no JSON"};
  EXPECT_TRUE(absl::IsInvalidArgument(client.SendMessage(message).status()));
  message.format = v1::RESULT_FORMAT_TEXT;
  EXPECT_TRUE(client.SendMessage(message).ok());
  const v1::Job job = client.GetJob(first.job_id).value();
  EXPECT_EQ(job.body(), "cart");
  EXPECT_EQ(job.unread_messages(), 3u);
}

TEST(CppHistory, PendingJobRunsAndTakesItsKeyAtItsRelease) {
  Client client({.endpoint = std::getenv("NODES")});
  const auto begin = [&client] {
    return client.EnqueuePending("open", "body", {.dedup_key = "k"}).value();
  };
  const PendingHandle undone = begin();
  const PendingHandle twin = begin();
  const PendingHandle first = begin();
  EXPECT_TRUE(undone.Cancel().ok());
  EXPECT_TRUE(absl::IsNotFound(undone.Release().status()));
  EXPECT_FALSE(client.Reserve("open").value().has_value());
  EXPECT_FALSE(first.Release().value().duplicate);
  EXPECT_EQ(twin.Release().value().id, first.id());
  EXPECT_EQ(client.Reserve("open").value().value().body(), "body");
}

TEST(CppHistory, PendingJobIsRenewedWhileItHasAHandle) {
  Client client({.endpoint = std::getenv("NODES")});
  const PendingHandle kept = client.EnqueuePending("renewed", "kept").value();
  const auto until = [&] { return client.GetJob(kept.id()).value().pending_until().seconds(); };
  const int64_t first = until();
  // Each of these brings a round of renewals forward.
  for (int i = 0; i < 60 && until() == first; ++i) {
    ASSERT_TRUE(client.EnqueuePending("renewed", "dropped", {}, absl::Seconds(1)).ok());
    JobHandle job = client.Reserve("renewed", kPatience).value().value();
    ASSERT_EQ(job.body(), "dropped");
    ASSERT_TRUE(job.Delete().ok());
  }
  EXPECT_GT(until(), first);
}

TEST(CppHistory, ProducerSeesProgressAndGetsTheResultOrTheError) {
  Client client({.endpoint = std::getenv("NODES")});
  absl::Notification seen;
  Worker worker(&client, {.queues = {"reports"}}, [&seen](const WorkItem& item) {
    const std::string& body = item.job().body();
    if (body == "bad") return Verdict::Buried().Because({.type = "Oops", .message = "no data"});
    if (body == "huge") return Verdict::Done().WithResult(std::string(20 << 20, 'x'));
    if (body == "chain") return Verdict::Done().WithResult("first").Then("next", "");
    for (int row = 0; row <= 1000; ++row) item.SetProgress(row / 500.0, "row \xff");
    seen.WaitForNotificationWithTimeout(kPatience);
    return Verdict::Done().WithResult(body + "!");
  });
  std::thread thread([&worker] { EXPECT_TRUE(worker.Run().ok()); });
  const auto on_progress = [&seen](const v1::Job& job) {
    EXPECT_EQ(job.progress().text(), "row \xef\xbf\xbd");
    if (job.progress().fraction() == 1 && !seen.HasBeenNotified()) seen.Notify();
  };
  const auto run = [&](const std::string& body) {
    return client.EnqueueAndWait("reports", body, {},
                                 {.timeout = kPatience, .on_progress = on_progress});
  };
  EXPECT_EQ(run("hello").value_or(""), "hello!");
  EXPECT_TRUE(seen.HasBeenNotified());
  EXPECT_EQ(run("chain").value_or(""), "first");
  EXPECT_TRUE(absl::IsDataLoss(run("huge").status()));
  const absl::Status failure = run("bad").status();
  EXPECT_TRUE(absl::IsAborted(failure) && absl::EndsWith(failure.message(), "Oops: no data"))
      << failure;
  worker.Stop();
  thread.join();
}

TEST(CppHistory, CancelledJobRunsAgainThroughAHandle) {
  Client client({.endpoint = std::getenv("NODES")});
  const uint64_t id =
      client.Enqueue("later", "x", {.run_at = absl::Now() + absl::Hours(1)}).value();
  const v1::Job waiting = client.WaitForJob(id, {.timeout = absl::Milliseconds(10)}).value();
  EXPECT_EQ(waiting.state(), v1::JOB_STATE_DELAYED);
  EXPECT_TRUE(absl::IsDeadlineExceeded(ResultOf(waiting).status()));
  ASSERT_TRUE(client.CancelJob(id).ok());
  EXPECT_TRUE(absl::IsCancelled(ResultOf(client.WaitForJob(id).value()).status()));
  const uint64_t copy = client.RerunJob(id).value();
  EXPECT_EQ(client.Reserve("later", kPatience).value().value().id(), copy);

  const EnqueueOptions kept = {.keep_finished = absl::Hours(1), .run_at = absl::InfinitePast()};
  const uint64_t now = client.Enqueue("now", "x", kept).value();
  JobHandle job = client.Reserve("now", kPatience).value().value();
  ASSERT_TRUE(job.SetProgress(0.25, "a quarter").ok());
  EXPECT_EQ(client.GetJob(now).value().progress().fraction(), 0.25);
  ASSERT_TRUE(job.Settle(Verdict::Done().WithResult("7", v1::RESULT_FORMAT_JSON)).ok());
  const v1::JobEnd end = client.WaitForJob(now).value().end();
  EXPECT_EQ(end.result().value(), "7");
  EXPECT_EQ(end.result().format(), v1::RESULT_FORMAT_JSON);
  EXPECT_EQ(end.worker(), DescribeThisWorker("").name());
}

TEST(CppHistory, ProgressKeepsAnExtendedLease) {
  Client client({.endpoint = std::getenv("NODES")});
  const uint64_t id = client.Enqueue("long", "x").value();
  const auto hours_left = [&] {
    return client.GetJob(id).value().lease_remaining().seconds() / 3600;
  };
  JobHandle first = client.Reserve("long", kPatience).value().value();
  ASSERT_TRUE(first.Touch(absl::Minutes(150)).ok());
  JobHandle job = std::move(first);
  ASSERT_TRUE(job.SetProgress(0.5).ok());
  EXPECT_EQ(hours_left(), 2);
  ASSERT_TRUE(job.Touch().ok());
  ASSERT_TRUE(job.SetProgress(0.6).ok());
  EXPECT_EQ(hours_left(), 0);
}

TEST(CppHistory, ResultIsSentOnlyIfARecordMayBeKept) {
  const Verdict verdict = Verdict::Done().WithResult("x");
  v1::Job job;
  EXPECT_EQ(ToJobSettlement(verdict, job).delete_jobs().results_size(), 0);
  job.set_dedup_key("key");
  EXPECT_EQ(ToJobSettlement(verdict, job).delete_jobs().results_size(), 1);
}

TEST(CppHistory, CallAddsAllJobsOrNoneWhileEnqueueManyHasResultsPerJob) {
  Client client({.endpoint = std::getenv("NODES")});
  v1::UpdateQueueRequest limit;
  limit.mutable_queue()->set_name("narrow");
  limit.mutable_queue()->set_max_jobs(2);
  limit.mutable_update_mask()->add_paths("max_jobs");
  ASSERT_TRUE(client.Call(&v1::Holdfast::Stub::UpdateQueue, limit).ok());
  ASSERT_TRUE(client.Enqueue("narrow", "first").ok());
  v1::EnqueueRequest request;
  request.set_queue("narrow");
  request.add_jobs();
  request.add_jobs();
  EXPECT_TRUE(IsQueueFull(client.Call(&v1::Holdfast::Stub::Enqueue, request).status()));
  request.add_jobs();
  EXPECT_TRUE(absl::IsInvalidArgument(client.Call(&v1::Holdfast::Stub::Enqueue, request).status()));
  EXPECT_EQ(client.GetQueue("narrow").value().counts().ready(), 1u);
  const auto ids = client.EnqueueMany("narrow", {"a", "b", "c"});
  EXPECT_TRUE(ids.at(0).ok());
  EXPECT_TRUE(IsQueueFull(ids.at(1).status()) && IsQueueFull(ids.at(2).status()));
}

TEST(CppHistory, GuardRejectsOnlyItsOwnJobUnlessItIsAccepted) {
  Client client({.endpoint = std::getenv("NODES")});
  const EnqueueOptions late = {.delay = absl::Hours(2), .ttl = absl::Hours(1)};
  const auto jobs = client.EnqueueItems("guarded", {{"late", late}, {"plain", {}}});
  EXPECT_EQ(DetailsOf(jobs.at(0).status()).warning, "delay_beyond_ttl");
  EXPECT_TRUE(jobs.at(1).ok());
  Client accepting({.endpoint = std::getenv("NODES"), .accept = "delay_beyond_ttl"});
  // A steady producer moves from calls to a stream.
  for (int i = 0; i < 30; ++i) EXPECT_TRUE(accepting.Enqueue("guarded", "late", late).ok());
  EXPECT_EQ(client.GetQueue("guarded").value().counts().total_enqueued(), 31u);
}

TEST(CppHistory, TypedAttributesReachTheServer) {
  Client client({.endpoint = std::getenv("NODES")});
  EnqueueOptions options;
  options.typed_attributes.push_back({.name = "png", .type = "Binary", .value = "\xff"});
  const auto job = client.GetJob(client.Enqueue("typed", "", options).value_or(0));
  ASSERT_TRUE(job.ok()) << job.status();
  ASSERT_EQ(job->typed_attributes_size(), 1);
  EXPECT_EQ(job->typed_attributes(0).value(), "\xff");
}

}  // namespace
}  // namespace holdfast

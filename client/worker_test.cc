// What a worker says on its streams, to nodes that follow a script.

#include "client/worker.h"

#include <atomic>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "client/duration.h"
#include "client/testing/fake_admin.h"
#include "google/rpc/error_details.pb.h"
#include "grpcpp/grpcpp.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using Stream = grpc::ServerReaderWriter<v1::WorkResponse, v1::WorkRequest>;
using Script = std::function<grpc::Status(Stream*)>;
using OnReport = std::function<grpc::Status(const v1::ReportLeasesRequest&)>;

// Runs its script for each Work stream.
class ScriptedNode final : public v1::Holdfast::Service {
 public:
  explicit ScriptedNode(Script script, OnReport on_report = nullptr)
      : script_(std::move(script)), on_report_(std::move(on_report)) {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(this).RegisterService(&admin_);
    server_ = builder.BuildAndStart();
    address_ = absl::StrCat("127.0.0.1:", port);
  }
  ~ScriptedNode() override { server_->Shutdown(); }

  const std::string& address() const { return address_; }
  FakeAdmin& admin() { return admin_; }
  grpc::Status Work(grpc::ServerContext*, Stream* stream) override { return script_(stream); }
  grpc::Status ReportLeases(grpc::ServerContext*, const v1::ReportLeasesRequest* request,
                            v1::ReportLeasesResponse*) override {
    if (on_report_ != nullptr) return on_report_(*request);
    ADD_FAILURE() << "unexpected report: " << request->ShortDebugString();
    return grpc::Status::OK;
  }

 private:
  const Script script_;
  const OnReport on_report_;
  FakeAdmin admin_;
  std::string address_;
  std::unique_ptr<grpc::Server> server_;
};

v1::WorkResponse Push(uint64_t id, uint64_t token = 1, absl::Duration lease = absl::Minutes(1)) {
  v1::WorkResponse response;
  v1::Job* const job = response.add_jobs();
  job->set_id(id);
  job->mutable_lease()->set_job_id(id);
  job->mutable_lease()->set_token(token);
  *job->mutable_lease_duration() = ToProto(lease);
  return response;
}

// That the settlement was carried out.
v1::WorkResponse Done(const v1::Settlement& settlement) {
  v1::WorkResponse response;
  v1::SettlementResult* const result = response.add_results();
  result->set_sequence(settlement.sequence());
  result->add_results();
  return response;
}

// The next settlement that is no touch; touches are answered. Unset: the worker has ended.
v1::Settlement NextVerdict(Stream* stream) {
  v1::WorkRequest request;
  while (stream->Read(&request)) {
    for (const v1::Settlement& settlement : request.settlements()) {
      if (!settlement.has_touch_jobs()) return settlement;
      stream->Write(Done(settlement));
    }
  }
  return {};
}

grpc::Status ReadToTheEnd(Stream* stream) {
  v1::WorkRequest request;
  while (stream->Read(&request)) {
  }
  return grpc::Status::OK;
}

TEST(Worker, SettlesAtTheNextNodeWhatItHadWhenItsNodeDrained) {
  absl::Notification moved;
  v1::Subscribe second;
  v1::Settlement verdict;
  ScriptedNode stopping([](Stream* stream) {
    v1::WorkRequest request;
    stream->Read(&request);
    stream->Write(Push(7));
    v1::WorkResponse drain;
    drain.mutable_drain()->mutable_remaining()->set_seconds(60);
    stream->Write(drain);
    return ReadToTheEnd(stream);  // the worker half-closes
  });
  ScriptedNode next([&](Stream* stream) {
    v1::WorkRequest request;
    stream->Read(&request);
    second = request.subscribe();
    stream->Write(v1::WorkResponse());
    moved.Notify();
    verdict = NextVerdict(stream);
    stream->Write(Done(verdict));
    return ReadToTheEnd(stream);
  });
  Client client({.endpoint = stopping.address() + "," + next.address()});
  Worker worker(&client, {.queues = {"q"}, .parallel = 3, .jobs_max = 1}, [&](const WorkItem&) {
    moved.WaitForNotification();
    return Verdict::Done();
  });
  const absl::Status status = worker.Run();
  EXPECT_TRUE(status.ok()) << status;
  EXPECT_EQ(second.credits(), 0u);
  EXPECT_EQ(verdict.delete_jobs().leases(0).job_id(), 7u);
  EXPECT_EQ(worker.counts().done, 1u);
}

// A job that was already on its way goes back.
TEST(Worker, AsksForNoMoreJobsWhenItStops) {
  Worker* running = nullptr;
  bool asked = false;
  v1::Settlement returned;
  v1::Settlement done;
  absl::Notification finish;
  ScriptedNode node([&](Stream* stream) {
    v1::WorkRequest request;
    stream->Read(&request);
    stream->Write(Push(1));
    while (!asked && stream->Read(&request)) asked = request.stop_pushing();
    stream->Write(Push(2));
    returned = NextVerdict(stream);
    stream->Write(Done(returned));
    finish.Notify();
    done = NextVerdict(stream);
    stream->Write(Done(done));
    return ReadToTheEnd(stream);
  });
  Client client({.endpoint = node.address()});
  Worker worker(&client, {.queues = {"q"}, .parallel = 1}, [&](const WorkItem&) {
    running->Stop();
    finish.WaitForNotification();
    return Verdict::Done();
  });
  running = &worker;
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_TRUE(asked);
  EXPECT_EQ(returned.release_jobs().leases(0).job_id(), 2u);
  EXPECT_EQ(returned.release_jobs().mode(), v1::RELEASE_MODE_RETURN);
  EXPECT_EQ(done.delete_jobs().leases(0).job_id(), 1u);
  EXPECT_EQ(worker.counts().done, 1u);
  EXPECT_EQ(worker.counts().returned, 1u);
}

TEST(Worker, SendsAgainWhatABrokenStreamDidNotAnswer) {
  int streams = 0;
  ScriptedNode node([&](Stream* stream) {
    v1::WorkRequest request;
    stream->Read(&request);
    if (++streams == 1) {
      stream->Write(Push(1));
      NextVerdict(stream);  // carried out, and then the connection breaks
      return grpc::Status(grpc::StatusCode::UNAVAILABLE, "Socket closed");
    }
    v1::Settlement again = NextVerdict(stream);
    v1::WorkResponse response = Done(again);
    response.mutable_results(0)->mutable_results(0)->mutable_error()->set_code(
        static_cast<int>(absl::StatusCode::kNotFound));
    stream->Write(response);
    return ReadToTheEnd(stream);
  });
  Client client({.endpoint = node.address()});
  std::string news;
  Worker worker(
      &client,
      {.queues = {"q"},
       .jobs_max = 1,
       .on_unreachable = [&](const absl::Status& status) { news = std::string(status.message()); }},
      [](const WorkItem&) { return Verdict::Done(); });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(streams, 2);
  EXPECT_EQ(worker.counts().done, 1u);
  EXPECT_EQ(news, node.address() + " does not answer (Socket closed); trying again");
}

grpc::Status NotPermitted() {
  google::rpc::ErrorInfo info;
  info.set_reason("NOT_PERMITTED");
  google::rpc::Status details;
  details.add_details()->PackFrom(info);
  return {grpc::PERMISSION_DENIED, "lacks the permission work", details.SerializeAsString()};
}

TEST(Worker, DoesNotReportARejectionAsAnOutage) {
  ScriptedNode node([](Stream*) { return NotPermitted(); });
  Client client({.endpoint = node.address()});
  int outages = 0;
  Worker worker(&client,
                {.queues = {"q"}, .on_unreachable = [&](const absl::Status&) { ++outages; }},
                [](const WorkItem&) { return Verdict::Done(); });
  EXPECT_TRUE(absl::IsPermissionDenied(worker.Run()));
  EXPECT_EQ(outages, 0);
}

v1::WorkResponse Refused(const v1::Settlement& settlement, absl::StatusCode code,
                         const char* reason) {
  v1::WorkResponse response;
  v1::SettlementResult* const result = response.add_results();
  result->set_sequence(settlement.sequence());
  result->mutable_error()->set_code(static_cast<int>(code));
  result->mutable_error()->set_message(reason);
  google::rpc::ErrorInfo info;
  info.set_reason(reason);
  result->mutable_error()->add_details()->PackFrom(info);
  return response;
}

// Reads the subscription, and responds with a key.
void GiveKey(Stream* stream, const std::string& key) {
  v1::WorkRequest request;
  stream->Read(&request);
  EXPECT_TRUE(request.subscribe().reports_leases());
  EXPECT_EQ(request.subscribe().credits() + request.add_credits(), 0u);
  v1::WorkResponse response;
  response.mutable_window()->set_stream_key(key);
  stream->Write(response);
}

// Job 1 is deleted, the delete of 2 is rejected, that of 3 gets no result, 4 runs and 5 waits.
TEST(Worker, ReportsEveryLeaseOfABrokenStreamThatMayBeValid) {
  std::atomic<int> streams = 0;
  std::vector<v1::ReportLeasesRequest> reports;
  absl::Notification runs;
  absl::Notification reported;
  const auto script = [&](Stream* stream) {
    GiveKey(stream, absl::StrCat("key ", ++streams));
    if (streams > 1) {
      for (v1::WorkRequest request; stream->Read(&request);) {
        for (const v1::Settlement& each : request.settlements()) stream->Write(Done(each));
      }
      return grpc::Status::OK;
    }
    stream->Write(Push(1));
    stream->Write(Done(NextVerdict(stream)));
    stream->Write(Push(2));
    stream->Write(
        Refused(NextVerdict(stream), absl::StatusCode::kPermissionDenied, "NOT_PERMITTED"));
    stream->Write(Push(3));
    NextVerdict(stream);
    v1::WorkResponse both = Push(4);
    both.MergeFrom(Push(5, 9));
    stream->Write(both);
    runs.WaitForNotification();
    return grpc::Status(grpc::UNAVAILABLE, "Socket closed");
  };
  ScriptedNode node(script, [&](const v1::ReportLeasesRequest& report) {
    reports.push_back(report);
    if (reports.size() < 3) return grpc::Status(grpc::UNAVAILABLE, "no leader");
    reported.Notify();
    return grpc::Status::OK;
  });
  Client client({.endpoint = node.address()});
  Worker worker(&client, {.queues = {"a", "b"}, .jobs_max = 5}, [&](const WorkItem& item) {
    if (item.job().id() != 4) return Verdict::Done();
    runs.Notify();
    reported.WaitForNotificationWithTimeout(absl::Minutes(1));
    return Verdict::Done();
  });
  EXPECT_TRUE(worker.Run().ok());
  ASSERT_EQ(reports.size(), 3u);
  for (const v1::ReportLeasesRequest& report : reports) {
    EXPECT_EQ(report.stream_key(), "key 1");
    EXPECT_EQ(report.queues_size(), 2);
    std::set<LeaseKey> leases;
    for (const v1::Lease& lease : report.leases()) leases.insert(KeyOf(lease));
    EXPECT_EQ(leases, (std::set<LeaseKey>{{2, 1}, {3, 1}, {4, 1}, {5, 9}}));
  }
}

// Its connection still works, so no keepalive would ever end the stream.
TEST(Worker, LeavesANodeThatIgnoresProbesAndReportsAtTheNext) {
  std::atomic<Worker*> running = nullptr;
  std::string reported;
  ScriptedNode frozen([](Stream* stream) {
    GiveKey(stream, "old");
    return ReadToTheEnd(stream);
  });
  frozen.admin().Delay(absl::Hours(1), /*prompt=*/1);
  const auto subscribe = [](Stream* stream) {
    GiveKey(stream, "new");
    return ReadToTheEnd(stream);
  };
  ScriptedNode next(subscribe, [&](const v1::ReportLeasesRequest& report) {
    reported = report.stream_key();
    running.load()->Stop();
    return grpc::Status::OK;
  });
  ScriptedNode also_frozen(ReadToTheEnd);
  also_frozen.admin().Delay(absl::Hours(1));
  Client client(
      {.endpoint = frozen.address() + "," + also_frozen.address() + "," + next.address()});
  Worker worker(&client, {.queues = {"q"}, .idle_exit = absl::Minutes(1)},
                [](const WorkItem&) { return Verdict::Done(); });
  running = &worker;
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(reported, "old");
}

TEST(Worker, StaysIfAllNodesRespondSlowlyToProbes) {
  std::atomic<int> streams = 0;
  const auto script = [&](Stream* stream) {
    ++streams;
    GiveKey(stream, "key");
    return ReadToTheEnd(stream);
  };
  ScriptedNode first(script);
  ScriptedNode second(script);
  first.admin().Delay(absl::Seconds(2), /*prompt=*/1);
  second.admin().Delay(absl::Seconds(2));
  Client client({.endpoint = first.address() + "," + second.address()});
  Worker worker(&client, {.queues = {"q"}, .idle_exit = absl::Seconds(5)},
                [](const WorkItem&) { return Verdict::Done(); });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(streams, 1);
}

TEST(LeaseReports, AreNeverTruncatedAndAreBounded) {
  LeaseReports reports;
  reports.Add("key", {"q"}, std::vector<LeaseKey>(LeaseReports::kLeasesMax + 1));
  EXPECT_TRUE(reports.empty());

  std::atomic<int> calls = 0;
  ScriptedNode server(ReadToTheEnd, [&](const v1::ReportLeasesRequest&) {
    ++calls;
    return NotPermitted();
  });
  const Node node(server.address(), {});
  for (int i = 0; i < 20; ++i) reports.Add("key", {"q"}, {});
  const MonotonicTime deadline = MonotonicTime::Now() + absl::Minutes(1);
  while (!reports.empty() && MonotonicTime::Now() < deadline) {
    reports.SendDue(node, absl::Minutes(1));
    std::this_thread::yield();
  }
  EXPECT_EQ(calls, 16);
}

TEST(Worker, KeepsTheLeaseWhileTheOutboxIsFull) {
  std::string heard;
  ScriptedNode node([&](Stream* stream) {
    v1::WorkRequest request;
    stream->Read(&request);
    stream->Write(Push(1, 1, absl::Hours(1)));
    for (int refusals = 2; stream->Read(&request);) {
      for (const v1::Settlement& settlement : request.settlements()) {
        const bool touches = settlement.has_touch_jobs();
        heard += touches ? "touch " : settlement.complete_job().follow_ups(1).job().body();
        stream->Write(
            touches || refusals-- == 0
                ? Done(settlement)
                : Refused(settlement, absl::StatusCode::kResourceExhausted, "OUTBOX_FULL"));
      }
    }
    return grpc::Status::OK;
  });
  Client client({.endpoint = node.address()});
  Worker worker(&client, {.queues = {"q"}, .jobs_max = 1}, [](const WorkItem&) {
    return Verdict::Done().Then("a", "first").ThenInBatch("q", "complete ").Because({});
  });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(heard, "complete touch complete touch complete ");
  EXPECT_EQ(worker.counts().done, 1u);
}

TEST(Worker, ReturnsAJobWhoseFollowUpsNeedAHigherLevel) {
  v1::Settlement verdict;
  ScriptedNode node([&](Stream* stream) {
    stream->Write(Push(1));
    stream->Write(Refused(NextVerdict(stream), absl::StatusCode::kFailedPrecondition,
                          "FEATURE_LEVEL_TOO_LOW"));
    verdict = NextVerdict(stream);
    stream->Write(Done(verdict));
    return ReadToTheEnd(stream);
  });
  Client client({.endpoint = node.address()});
  Worker worker(&client, {.queues = {"q"}, .jobs_max = 1},
                [](const WorkItem&) { return Verdict::Done().Then("next", ""); });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(verdict.release_jobs().mode(), v1::RELEASE_MODE_RETURN);
  EXPECT_GT(FromProto(verdict.release_jobs().delay()), absl::ZeroDuration());
}

// Rejects every Complete, until the worker asks for a job. Returns what it has said up to then.
std::string RejectUntilCredit(Stream* stream) {
  std::string heard;
  v1::WorkRequest request;
  while (request.add_credits() == 0 && stream->Read(&request)) {
    for (const std::string& queue : request.skip().queues()) heard += "skip " + queue + ", ";
    for (const v1::Settlement& settlement : request.settlements()) {
      stream->Write(settlement.has_touch_jobs()
                        ? Done(settlement)
                        : Refused(settlement, absl::StatusCode::kResourceExhausted, "OUTBOX_FULL"));
    }
  }
  return absl::StrCat(heard, "credits ", request.add_credits(), "; ");
}

TEST(Worker, SkipsABlockedQueueOnEachStreamBeforeItAsksForJobs) {
  std::string heard;
  int streams = 0;
  Worker* running = nullptr;
  ScriptedNode node([&](Stream* stream) {
    v1::WorkRequest request;
    stream->Read(&request);
    absl::StrAppend(&heard, "subscribe ", request.subscribe().credits(), ", ");
    v1::WorkResponse first = ++streams == 1 ? Push(1) : v1::WorkResponse();
    for (v1::Job& job : *first.mutable_jobs()) job.set_queue("a");
    stream->Write(first);
    heard += RejectUntilCredit(stream);
    if (streams == 1) return grpc::Status(grpc::StatusCode::UNAVAILABLE, "Socket closed");
    stream->Write(Done(NextVerdict(stream)));
    while (stream->Read(&request) && !request.has_skip()) {
    }
    absl::StrAppend(&heard, "skips ", request.skip().queues_size());
    running->Stop();
    return ReadToTheEnd(stream);
  });
  Client client({.endpoint = node.address()});
  Worker worker(&client, {.queues = {"a", "b"}},
                [](const WorkItem&) { return Verdict::Done().Then("c", ""); });
  running = &worker;
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(heard, "subscribe 0, skip a, credits 1; subscribe 0, skip a, credits 1; skips 0");
}

// The notice of a cancel is lost with a stream, so the result of a touch must do.
TEST(Worker, LearnsOfACancelFromATouchAndRenewsUntilTheHandlerReturns) {
  absl::Notification renewed;
  v1::Settlement verdict;
  ScriptedNode node([&](Stream* stream) {
    v1::WorkRequest request;
    stream->Read(&request);
    stream->Write(Push(1, 1, absl::Milliseconds(30)));
    for (int touches = 0; touches < 3 && stream->Read(&request);) {
      for (const v1::Settlement& settlement : request.settlements()) {
        v1::WorkResponse response = Done(settlement);
        response.mutable_results(0)->mutable_results(0)->set_cancel_requested(true);
        stream->Write(response);
        ++touches;
      }
    }
    renewed.Notify();
    verdict = NextVerdict(stream);
    stream->Write(Done(verdict));
    return ReadToTheEnd(stream);
  });
  Client client({.endpoint = node.address()});
  Worker worker(&client, {.queues = {"q"}, .jobs_max = 1}, [&](const WorkItem& item) {
    renewed.WaitForNotification();
    const MonotonicTime deadline = MonotonicTime::Now() + absl::Seconds(30);
    while (!item.cancelled() && MonotonicTime::Now() < deadline) std::this_thread::yield();
    return Verdict::Done().Then("next", "");
  });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(verdict.release_jobs().mode(), v1::RELEASE_MODE_RETURN);
}

// The server accepts a late delete, so the worker must not send one for work that was given up.
TEST(Worker, NeverDeletesAJobWhoseLeaseWasLost) {
  const auto settlement_of = [](const Verdict& ending) {
    absl::Notification started;
    v1::Settlement verdict;
    ScriptedNode node([&](Stream* stream) {
      v1::WorkRequest request;
      stream->Read(&request);
      const v1::WorkResponse push = Push(1);
      stream->Write(push);
      started.WaitForNotification();
      v1::WorkResponse notice;
      *notice.add_cancelled()->mutable_lease() = push.jobs(0).lease();
      stream->Write(notice);
      verdict = NextVerdict(stream);
      stream->Write(Done(verdict));
      return ReadToTheEnd(stream);
    });
    Client client({.endpoint = node.address()});
    Worker worker(&client, {.queues = {"q"}, .jobs_max = 1}, [&](const WorkItem& item) {
      started.Notify();
      while (!item.cancelled()) std::this_thread::yield();
      return ending;
    });
    EXPECT_TRUE(worker.Run().ok());
    return verdict;
  };
  for (const Verdict& done :
       {Verdict::Done(), Verdict::Done().Then("next", ""), Verdict::Skipped()}) {
    EXPECT_EQ(settlement_of(done).release_jobs().mode(), v1::RELEASE_MODE_RETURN);
  }
}

TEST(Worker, SendsTheEndOfABlockedHandlersLogAsValidText) {
  absl::Notification received;
  v1::TouchRequest touch;
  ScriptedNode node([&](Stream* stream) {
    v1::WorkRequest request;
    stream->Read(&request);
    stream->Write(Push(1, 1, absl::Hours(1)));
    while (touch.leases().empty() && stream->Read(&request)) {
      for (const v1::Settlement& settlement : request.settlements()) {
        touch = settlement.touch_jobs();
        stream->Write(Done(settlement));
      }
    }
    received.Notify();
    stream->Write(Done(NextVerdict(stream)));
    return ReadToTheEnd(stream);
  });
  Client client({.endpoint = node.address()});
  Worker worker(&client, {.queues = {"q"}, .jobs_max = 1}, [&](const WorkItem& item) {
    item.SetLog(std::string(9000, 'x') + "\xff end");
    received.WaitForNotification();
    return Verdict::Done();
  });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(touch.log(), std::string(8187, 'x') + "\xef\xbf\xbd end");
  EXPECT_FALSE(touch.has_progress());
}

TEST(Worker, FailsAJobWhoseFollowUpsAreRefusedOrCannotBeSent) {
  std::string failures;
  ScriptedNode node([&](Stream* stream) {
    v1::WorkRequest request;
    stream->Read(&request);
    for (uint64_t id = 1; id <= 3; ++id) {
      stream->Write(Push(id));
      v1::Settlement verdict = NextVerdict(stream);
      if (verdict.has_complete_job()) {
        stream->Write(Refused(verdict, absl::StatusCode::kPermissionDenied, "NOT_PERMITTED"));
        verdict = NextVerdict(stream);
      }
      absl::StrAppend(&failures, verdict.release_jobs().failure().message(), "; ");
      EXPECT_EQ(FromProto(verdict.release_jobs().delay()), absl::Hours(1));
      stream->Write(Done(verdict));
    }
    return ReadToTheEnd(stream);
  });
  Client client({.endpoint = node.address()});
  Worker worker(&client, {.queues = {"q"}, .jobs_max = 3}, [](const WorkItem& item) {
    const uint64_t id = item.job().id();
    const Verdict verdict = id == 1 ? Verdict::Failed() : Verdict::Done();
    return verdict.After(absl::Hours(1))
        .Then(id == 2 ? "\xff" : "a", std::string(id == 3 ? 16 << 20 : 1, 'x'));
  });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(failures,
            "NOT_PERMITTED; the queue of a follow-up is not UTF-8; the follow-ups together are "
            "larger than 15 MiB; ");
  EXPECT_EQ(worker.counts().failed, 3u);
}

// Its first lease has ended, and it was given the job once more: each hand-out has its own lease.
TEST(Worker, KeepsBothLeasesOfAJobThatItHasTwice) {
  absl::Notification second_touched;
  absl::Notification first_ended;
  ScriptedNode node([&](Stream* stream) {
    v1::WorkRequest request;
    stream->Read(&request);
    stream->Write(Push(1, 1));
    stream->Write(Push(1, 2, absl::Milliseconds(30)));
    int verdicts = 0;
    while (verdicts < 2 && stream->Read(&request)) {
      for (const v1::Settlement& settlement : request.settlements()) {
        stream->Write(Done(settlement));
        if (!settlement.has_touch_jobs()) {
          if (++verdicts == 1) first_ended.Notify();
        } else if (first_ended.HasBeenNotified() && !second_touched.HasBeenNotified()) {
          EXPECT_EQ(settlement.touch_jobs().leases(0).token(), 2u);
          second_touched.Notify();
        }
      }
    }
    return ReadToTheEnd(stream);
  });
  Client client({.endpoint = node.address()});
  Worker worker(&client, {.queues = {"q"}, .parallel = 2, .jobs_max = 2},
                [&](const WorkItem& item) {
                  if (item.job().lease().token() == 2) second_touched.WaitForNotification();
                  return Verdict::Done();
                });
  EXPECT_TRUE(worker.Run().ok());
  EXPECT_EQ(worker.counts().done, 2u);
}

}  // namespace
}  // namespace holdfast

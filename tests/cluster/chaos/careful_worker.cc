#include "tests/cluster/chaos/careful_worker.h"

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/numbers.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "client/duration.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/connection.h"
#include "tests/cluster/rpc_outcome.h"

namespace holdfast::testing {
namespace {

constexpr int kCarefulJobsMax = 1000;
constexpr absl::Duration kDeleteEvery = absl::Milliseconds(100);
constexpr absl::Duration kTokenWorkerHolds = absl::Seconds(1);
constexpr absl::Duration kLastMessageWithin = absl::Seconds(20);

void RecordReceivedJob(uint64_t stream, const v1::Job& job, Observations* seen) {
  ReceivedJob received = {.stream = stream,
                          .job_id = job.id(),
                          .lease_token = job.lease().token(),
                          .charges = job.failures() + job.losses()};
  if (!absl::SimpleAtoi(job.body(), &received.sent_micros)) received.sent_micros = 0;
  seen->received.push_back(received);
  if (const auto tick = job.attributes().find("holdfast.tick"); tick != job.attributes().end()) {
    seen->ticks.push_back({job.attributes().at("holdfast.schedule"), tick->second, job.id()});
  }
  if (!job.dedup_key().empty()) {
    seen->key_sightings.push_back({job.dedup_key(), job.id(), NowMicros()});
  }
}

// One stream. A second thread reads it, so that a slow delete never delays the half-close.
class CarefulStream {
 public:
  CarefulStream(const CarefulWorkerOptions& options, PatientClient* client, ObservationLog* log)
      : options_(options),
        client_(*client),
        log_(*log),
        number_(log->NewStreamNumber()),
        token_(options.tokens == nullptr ? nullptr : options.tokens->Current()) {}

  void Run(v1::Holdfast::StubInterface* node, const StopSignal& stop) {
    Subscribe(node);
    std::thread reader([this] { ReadToEnd(); });
    const absl::Duration hold = token_ == nullptr ? absl::ZeroDuration() : kTokenWorkerHolds;
    absl::Time cancel_time = absl::InfiniteFuture();
    while (!ended_.WaitFor(kDeleteEvery)) {
      if (stop.IsSet() && cancel_time == absl::InfiniteFuture()) {
        HalfClose();
        cancel_time = absl::Now() + kLastMessageWithin;
      }
      if (absl::Now() > cancel_time) context_.TryCancel();
      DeleteReceivedBy(absl::Now() - hold);
    }
    reader.join();
    const bool unauthenticated = JudgeCall(stream_->Finish()).reason == "NOT_AUTHENTICATED";
    if (token_ == nullptr) {
      while (DeleteReceivedBy(absl::InfiniteFuture())) continue;
      return;
    }
    // The server releases the remaining jobs.
    log_.Record([&](Observations& seen) {
      seen.token_streams[number_] = {token_->name, unauthenticated};
    });
  }

 private:
  struct Held {
    v1::Lease lease;
    absl::Time since;
    bool has_key = false;
  };

  void Subscribe(v1::Holdfast::StubInterface* node) {
    v1::WorkRequest request;
    v1::Subscribe& subscribe = *request.mutable_subscribe();
    for (const std::string& queue : options_.queues) subscribe.add_queues(queue);
    subscribe.set_max_held_jobs(kCarefulJobsMax);
    *subscribe.mutable_lease() = ToProto(options_.lease);
    if (token_ != nullptr) {
      context_.AddMetadata("authorization", "Bearer " + token_->secret);
      subscribe.set_on_disconnect(v1::ON_DISCONNECT_RELEASE);
    }
    stream_ = node->Work(&context_);
    stream_->Write(request);  // If this fails, so does the first read.
  }

  void HalfClose() {
    if (!is_half_closed_.exchange(true)) stream_->WritesDone();
  }

  void ReadToEnd() ABSL_LOCKS_EXCLUDED(mutex_) {
    v1::WorkResponse response;
    while (stream_->Read(&response)) {
      if (response.has_drain()) HalfClose();
      for (const v1::Job& job : response.jobs()) {
        log_.Record([&](Observations& seen) { RecordReceivedJob(number_, job, &seen); });
        const absl::MutexLock lock(&mutex_);
        held_.push_back({job.lease(), absl::Now(), !job.dedup_key().empty()});
      }
    }
    ended_.Set();
  }

  std::vector<Held> TakeReceivedBy(absl::Time time) ABSL_LOCKS_EXCLUDED(mutex_) {
    const absl::MutexLock lock(&mutex_);
    std::vector<Held> taken;
    while (!held_.empty() && held_.front().since <= time && taken.size() < kCarefulJobsMax) {
      taken.push_back(std::move(held_.front()));
      held_.pop_front();
    }
    return taken;
  }

  // Deletes one batch. False: there was none.
  bool DeleteReceivedBy(absl::Time time) {
    v1::DeleteRequest request;
    for (const Held& job : TakeReceivedBy(time)) {
      *request.add_leases() = job.lease;
      if (!job.has_key) continue;
      log_.Record([&](Observations& seen) {
        seen.delete_sent_micros.try_emplace(job.lease.job_id(), NowMicros());
      });
    }
    if (request.leases().empty()) return false;
    DeleteLeases(&client_, request);
    return true;
  }

  const CarefulWorkerOptions& options_;
  PatientClient& client_;
  ObservationLog& log_;
  const uint64_t number_;
  const std::shared_ptr<const WorkerTokens::Token> token_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientReaderWriterInterface<v1::WorkRequest, v1::WorkResponse>> stream_;
  std::atomic<bool> is_half_closed_ = false;
  StopSignal ended_;
  absl::Mutex mutex_;
  std::deque<Held> held_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

void DeleteLeases(PatientClient* client, v1::DeleteRequest request) {
  constexpr int kDeleteTriesMax = 100;
  for (int tries = 0; tries < kDeleteTriesMax && !request.leases().empty(); ++tries) {
    if (tries > 0) StopSignal().WaitFor(kDeleteEvery);
    const auto answer = client->Call(&v1::Holdfast::Stub::Delete, request);
    if (!answer.ok()) return;
    // A call for several shards can fail for some of them.
    v1::DeleteRequest rest;
    for (int i = 0; i < answer->results_size(); ++i) {
      if (!answer->results(i).has_error()) continue;
      const std::string reason = JudgeItem(answer->results(i).error()).reason;
      if (reason == "JOB_NOT_FOUND" || reason == "LEASE_INVALID") continue;
      *rest.add_leases() = request.leases(i);
    }
    request = std::move(rest);
  }
}

void RunCarefulWorker(const CarefulWorkerOptions& options, PatientClient* client,
                      const StopSignal& stop, ObservationLog* log) {
  bool has_failed = false;
  while (!stop.WaitFor(absl::Milliseconds(100))) {
    // On a busy machine, many short attempts would keep each other from ever succeeding.
    const absl::Duration patience = has_failed ? absl::Seconds(3) : absl::Milliseconds(400);
    const auto connection = Connection::Open(options.address, patience);
    has_failed = !connection.ok();
    if (connection.ok()) CarefulStream(options, client, log).Run((*connection)->stub(), stop);
  }
}

}  // namespace holdfast::testing

#include "tests/cluster/chaos/feature_load.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "client/duration.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/careful_worker.h"
#include "tests/cluster/chaos/feature_checkers.h"
#include "tests/cluster/chaos/give_backs.h"
#include "tests/cluster/chaos/leftovers.h"
#include "tests/cluster/chaos/ordered_producer.h"
#include "tests/cluster/chaos/transactions.h"

namespace holdfast::testing {
namespace {

constexpr char kRatedQueue[] = "rated";
constexpr char kUniqueQueue[] = "unique";
constexpr char kSchedulesPath[] = "/holdfast.schedule.v1.Schedules/";
constexpr CheckedRate kRatedQueueRate = {.jobs_per_second = 5, .burst = 2};
constexpr uint64_t kFeatureQueueJobsMax = 3000;
constexpr uint64_t kUniqueKeys = 3;
constexpr absl::Duration kLeaseBeyondRun = absl::Hours(24);

// Several queues of a kind fall on different shards.
std::vector<std::string> QueuesNamed(const char* kind) {
  return {absl::StrCat(kind, "-0"), absl::StrCat(kind, "-1"), absl::StrCat(kind, "-2")};
}

std::map<std::string, uint64_t> CountCheckedCases(const Observations& seen) {
  const auto revoked =
      std::count_if(seen.token_streams.begin(), seen.token_streams.end(),
                    [](const auto& stream) { return stream.second.ended_unauthenticated; });
  return {{"jobs enqueued on streams", seen.streamed.size()},
          {"jobs received on streams", seen.received.size()},
          {"streams ended by a revocation", static_cast<uint64_t>(revoked)},
          {"ticks", seen.ticks.size()},
          {"hand-outs kept under a rate", seen.kept.size()},
          {"jobs with a unique key", seen.delete_sent_micros.size()},
          {"rounds of transactions", seen.transactions.size()},
          {"keys given back", seen.given_back.size()}};
}

}  // namespace

FeatureLoad::FeatureLoad(Options options)
    : options_(std::move(options)), client_(options_.addresses, &stop_), tokens_(&stop_, &log_) {}

absl::Status FeatureLoad::Start() {
  RETURN_IF_ERROR(tokens_.Start(options_.addresses));
  RETURN_IF_ERROR(CreateQueues());
  RETURN_IF_ERROR(CreateSchedules());
  StartStreams();
  StartRounds(absl::Milliseconds(100),
              [this, number = uint64_t{0}]() mutable { return EnqueueForTokenWorkers(++number); });
  StartRounds(absl::Milliseconds(40),
              [this, number = uint64_t{0}]() mutable { return EnqueueUnique(++number); });
  StartRounds(absl::Milliseconds(100),
              [this] { return RunRateRound(kRatedQueue, &client_, &log_); });
  StartRounds(absl::Milliseconds(500), [this] { return RunWaitingKeyRound(&client_, &log_); });
  StartRounds(absl::Milliseconds(50), [this] { return RunTransactionRound(&client_, &log_); });
  return absl::OkStatus();
}

absl::Status FeatureLoad::CreateQueues() {
  if (options_.one_attempt) {
    v1::UpdateQueueDefaultsRequest defaults;
    defaults.mutable_retry_policy()->set_max_attempts(1);
    defaults.mutable_retry_policy()->mutable_backoff_min()->set_seconds(0);
    RETURN_IF_ERROR(client_.Call(&v1::Holdfast::Stub::UpdateQueueDefaults, defaults).status());
  }
  std::vector<std::string> names = {kRatedQueue, kUniqueQueue};
  for (const char* kind : {"ordered", "tenant", "ticks"}) {
    for (const std::string& name : QueuesNamed(kind)) names.push_back(name);
  }
  for (const std::string& name : names) {
    v1::UpdateQueueRequest request;
    v1::Queue& queue = *request.mutable_queue();
    queue.set_name(name);
    queue.set_max_jobs(kFeatureQueueJobsMax);
    // Burying frees a unique key, so the other runs retry without a limit.
    queue.mutable_retry_policy()->set_max_attempts(options_.one_attempt ? 1 : 0);
    queue.mutable_retry_policy()->mutable_backoff_min()->set_seconds(0);
    if (name == kRatedQueue) {
      queue.mutable_max_rate()->set_jobs(kRatedQueueRate.jobs_per_second);
      queue.mutable_max_rate()->set_burst(kRatedQueueRate.burst);
    }
    request.mutable_update_mask()->add_paths("*");
    RETURN_IF_ERROR(client_.Call(&v1::Holdfast::Stub::UpdateQueue, request).status());
  }
  return absl::OkStatus();
}

absl::Status FeatureLoad::CreateSchedules() {
  const std::vector<std::string> queues = QueuesNamed("ticks");
  for (const std::string& queue : queues) {
    schedule::v1::PutScheduleRequest request;
    request.set_queue(queue);
    request.set_name(queue);
    request.set_missed(schedule::v1::MISSED_TICKS_ALL);
    if (queue == queues.front() && !options_.clocks_step) {
      request.mutable_timing()->set_cron("* * * * * *");
    } else {
      *request.mutable_timing()->mutable_every() = ToProto(absl::Seconds(1));
    }
    const std::string path = absl::StrCat(kSchedulesPath, "PutSchedule");
    RETURN_IF_ERROR(client_.CallPath<schedule::v1::PutScheduleResponse>(path, request).status());
  }
  return absl::OkStatus();
}

// Replicas can be compared only when their logs stop growing.
absl::Status FeatureLoad::DeleteSchedules() {
  for (const std::string& queue : QueuesNamed("ticks")) {
    schedule::v1::DeleteScheduleRequest request;
    request.set_queue(queue);
    request.set_name(queue);
    const std::string path = absl::StrCat(kSchedulesPath, "DeleteSchedule");
    absl::Status status =
        client_.CallPath<schedule::v1::DeleteScheduleResponse>(path, request).status();
    if (!status.ok() && !absl::IsNotFound(status)) return status;
  }
  return absl::OkStatus();
}

void FeatureLoad::StartStreams() {
  const auto start_worker = [this](const CarefulWorkerOptions& worker) {
    threads_.emplace_back([this, worker] { RunCarefulWorker(worker, &client_, stop_, &log_); });
  };
  // With one attempt, a slow machine must not let a lease expire. Otherwise, a hand-out that a
  // crash has lost must come back soon.
  const absl::Duration lease = options_.one_attempt ? kLeaseBeyondRun : absl::Seconds(5);
  // With one attempt, these streams are the main load.
  const absl::Duration pause = absl::Milliseconds(options_.one_attempt ? 5 : 25);
  const std::vector<std::string> ordered = QueuesNamed("ordered");
  std::vector<std::string> mixed = QueuesNamed("ticks");
  mixed.emplace_back(kUniqueQueue);
  for (size_t node = 0; node < options_.addresses.size(); ++node) {
    const std::string& address = options_.addresses[node];
    const OrderedProducerOptions producer = {address, ordered[node % ordered.size()], pause};
    threads_.emplace_back([this, producer] { RunOrderedProducer(producer, stop_, &log_); });
    for (const std::string& queue : ordered) start_worker({address, {queue}, lease});
    start_worker({address, mixed, lease});
    start_worker({address, QueuesNamed("tenant"), kLeaseBeyondRun, &tokens_});
  }
}

void FeatureLoad::StartRounds(absl::Duration pause, std::function<absl::Status()> round) {
  threads_.emplace_back([this, pause, round = std::move(round)] {
    // Faults make rounds fail. The counts of checked cases show that others succeeded.
    while (!stop_.WaitFor(pause)) round().IgnoreError();
  });
}

absl::Status FeatureLoad::EnqueueForTokenWorkers(uint64_t number) {
  const std::vector<std::string> queues = QueuesNamed("tenant");
  v1::EnqueueRequest request;
  request.set_queue(queues[number % queues.size()]);
  request.add_jobs()->set_body(absl::StrCat(NowMicros()));
  return client_.Call(&v1::Holdfast::Stub::Enqueue, request).status();
}

absl::Status FeatureLoad::EnqueueUnique(uint64_t number) {
  const std::string key = absl::StrCat("key-", number % kUniqueKeys);
  v1::EnqueueRequest request;
  request.set_queue(kUniqueQueue);
  v1::JobSpec* const job = request.add_jobs();
  job->set_dedup_key(key);
  job->set_dedup_scope(v1::DEDUP_SCOPE_DONE);
  // The job lives long enough for some repeats.
  *job->mutable_delay() = ToProto(absl::Milliseconds(300));
  ASSIGN_OR_RETURN(const auto answer, client_.Call(&v1::Holdfast::Stub::Enqueue, request));
  if (answer.results(0).has_error()) return absl::OkStatus();
  log_.Record([&](Observations& seen) {
    seen.key_sightings.push_back({key, answer.results(0).job_id(), NowMicros()});
  });
  return absl::OkStatus();
}

void FeatureLoad::StopClients() {
  stop_.Set();
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
}

absl::StatusOr<FeatureLoad::Result> FeatureLoad::Finish() {
  StopClients();
  RETURN_IF_ERROR(DeleteSchedules());
  if (options_.one_attempt) RETURN_IF_ERROR(RecordLeftovers(&client_, &log_));
  const Observations seen = log_.Copy();
  Result result = {CountCheckedCases(seen), CheckFeatures(seen, kRatedQueueRate)};
  if (options_.one_attempt) {
    const std::vector<Violation> paid = CheckNoJobPays(seen);
    result.violations.insert(result.violations.begin(), paid.begin(), paid.end());
  }
  return result;
}

}  // namespace holdfast::testing

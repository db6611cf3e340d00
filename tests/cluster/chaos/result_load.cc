#include "tests/cluster/chaos/result_load.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "base/testing/wait.h"
#include "client/duration.h"
#include "client/status.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"

namespace holdfast::testing {
namespace {

constexpr std::array kAwaitedQueues = {"awaited-0", "awaited-1", "awaited-2"};
constexpr int kResultCallers = 6;
constexpr int kResultWorkers = 4;
constexpr absl::Duration kAwaitedLease = absl::Seconds(1);
constexpr absl::Duration kAwaitedKeep = absl::Hours(30 * 24);

absl::Duration SomeMillis(uint64_t least, uint64_t most, Prng* random) {
  return absl::Milliseconds(static_cast<int64_t>(random->Between(least, most)));
}

// Without its times, which each node reports by its own clock.
std::string TextOfJobEnd(const v1::JobEnd& end) {
  return absl::StrCat(v1::JobOutcome_Name(end.outcome()), " by ", end.worker(), " with ",
                      v1::ResultFormat_Name(end.result().format()), " ", end.result().value());
}

std::string TextOfJobProgress(const v1::JobProgress& progress) {
  return absl::StrCat(progress.fraction(), " ", progress.text());
}

// Sets the fields of `attempt` that tell of the delete.
void DeleteWithResult(const v1::Job& job, PatientClient* client, AwaitedAttempt* attempt) {
  v1::JobEnd end;
  end.set_outcome(v1::JOB_OUTCOME_DONE);
  end.set_worker(absl::StrCat("holder-of-", attempt->token));
  end.mutable_result()->set_format(v1::RESULT_FORMAT_TEXT);
  end.mutable_result()->set_value(absl::StrCat(job.id(), "/", attempt->token));
  attempt->end = TextOfJobEnd(end);
  v1::DeleteRequest request;
  *request.add_leases() = job.lease();
  *request.add_results() = end.result();
  request.set_worker(end.worker());
  request.set_request_id(MakeRequestId());
  const auto answer = client->Call(&v1::Holdfast::Stub::Delete, request);
  attempt->deleted = AwaitedAttempt::Delete::kUnknown;
  if (!answer.ok()) return;
  if (!answer->results(0).has_error()) {
    attempt->deleted = AwaitedAttempt::Delete::kAccepted;
    attempt->accepted_micros = NowMicros();
  } else if (DetailsOf(FromRpcStatus(answer->results(0).error())).reason == "LEASE_INVALID") {
    // Only this reason shows that the job still exists, so that no earlier try has deleted it.
    attempt->deleted = AwaitedAttempt::Delete::kRefused;
  }
}

}  // namespace

ResultLoad::ResultLoad(std::vector<std::string> addresses, uint64_t seed)
    : addresses_(std::move(addresses)), random_(seed), client_(addresses_, &give_up_) {}

absl::Status ResultLoad::Start() {
  for (size_t i = 0; i < kAwaitedQueues.size(); ++i) {
    v1::UpdateQueueRequest request;
    v1::Queue& queue = *request.mutable_queue();
    queue.set_name(kAwaitedQueues.at(i));
    // The jobs ask for longer, and in the other queues only they ask.
    if (i == 0) *queue.mutable_keep_finished() = ToProto(absl::Seconds(1));
    *queue.mutable_retry_policy()->mutable_backoff_min() = ToProto(absl::Milliseconds(50));
    queue.mutable_retry_policy()->set_multiplier_percent(100);
    request.mutable_update_mask()->add_paths("*");
    RETURN_IF_ERROR(client_.Call(&v1::Holdfast::Stub::UpdateQueue, request).status());
  }
  for (int i = 0; i < kResultCallers; ++i) {
    callers_.push_back(std::async(std::launch::async, &ResultLoad::Call, this, random_.Next()));
  }
  for (int i = 0; i < kResultWorkers; ++i) {
    workers_.emplace_back(&ResultLoad::Work, this, random_.Next());
  }
  return absl::OkStatus();
}

void ResultLoad::Saw(uint64_t id, JobSighting sighting, const char* kind) {
  const absl::MutexLock lock(&mutex_);
  history_[id].sightings.push_back(std::move(sighting));
  if (kind != nullptr) ++checked_[kind];
}

// --- Callers.

void ResultLoad::Call(uint64_t seed) {
  Prng random(seed);
  std::vector<std::string> addresses = addresses_;
  random.Shuffle(&addresses);
  PatientClient client(addresses, &stop_callers_);
  std::vector<std::unique_ptr<holdfast::Client>> nodes;
  nodes.reserve(addresses.size());
  for (const std::string& address : addresses) {
    nodes.push_back(std::make_unique<holdfast::Client>(holdfast::Client::Options{address}));
  }
  while (!stop_callers_.WaitFor(SomeMillis(1, 100, &random))) {
    v1::EnqueueRequest request;
    request.set_queue(kAwaitedQueues.at(random.Below(kAwaitedQueues.size())));
    request.set_request_id(MakeRequestId());
    v1::JobSpec* const job = request.add_jobs();
    *job->mutable_keep_finished() = ToProto(kAwaitedKeep);
    // These waits last through whole faults.
    if (random.Chance(1, 20)) *job->mutable_delay() = ToProto(SomeMillis(1, 5000, &random));
    const auto answer = client.Call(&v1::Holdfast::Stub::Enqueue, request);
    if (!answer.ok() || answer->results(0).has_error()) continue;
    const uint64_t id = answer->results(0).job_id();
    Await(id, nodes, &random);
    // A second reader, which comes after the end.
    if (random.Chance(1, 2)) Await(id, nodes, &random);
  }
}

void ResultLoad::Await(uint64_t id, const std::vector<std::unique_ptr<holdfast::Client>>& nodes,
                       Prng* random) {
  using Kind = JobSighting::Kind;
  v1::WaitForJobRequest request;
  request.set_job_id(id);
  *request.mutable_wait() = ToProto(absl::Hours(1));
  request.set_until_progress(random->Chance(1, 2));
  std::string last_try;
  do {
    const int64_t asked = NowMicros();
    holdfast::Client* const node = nodes[random->Below(nodes.size())].get();
    const absl::StatusOr<v1::Job> job = WaitOnce(request, node);
    if (absl::IsNotFound(job.status())) return Saw(id, {Kind::kGone, "", asked}, nullptr);
    last_try = absl::StrCat(node->options().endpoint, ": ", job.status().ToString());
    if (!job.ok()) {
      give_up_.WaitFor(absl::Milliseconds(100));
    } else if (job->state() == v1::JOB_STATE_FINISHED) {
      return Saw(id, {Kind::kFinished, TextOfJobEnd(job->end()), asked}, kResultsChecked);
    } else if (request.until_progress() && job->has_progress() &&
               job->progress().version() != request.known_progress()) {
      request.set_known_progress(job->progress().version());
      Saw(id, {Kind::kProgress, TextOfJobProgress(job->progress()), asked}, "progress checked");
    } else {
      return Saw(id, {Kind::kUnchanged, "", asked}, nullptr);
    }
  } while (!give_up_.IsSet());
  Saw(id, {Kind::kNoAnswer, last_try}, nullptr);
}

absl::StatusOr<v1::Job> ResultLoad::WaitOnce(const v1::WaitForJobRequest& request,
                                             holdfast::Client* node) {
  grpc::ClientContext context;
  v1::WaitForJobResponse response;
  auto call = std::async(std::launch::async,
                         [&] { return node->stub()->WaitForJob(&context, request, &response); });
  while (call.wait_for(std::chrono::milliseconds(200)) != std::future_status::ready) {
    if (give_up_.IsSet()) context.TryCancel();
  }
  RETURN_IF_ERROR(FromGrpc(call.get()));
  return response.job();
}

// --- Workers.

void ResultLoad::Work(uint64_t seed) {
  Prng random(seed);
  std::vector<std::string> addresses = addresses_;
  random.Shuffle(&addresses);
  PatientClient client(addresses, &give_up_);
  v1::ReserveRequest request;
  *request.mutable_wait() = ToProto(absl::Milliseconds(500));
  *request.mutable_lease() = ToProto(kAwaitedLease);
  for (const char* queue : kAwaitedQueues) request.add_queues(queue);
  while (!give_up_.WaitFor(absl::Milliseconds(10))) {
    const auto answer = client.Call(&v1::Holdfast::Stub::Reserve, request);
    if (!answer.ok() || answer->jobs().empty()) continue;
    AwaitedAttempt attempt = Attempt(answer->jobs(0), &client, &random);
    const absl::MutexLock lock(&mutex_);
    if (attempt.deleted == AwaitedAttempt::Delete::kRefused) ++checked_["late results refused"];
    history_[answer->jobs(0).id()].attempts.push_back(std::move(attempt));
  }
}

AwaitedAttempt ResultLoad::Attempt(const v1::Job& job, PatientClient* client, Prng* random) {
  AwaitedAttempt attempt = {.token = job.lease().token()};
  for (uint64_t step = random->Below(4); step < 3; ++step) {
    v1::TouchRequest touch;
    *touch.add_leases() = job.lease();
    touch.mutable_progress()->set_fraction(0.25 * static_cast<double>(step + 1));
    touch.mutable_progress()->set_text(absl::StrCat(job.id(), "/", attempt.token, "/", step));
    attempt.progress.insert(TextOfJobProgress(touch.progress()));
    // If the lease has ended, the delete finds that out.
    client->Call(&v1::Holdfast::Stub::Touch, touch).IgnoreError();
    give_up_.WaitFor(SomeMillis(1, 80, random));
  }
  if (random->Chance(1, 10)) {
    v1::ReleaseRequest release;
    *release.add_leases() = job.lease();
    release.set_mode(v1::RELEASE_MODE_FAIL);
    // If the release is lost, the lease expires.
    client->Call(&v1::Holdfast::Stub::Release, release).IgnoreError();
    return attempt;
  }
  // The result comes just before the lease expires, during the next attempt, or after it.
  if (random->Chance(1, 20)) give_up_.WaitFor(SomeMillis(900, 1400, random));
  DeleteWithResult(job, client, &attempt);
  return attempt;
}

// --- The end.

absl::Status ResultLoad::ReadAllRecords() {
  std::set<uint64_t> missing;
  {
    const absl::MutexLock lock(&mutex_);
    for (const auto& [id, job] : history_) {
      if (!job.sightings.empty() && job.sightings.back().kind == JobSighting::Kind::kFinished) {
        missing.insert(id);
      }
    }
  }
  for (const char* queue : kAwaitedQueues) {
    v1::ListJobsRequest request;
    request.set_queue(queue);
    request.set_state(v1::JOB_STATE_FINISHED);
    request.set_view(v1::JOB_VIEW_FULL);
    request.set_page_size(500);
    do {
      ASSIGN_OR_RETURN(const auto page, client_.Call(&v1::Holdfast::Stub::ListJobs, request));
      for (const v1::Job& job : page.jobs()) {
        missing.erase(job.id());
        Saw(job.id(), {JobSighting::Kind::kFinished, TextOfJobEnd(job.end())},
            "records listed at the end");
      }
      request.set_page_token(page.next_page_token());
    } while (!request.page_token().empty());
  }
  for (const uint64_t id : missing) Saw(id, {JobSighting::Kind::kGone}, nullptr);
  return absl::OkStatus();
}

void ResultLoad::StopThreads() {
  stop_callers_.Set();
  give_up_.Set();
  for (std::future<void>& caller : std::exchange(callers_, {})) caller.get();
  for (std::thread& worker : std::exchange(workers_, {})) worker.join();
}

ResultLoad::Result ResultLoad::Finish() {
  stop_callers_.Set();
  const auto has_ended = [](const std::future<void>& caller) {
    return caller.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  };
  // A caller that still waits afterwards records that itself.
  std::ignore = WaitUntil([&] { return std::ranges::all_of(callers_, has_ended); });
  StopThreads();
  const absl::Status listed = ReadAllRecords();
  const absl::MutexLock lock(&mutex_);
  checked_.try_emplace(kResultsChecked, 0);
  Result result = {checked_, CheckResults(history_)};
  if (!listed.ok()) result.violations.push_back({kRecordStaysRule, listed.ToString()});
  return result;
}

}  // namespace holdfast::testing

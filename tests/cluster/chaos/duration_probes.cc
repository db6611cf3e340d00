#include "tests/cluster/chaos/duration_probes.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "client/client.h"

namespace holdfast::testing {
namespace {

using Stub = v1::Holdfast::Stub;

constexpr absl::Duration kLength = absl::Seconds(15);
constexpr absl::Duration kAskEvery = absl::Milliseconds(40);
// A question that takes longer counts as time without a leader.
constexpr absl::Duration kAnswerWithin = absl::Milliseconds(100);

// A duration began at some moment between the two.
struct Beginning {
  MonotonicTime sent;
  MonotonicTime answered;
};

// One job in a new queue: its delay, then its lease.
class Probe {
 public:
  Probe(holdfast::Client* client, const StopSignal* stop, DurationErrors* errors)
      : client_(*client), stop_(*stop), errors_(*errors) {}

  void Run() {
    std::optional<Beginning> beginning = Enqueue();
    for (uint32_t attempt = 1; attempt <= 2 && beginning.has_value(); ++attempt) {
      beginning = Measure(*beginning, attempt);
    }
  }

 private:
  std::optional<Beginning> Enqueue() {
    if (!TurnBackoffOff()) return std::nullopt;
    v1::EnqueueRequest request;
    request.set_queue(queue_);
    v1::JobSpec* const job = request.add_jobs();
    *job->mutable_delay() = ToProto(kLength);
    *job->mutable_lease() = ToProto(kLength);
    const MonotonicTime sent = MonotonicTime::Now();
    if (!client_.Call(&Stub::Enqueue, request).ok()) return std::nullopt;
    return Beginning{sent, MonotonicTime::Now()};
  }

  bool TurnBackoffOff() {
    v1::UpdateQueueRequest request;
    request.mutable_queue()->set_name(queue_);
    request.mutable_queue()->mutable_retry_policy()->set_max_attempts(3);
    request.mutable_queue()->mutable_retry_policy()->mutable_backoff_min()->set_seconds(0);
    request.mutable_update_mask()->add_paths("retry_policy");
    return client_.Call(&Stub::UpdateQueue, request).ok();
  }

  // An empty reserve skips the log. The logged command before it proves that the shard commits, and
  // has therefore applied whatever was due.
  absl::StatusOr<v1::ReserveResponse> Ask() {
    if (!TurnBackoffOff()) return absl::UnavailableError("the shard does not commit");
    v1::ReserveRequest request;
    request.add_queues(queue_);
    return client_.Call(&Stub::Reserve, request);
  }

  // Returns the beginning of the job's new lease, or nothing if the job was not followed.
  std::optional<Beginning> Measure(const Beginning& beginning, uint32_t attempt) {
    absl::Duration unanswered;
    absl::Duration at_least;
    while (!stop_.WaitFor(kAskEvery)) {
      const MonotonicTime sent = MonotonicTime::Now();
      const absl::StatusOr<v1::ReserveResponse> answer = Ask();
      const MonotonicTime answered = MonotonicTime::Now();
      if (!answer.ok()) return std::nullopt;
      if (answered - sent > kAnswerWithin) unanswered += answered - sent;
      if (answer->jobs().empty()) {
        at_least = sent - beginning.answered - unanswered;
        if (at_least < 3 * kLength) continue;
      } else if (answer->jobs(0).attempts() != attempt) {
        return std::nullopt;  // A lost answer had taken it.
      }
      const absl::Duration at_most = answered - beginning.sent;
      errors_.Add({.measured = 1,
                   .short_percent = 100 * absl::FDivDuration(kLength - at_most, kLength),
                   .long_percent = 100 * absl::FDivDuration(at_least - kLength, kLength)});
      if (answer->jobs().empty()) break;
      return Beginning{sent, answered};
    }
    return std::nullopt;
  }

  holdfast::Client& client_;
  const StopSignal& stop_;
  DurationErrors& errors_;
  const std::string queue_ = absl::StrCat("probe-", MakeRequestId());
};

}  // namespace

DurationProbes::DurationProbes(const std::vector<std::string>& addresses) {
  holdfast::Client::Options options;
  options.endpoint = absl::StrJoin(addresses, ",");
  for (DurationErrors& errors : errors_) {
    threads_.emplace_back([this, options, &errors] {
      holdfast::Client client(options);
      while (!stop_.WaitFor(kAskEvery)) Probe(&client, &stop_, &errors).Run();
    });
  }
}

DurationErrors DurationProbes::Stop() {
  stop_.Set();
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
  DurationErrors all;
  for (const DurationErrors& errors : errors_) all.Add(errors);
  return all;
}

}  // namespace holdfast::testing

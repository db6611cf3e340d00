#include "server/services/metrics/metered_engine.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/monotonic_time.h"
#include "queue/model/command_traits.h"

namespace holdfast {
namespace {

constexpr size_t kQueuesPerStripeMax = 4096;

const char* MeteredMethod(const CommandBody& body) {
  const auto* const release = std::get_if<ReleaseCommand>(&body);
  return release != nullptr && release->mode != ReleaseMode::kReturn ? "fail"
                                                                     : TraitsOf(body).metric;
}

// A batch counts as its first error.
const Answer& MeteredAnswer(const ExecuteResult& result) {
  if (!result.status.ok()) return AnswerFor(TroubleOf(result.status));
  for (const ItemOutcome& item : result.outcome.items) {
    if (item.code != OutcomeCode::kOk) return AnswerFor(item.code);
  }
  return AnswerFor(result.outcome.code);
}

void CountGrants(const ExecuteResult& result, HandOutsByQueue* queues) {
  const std::vector<Grant>& grants = result.outcome.grants;
  HandOuts* counts = nullptr;
  for (size_t i = 0; i < grants.size(); ++i) {
    const Grant& grant = grants[i];
    if (counts == nullptr || grant.queue != grants[i - 1].queue) {
      const bool fits = queues->size() < kQueuesPerStripeMax || queues->contains(grant.queue);
      counts = fits ? &(*queues)[grant.queue] : &(*queues)[kOtherQueues];
    }
    ++counts->jobs;
    if (grant.job.attempts > 1) ++counts->retries;
    if (const std::optional<LogTime> since = ReadySince(grant.job)) {
      counts->waits.Add(kWaitBounds, (result.TimeOf(i) - *since).micros());
    }
  }
}

bool IsRefusal(const Answer& answer) {
  return answer.status == absl::StatusCode::kResourceExhausted ||
         answer.status == absl::StatusCode::kUnavailable;
}

}  // namespace

MeteredEngine::Stripe& MeteredEngine::OwnStripe() {
  static std::atomic<size_t> threads{0};
  thread_local const size_t thread = threads.fetch_add(1, std::memory_order_relaxed);
  return stripes_[thread % stripes_.size()];
}

ExecuteDone MeteredEngine::Counted(const char* method, std::optional<MonotonicTime> began,
                                   ExecuteDone done) {
  return [this, method, began, done = std::move(done)](ExecuteResult&& result) mutable {
    {
      Stripe& stripe = OwnStripe();
      absl::MutexLock lock(&stripe.mutex);
      ++stripe.requests[{method, &MeteredAnswer(result)}];
      if (began.has_value() && result.status.ok()) {
        stripe.commits.Add(kLatencyBounds,
                           absl::ToInt64Microseconds(MonotonicTime::Now() - *began));
      }
      if (!result.outcome.replayed) CountGrants(result, &stripe.hand_outs);
    }
    std::move(done)(std::move(result));
  };
}

void MeteredEngine::Enqueue(std::string_view queue, EnqueueEncoder command, ExecuteDone done,
                            ClientKey client) {
  if (enabled())
    done = Counted(kTraitsOf<EnqueueCommand>.metric, MonotonicTime::Now(), std::move(done));
  engine_->Enqueue(queue, std::move(command), std::move(done), client);
}

void MeteredEngine::Execute(const Command& command, ExecuteDone done, ClientKey client) {
  if (enabled()) done = Counted(MeteredMethod(command.body), MonotonicTime::Now(), std::move(done));
  engine_->Execute(command, std::move(done), client);
}

ReserveId MeteredEngine::Reserve(ReserveRequest request, ExecuteDone done) {
  if (enabled()) done = Counted(kTraitsOf<ReserveCommand>.metric, std::nullopt, std::move(done));
  return engine_->Reserve(std::move(request), std::move(done));
}

QueryDone MeteredEngine::CountedQuery(const char* method, QueryDone done) {
  return [this, method, done = std::move(done)](QueryResult result) mutable {
    const Answer& answer =
        result.status.ok() ? AnswerFor(result.code) : AnswerFor(TroubleOf(result.status));
    {
      Stripe& stripe = OwnStripe();
      absl::MutexLock lock(&stripe.mutex);
      ++stripe.requests[{method, &answer}];
    }
    std::move(done)(std::move(result));
  };
}

void MeteredEngine::Ask(Query query, QueryDone done) {
  if (enabled()) done = CountedQuery("query", std::move(done));
  engine_->Ask(std::move(query), std::move(done));
}

WaitId MeteredEngine::WaitForJob(JobWait wait, QueryDone done) {
  if (enabled()) done = CountedQuery("wait", std::move(done));
  return engine_->WaitForJob(std::move(wait), std::move(done));
}

HandOutsByQueue MeteredEngine::TakeHandOuts() {
  HandOutsByQueue all;
  for (Stripe& stripe : stripes_) {
    HandOutsByQueue taken;
    {
      absl::MutexLock lock(&stripe.mutex);
      taken.swap(stripe.hand_outs);
    }
    for (const auto& [queue, counts] : taken) all[queue] += counts;
  }
  return all;
}

void MeteredEngine::WriteMetrics(MetricsText* text) {
  std::map<std::string, uint64_t> requests;
  std::map<std::string_view, uint64_t> refusals;
  DurationHistogram commits;
  // Prometheus sees no increase in a series that first appears with a value above 0.
  for (const auto answers : {OutcomeAnswers(), TroubleAnswers()}) {
    for (const Answer& answer : answers) {
      if (IsRefusal(answer)) refusals[answer.reason] = 0;
    }
  }
  for (Stripe& stripe : stripes_) {
    absl::MutexLock lock(&stripe.mutex);
    commits += stripe.commits;
    for (const auto& [key, count] : stripe.requests) {
      const Answer& answer = *key.second;
      requests[MetricLabel("method", static_cast<const char*>(key.first)) + "," +
               MetricLabel("result", answer.ok() ? "OK" : answer.reason)] += count;
      if (IsRefusal(answer)) refusals[answer.reason] += count;
    }
  }
  text->Counter("holdfast_requests_total", "Requests of this node's clients, over all protocols.");
  for (const auto& [labels, count] : requests) text->Value(count, labels);
  text->Counter("holdfast_requests_refused_total",
                "Requests refused at a limit or for lack of a leader.");
  for (const auto& [reason, count] : refusals) text->Value(count, MetricLabel("reason", reason));
  text->Histogram("holdfast_commit_duration_seconds",
                  "Time from accepting a command to its answer, without reserves.")
      .Buckets(kLatencyBounds, commits);
}

}  // namespace holdfast

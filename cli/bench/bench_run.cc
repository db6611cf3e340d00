#include "cli/bench/bench_run.h"

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "base/check.h"
#include "base/grpc_deadline.h"
#include "client/channel.h"
#include "client/endpoint_list.h"

namespace holdfast {
namespace {

// Twice the default lease, so that a job that another worker has abandoned comes back in time.
constexpr double kStallSeconds = 120;
// With thousands of streams, the benchmark itself may read the answer to a ping many seconds late.
constexpr absl::Duration kPingTimeout = absl::Seconds(30);

}  // namespace

BenchRun::BenchRun(const BenchOptions& options)
    : options_(options), body_(options.body_bytes, 'x') {}

std::string BenchRun::QueueName(uint64_t n) const {
  if (options_.queues == 1) return options_.queue;
  return options_.queue + "-" + std::to_string(n % options_.queues);
}

void BenchRun::Connect(uint32_t connections) {
  const auto endpoints = ParseEndpoints(options_.endpoint);
  CHECK(endpoints.ok());
  // A list of addresses has no name to check a certificate against.
  const bool by_name = UsesTls(options_.credentials) && options_.credentials.server_name.empty();
  const std::string target = by_name ? GrpcTarget(endpoints->front()) : GrpcTargetOfAll(*endpoints);
  for (uint32_t i = 0; i < connections; ++i) {
    channels_.push_back(OpenChannel(target, {.message_bytes_max = -1,
                                             .connection = ChannelOptions::Connection::kOwn,
                                             .credentials = options_.credentials,
                                             .ping_timeout = kPingTimeout}));
    stubs_.push_back(holdfast::v1::Holdfast::NewStub(channels_.back()));
  }
}

void BenchRun::Begin() {
  begin_ = BenchClock::now();
  absl::MutexLock lock(&mutex_);
  last_ = begin_;
}

void BenchRun::AtStart(const Ticket& ticket, grpc::Alarm* alarm, std::function<void()> task) {
  const auto ahead = ticket.start - BenchClock::now();
  if (ahead <= BenchClock::duration::zero()) return task();
  SourceStarted();
  alarm->Set(GrpcDeadline(absl::FromChrono(ahead)), [this, task = std::move(task)](bool) mutable {
    // The task may cause the alarm to be set again, which destroys this closure.
    BenchRun* const run = this;
    const std::function<void()> running = std::move(task);
    running();
    run->SourceEnded();
  });
}

holdfast::v1::Subscribe BenchRun::Subscription(uint32_t credits) const {
  holdfast::v1::Subscribe subscribe;
  for (uint32_t i = 0; i < std::min(options_.queues, 1000u); ++i) {
    subscribe.add_queues(QueueName(i));
  }
  subscribe.set_credits(credits);
  subscribe.set_on_disconnect(holdfast::v1::ON_DISCONNECT_RELEASE);
  return subscribe;
}

bool BenchRun::TimeIsUp() const {
  if (is_stopped_.load()) return true;
  return options_.seconds > 0 &&
         BenchClock::now() - begin_ >= std::chrono::duration<double>(options_.seconds);
}

std::optional<BenchRun::Ticket> BenchRun::Take(uint32_t jobs) {
  if (TimeIsUp()) return std::nullopt;
  Ticket ticket;
  const uint64_t before = taken_jobs_.fetch_add(jobs);
  ticket.jobs = jobs;
  if (options_.jobs > 0) {
    if (before >= options_.jobs) return std::nullopt;
    ticket.jobs = static_cast<uint32_t>(std::min<uint64_t>(jobs, options_.jobs - before));
  }
  ticket.number = taken_operations_.fetch_add(1);
  ticket.start = BenchClock::now();
  if (options_.rate > 0) {
    ticket.start =
        begin_ + std::chrono::duration_cast<BenchClock::duration>(std::chrono::duration<double>(
                     static_cast<double>(ticket.number) / options_.rate));
  }
  return ticket;
}

void BenchRun::Succeeded(uint64_t jobs, BenchClock::time_point start) {
  const BenchClock::time_point now = BenchClock::now();
  absl::MutexLock lock(&mutex_);
  report_.jobs += jobs;
  last_ = std::max(last_, now);
  report_.latency.Record(
      std::chrono::duration_cast<std::chrono::microseconds>(now - start).count());
}

void BenchRun::Failed(const std::string& why) {
  absl::MutexLock lock(&mutex_);
  if (report_.failures++ == 0) report_.first_failure = why;
}

void BenchRun::Failed(const grpc::Status& status) {
  Failed("gRPC status " + std::to_string(status.error_code()) + ": " + status.error_message());
}

void BenchRun::SourceStarted() {
  absl::MutexLock lock(&mutex_);
  ++sources_;
}

void BenchRun::SourceEnded() {
  absl::MutexLock lock(&mutex_);
  --sources_;
}

void BenchRun::Wait() {
  absl::MutexLock lock(&mutex_);
  const auto none = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return sources_ == 0; };
  mutex_.Await(absl::Condition(&none));
}

void BenchRun::WaitUntil(const std::function<bool()>& done) {
  const std::chrono::duration<double> patience(kStallSeconds +
                                               (options_.rate > 0 ? 1 / options_.rate : 0));
  {
    absl::MutexLock lock(&mutex_);
    const auto none = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return sources_ == 0; };
    do {
      if (done() || is_stopped_.load()) return;
      if (mutex_.AwaitWithTimeout(absl::Condition(&none), absl::Milliseconds(5))) return;
    } while (BenchClock::now() - last_ < patience);
  }
  Failed("no job has finished for 2 minutes; is the queue paused, or used by another worker?");
  Stop();
}

BenchRun::Report BenchRun::Finish() {
  absl::MutexLock lock(&mutex_);
  report_.seconds = std::chrono::duration<double>(last_ - begin_).count();
  return std::move(report_);
}

}  // namespace holdfast

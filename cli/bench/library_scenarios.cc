// The unary scenarios as a program makes them with the C++ library: one Client, and a thread for
// each caller.

#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "cli/bench/scenarios.h"
#include "client/client.h"

namespace holdfast {
namespace {

struct LibrarySteps {
  bool enqueues = false;
  bool consumes = false;
};

// Returns false if no job was ready.
absl::StatusOr<bool> DoLibraryJob(Client* client, const BenchRun& run, const std::string& queue,
                                  LibrarySteps steps) {
  if (steps.enqueues) {
    if (const auto id = client->Enqueue(queue, run.body()); !id.ok()) return id.status();
  }
  if (!steps.consumes) return true;
  auto job = client->Reserve(queue);
  if (!job.ok()) return job.status();
  if (!job->has_value()) return false;
  if (absl::Status status = (*job)->Delete(); !status.ok()) return status;
  return true;
}

void RunLibraryCaller(Client* client, BenchRun* run, LibrarySteps steps) {
  while (const std::optional<BenchRun::Ticket> ticket = run->Take(1)) {
    const absl::Duration ahead = absl::FromChrono(ticket->start - BenchClock::now());
    if (ahead > absl::ZeroDuration()) absl::Notification().WaitForNotificationWithTimeout(ahead);
    const auto done = DoLibraryJob(client, *run, run->QueueName(ticket->number), steps);
    if (!done.ok()) {
      run->Failed(grpc::Status(static_cast<grpc::StatusCode>(done.status().code()),
                               std::string(done.status().message())));
      // The library has retried for its whole timeout, and would do so for every further job.
      const bool is_lost = IsPassing(done.status()) && !absl::IsResourceExhausted(done.status());
      if (is_lost || absl::IsDeadlineExceeded(done.status())) return;
    } else if (*done) {
      run->Succeeded(1, ticket->start);
    } else if (!steps.enqueues) {
      return;
    }
  }
}

void RunLibraryCallers(BenchRun* run, LibrarySteps steps) {
  const BenchOptions& options = run->options();
  Client client({.endpoint = options.endpoint, .credentials = options.credentials});
  absl::Notification start;
  std::vector<std::jthread> callers;
  callers.reserve(options.in_flight);
  for (uint32_t i = 0; i < options.in_flight; ++i) {
    callers.emplace_back([&] {
      start.WaitForNotification();
      RunLibraryCaller(&client, run, steps);
    });
  }
  run->Begin();
  start.Notify();
}

}  // namespace

void RunLibraryEnqueue(BenchRun* run) { RunLibraryCallers(run, {.enqueues = true}); }
void RunLibraryConsume(BenchRun* run) { RunLibraryCallers(run, {.consumes = true}); }
void RunLibraryCycle(BenchRun* run) {
  RunLibraryCallers(run, {.enqueues = true, .consumes = true});
}

}  // namespace holdfast

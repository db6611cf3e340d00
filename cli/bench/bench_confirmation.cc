#include "cli/bench/bench_confirmation.h"

#include <cstdint>
#include <cstdio>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "cli/flags/terminal.h"
#include "client/client.h"

namespace holdfast {
namespace {

bool HasUnfinishedJobs(const v1::Queue& queue) {
  const v1::QueueCounts& counts = queue.counts();
  return counts.ready() + counts.delayed() + counts.reserved() + counts.buried() > 0;
}

// One of the run's queues that has jobs. Empty: there is none.
absl::StatusOr<std::string> FindBenchQueueWithJobs(const BenchOptions& options) {
  Client client({.endpoint = options.endpoint, .credentials = options.credentials});
  if (options.queues == 1) {
    const absl::StatusOr<v1::Queue> queue = client.GetQueue(options.queue);
    if (!queue.ok() && !absl::IsNotFound(queue.status())) return queue.status();
    return queue.ok() && HasUnfinishedJobs(*queue) ? options.queue : std::string();
  }
  v1::ListQueuesRequest request;
  request.set_prefix(options.queue + "-");
  do {
    ASSIGN_OR_RETURN(const v1::ListQueuesResponse page,
                     client.Call(&v1::Holdfast::Stub::ListQueues, request));
    for (const v1::Queue& queue : page.queues()) {
      uint64_t number = 0;
      if (absl::SimpleAtoi(queue.name().substr(request.prefix().size()), &number) &&
          number < options.queues && HasUnfinishedJobs(queue)) {
        return queue.name();
      }
    }
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return std::string();
}

bool DeclineBench(const std::string& why) {
  std::fprintf(stderr, "holdfast bench: nothing was changed%s\n", Printable(why).c_str());
  return false;
}

}  // namespace

bool ConfirmBenchDeletions(const BenchOptions& options) {
  if (options.queue == "bench" || options.queue.starts_with("bench-")) return true;
  if (WasTypedAtTerminal()) {
    return AskYesOrNo(absl::StrCat("delete the ready jobs of ", Printable(options.queue),
                                   ", including those that the benchmark did not add")) ||
           DeclineBench("");
  }
  const absl::StatusOr<std::string> used = FindBenchQueueWithJobs(options);
  if (!used.ok()) {
    return DeclineBench(absl::StrCat(". Could not check whether ", options.queue,
                                     " has jobs, which --yes skips: ", used.status().message()));
  }
  if (!used->empty()) {
    return DeclineBench(absl::StrCat(", because the benchmark would delete the jobs of ", *used,
                                     ". Choose another --queue, or add --yes"));
  }
  std::fprintf(stderr, "holdfast bench: warning: this deletes all ready jobs of %s\n",
               Printable(options.queue).c_str());
  return true;
}

}  // namespace holdfast

#include "client/handler_warnings.h"

#include <signal.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/warnings/warning_table.h"
#include "client/job_result.h"

namespace holdfast {
namespace {

thread_local const std::vector<std::string>* queues_of_handler = nullptr;
// Identifies the client. Another one may be connected to another cluster.
thread_local const ClientWarnings* warnings_of_handler = nullptr;

}  // namespace

void MarkHandlerThread(const std::vector<std::string>* queues, const ClientWarnings* warnings) {
  queues_of_handler = queues;
  warnings_of_handler = warnings;
}

void WarnOfWaitForOwnWorker(const std::string& queue, ClientWarnings* warnings) {
  if (warnings != warnings_of_handler) return;
  if (std::count(queues_of_handler->begin(), queues_of_handler->end(), queue) == 0) return;
  warnings->Log(kWarnWaitForOwnWorker, queue, "");
}

void WarnOfLostResult(const v1::Job& job, const Verdict& verdict, ClientWarnings* warnings) {
  if (!verdict.result.has_value() || verdict.result->format() != v1::RESULT_FORMAT_LOST) return;
  if (verdict.kind != Verdict::Kind::kDelete || !WantsResult(job)) return;
  warnings->Log(kWarnResultLost, job.queue(),
                absl::StrCat("In job ", job.id(), ", ", verdict.result->value(), "."));
}

void WarnOfUnhandledSigterm(ClientWarnings* warnings) {
  struct sigaction action = {};
  if (sigaction(SIGTERM, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) return;
  sigset_t blocked;
  if (pthread_sigmask(SIG_BLOCK, nullptr, &blocked) != 0) return;
  if (sigismember(&blocked, SIGTERM) == 1) return;
  warnings->Log(kWarnNoSignalHandler, "", "Worker::Run does not handle signals.");
}

}  // namespace holdfast

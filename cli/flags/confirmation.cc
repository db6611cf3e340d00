#include "cli/flags/confirmation.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "cli/flags/terminal.h"

namespace holdfast {
namespace {

// A queue that does not exist has none. nullopt: `context` has reported an error.
std::optional<v1::QueueCounts> FetchCountsAtStake(CliContext* context, const std::string& name) {
  const absl::StatusOr<v1::Queue> queue = context->client().GetQueue(name);
  if (queue.ok()) return queue->counts();
  if (absl::IsNotFound(queue.status())) return v1::QueueCounts();
  context->Fail(queue.status());
  return std::nullopt;
}

// "3 jobs and 1 record". Empty: neither.
std::string JobsAndRecordsText(uint64_t jobs, uint64_t records) {
  std::string text = jobs == 0 ? "" : absl::StrCat(jobs, jobs == 1 ? " job" : " jobs");
  if (records == 0) return text;
  return absl::StrCat(text, jobs == 0 ? "" : " and ", records,
                      records == 1 ? " record" : " records");
}

}  // namespace

std::string SuspendedJobsNote(uint64_t jobs) {
  if (jobs == 0) return "";
  return absl::StrCat(" (", jobs,
                      jobs == 1 ? " is suspended, and its" : " are suspended, and their",
                      " children will be cancelled)");
}

void AddYesFlag(CLI::App* command, bool* yes) {
  command->add_flag("--yes", *yes, "Do not ask for confirmation on a terminal");
}

bool AskToConfirm(CliContext* context, const std::string& action) {
  if (AskYesOrNo(action)) return true;
  context->Fail(absl::CancelledError("nothing was changed"));
  return false;
}

bool ConfirmPurge(CliContext* context, const v1::PurgeQueueRequest& request) {
  if (!WasTypedAtTerminal()) return true;
  const std::optional<v1::QueueCounts> counts = FetchCountsAtStake(context, request.queue());
  if (!counts.has_value()) return false;
  const auto purged = [&request](v1::JobState state, uint64_t count) -> uint64_t {
    if (request.states().empty()) return state == v1::JOB_STATE_FINISHED ? 0 : count;
    return std::ranges::count(request.states(), int{state}) > 0 ? count : 0;
  };
  const uint64_t jobs = purged(v1::JOB_STATE_READY, counts->ready()) +
                        purged(v1::JOB_STATE_DELAYED, counts->delayed()) +
                        purged(v1::JOB_STATE_RESERVED, counts->reserved()) +
                        purged(v1::JOB_STATE_BURIED, counts->buried());
  const std::string what =
      JobsAndRecordsText(jobs, purged(v1::JOB_STATE_FINISHED, counts->finished()));
  const std::string note = SuspendedJobsNote(purged(v1::JOB_STATE_DELAYED, counts->suspended()));
  return what.empty() || AskToConfirm(context, absl::StrCat("delete ", what, " of ",
                                                            Printable(request.queue()), note));
}

bool ConfirmQueueDeletion(CliContext* context, const std::string& queue) {
  if (!WasTypedAtTerminal()) return true;
  const std::optional<v1::QueueCounts> counts = FetchCountsAtStake(context, queue);
  if (!counts.has_value()) return false;
  const std::string what = JobsAndRecordsText(
      counts->ready() + counts->delayed() + counts->reserved() + counts->buried(),
      counts->finished());
  return what.empty() ||
         AskToConfirm(context, absl::StrCat("delete the queue ", Printable(queue), " with ", what,
                                            SuspendedJobsNote(counts->suspended())));
}

}  // namespace holdfast

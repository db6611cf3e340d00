#include "cli/flags/confirmation.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/printable.h"
#include "base/url.h"
#include "cli/flags/terminal.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"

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

// One kind of thing that goes with a queue. `names` has those of the first page.
struct QueueDependents {
  const char* one;
  const char* many;
  std::vector<std::string> names = {};
  bool has_more = false;
  absl::Status status = {};
};

QueueDependents FetchSubscribersAtStake(Client* client, const std::string& queue) {
  QueueDependents found = {"subscriber", "subscribers"};
  push::v1::GetPushRequest request;
  request.set_queue(queue);
  const auto page =
      client->Call<push::v1::GetPushResponse>("/holdfast.push.v1.Push/GetPush", request);
  found.status = page.status();
  if (!page.ok()) return found;
  for (const auto& each : page->settings().subscribers()) {
    found.names.push_back(ShownUrl(each.name(), UrlForm::kLabel));
  }
  return found;
}

QueueDependents FetchSchedulesAtStake(Client* client, const std::string& queue) {
  QueueDependents found = {"schedule", "schedules"};
  schedule::v1::ListSchedulesRequest request;
  request.set_queue(queue);
  const auto page = client->Call<schedule::v1::ListSchedulesResponse>(
      "/holdfast.schedule.v1.Schedules/ListSchedules", request);
  found.status = page.status();
  if (!page.ok()) return found;
  for (const auto& each : page->schedules()) found.names.push_back(each.name());
  found.has_more = !page->next_page_token().empty();
  return found;
}

QueueDependents FetchBatchesAtStake(Client* client, const std::string& queue) {
  QueueDependents found = {"unfinished batch", "unfinished batches"};
  v1::ListBatchesRequest request;
  request.set_queue(queue);
  request.set_only_running(true);
  const auto page = client->Call(&v1::Holdfast::Stub::ListBatches, request);
  found.status = page.status();
  if (!page.ok()) return found;
  for (const v1::Batch& each : page->batches()) found.names.push_back(each.name());
  found.has_more = !page->next_page_token().empty();
  return found;
}

// "2 schedules (hourly, nightly)". REQUIRES: it has a name.
std::string DependentsText(QueueDependents found) {
  constexpr size_t kNamesShownMax = 5;
  const size_t count = found.names.size();
  if (count > kNamesShownMax) {
    found.names.resize(kNamesShownMax);
    found.names.emplace_back("...");
  }
  return absl::StrCat(found.has_more ? "at least " : "", count, " ",
                      count == 1 ? found.one : found.many, " (",
                      Printable(absl::StrJoin(found.names, ", ")), ")");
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

bool ConfirmRisk(CliContext* context, const std::string& action) {
  if (WasTypedAtTerminal()) return AskToConfirm(context, action);
  context->Fail(absl::CancelledError(absl::StrCat("nothing was changed. Add --yes to ", action)));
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
  const std::string jobs = JobsAndRecordsText(
      counts->ready() + counts->delayed() + counts->reserved() + counts->buried(),
      counts->finished());
  std::vector<std::string> parts;
  if (!jobs.empty()) parts.push_back(jobs + SuspendedJobsNote(counts->suspended()));
  for (const auto fetch : {FetchSubscribersAtStake, FetchSchedulesAtStake, FetchBatchesAtStake}) {
    const QueueDependents found = fetch(&context->client(), queue);
    if (absl::IsNotFound(found.status)) continue;  // a missing queue has none
    if (!found.status.ok()) {
      context->Fail(found.status);
      return false;
    }
    if (!found.names.empty()) parts.push_back(DependentsText(found));
  }
  return parts.empty() || AskToConfirm(context, absl::StrCat("delete the queue ", Printable(queue),
                                                             " with ", absl::StrJoin(parts, ", ")));
}

}  // namespace holdfast

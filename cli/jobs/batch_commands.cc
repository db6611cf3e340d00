#include "cli/jobs/batch_commands.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/utf8.h"
#include "cli/flags/missing_hints.h"
#include "cli/flags/values.h"
#include "cli/jobs/follow_ups.h"
#include "cli/output/job_output.h"
#include "cli/output/missing_shards.h"
#include "cli/output/progress.h"

namespace holdfast {
namespace {

constexpr absl::Duration kBatchPollPause = absl::Milliseconds(200);

struct BatchArguments {
  std::string queue;
  std::string name;
  bool wait = false;
  bool running = false;
  bool stale = false;
  uint32_t limit = 100;
};

// An unset shell variable must not mean "no batch", and a server cannot parse other bytes.
std::string CheckBatchWord(const std::string& text) {
  if (text.empty()) return "must not be empty";
  return IsUtf8(text) ? "" : "must be UTF-8";
}

std::optional<v1::Batch> FetchBatch(CliContext* context, const BatchArguments& arguments) {
  v1::GetBatchRequest request;
  request.set_queue(arguments.queue);
  request.set_name(arguments.name);
  request.set_stale(arguments.stale);
  return context->Call(&v1::Holdfast::Stub::GetBatch, request);
}

void PrintBatch(CliContext* context, const std::optional<v1::Batch>& batch) {
  if (!batch.has_value()) return;
  if (context->json()) return context->PrintJson(BatchJson(*batch));
  std::fputs(BatchText(*batch).c_str(), stdout);
}

void RunBatchShow(CliContext* context, const BatchArguments& arguments) {
  std::optional<v1::Batch> batch = FetchBatch(context, arguments);
  if (!arguments.wait) return PrintBatch(context, batch);
  Progress progress("jobs ended");  // without a total, which may still grow
  while (batch.has_value() && batch->state() != v1::BATCH_STATE_ENDED) {
    progress.Show(batch->total() - batch->pending());
    absl::Notification().WaitForNotificationWithTimeout(kBatchPollPause);
    batch = FetchBatch(context, arguments);
  }
  progress.End();
  PrintBatch(context, batch);
  if (batch.has_value() && (batch->cancel_requested() || batch->done() != batch->total()))
    context->SetExit(kExitRefused);
}

void RunBatchClose(CliContext* context, const BatchArguments& arguments) {
  // Closing a mistyped name would create that batch.
  const std::optional<v1::Batch> batch = FetchBatch(context, arguments);
  if (!batch.has_value() || batch->state() != v1::BATCH_STATE_OPEN)
    return PrintBatch(context, batch);
  if (CloseBatch(context, arguments.queue, arguments.name))
    PrintBatch(context, FetchBatch(context, arguments));
}

void RunBatchCancel(CliContext* context, const BatchArguments& arguments) {
  v1::CancelBatchRequest request;
  request.set_queue(arguments.queue);
  request.set_name(arguments.name);
  PrintBatch(context, context->Call(&v1::Holdfast::Stub::CancelBatch, request));
}

void RunBatchList(CliContext* context, const BatchArguments& arguments) {
  v1::ListBatchesRequest request;
  request.set_queue(arguments.queue);
  request.set_only_running(arguments.running);
  request.set_stale(arguments.stale);
  request.set_allow_partial(true);
  MissingShards missing(context);
  nlohmann::json batches = nlohmann::json::array();
  std::vector<TableRow> rows = {
      {"QUEUE", "BATCH", "STATE", "TOTAL", "PENDING", "DONE", "FAILED", "CANCELLED", "CREATED"}};
  uint32_t left = arguments.limit;
  do {
    request.set_page_size(std::min(left, uint32_t{1000}));
    const auto page = context->Call(&v1::Holdfast::Stub::ListBatches, request);
    if (!page.has_value()) return;
    missing.AddFrom(*page);
    for (const v1::Batch& batch : page->batches()) {
      batches.push_back(BatchJson(batch));
      rows.push_back({Printable(batch.queue()), Printable(batch.name()), BatchStateText(batch),
                      absl::StrCat(batch.total()), absl::StrCat(batch.pending()),
                      absl::StrCat(batch.done()), absl::StrCat(batch.failed()),
                      absl::StrCat(batch.cancelled()), TimeText(batch.create_time())});
    }
    request.set_page_token(page->next_page_token());
    left -= std::min(left, static_cast<uint32_t>(page->batches_size()));
  } while (left > 0 && !request.page_token().empty());
  if (batches.empty()) ExplainEmptyList(context);
  if (context->json()) {
    context->PrintJson(batches);
  } else {
    std::fputs(TableText(rows).c_str(), stdout);
  }
  if (!request.page_token().empty())
    std::fputs("holdfast: there may be more batches; raise --limit\n", stderr);
}

}  // namespace

void BatchFlags::AddTo(CLI::App* command) {
  CLI::Option* const batch =
      command->add_option("--batch", name, "Add the jobs to this batch, and open it if necessary")
          ->type_name("NAME")
          ->check(CheckBatchWord);
  command->add_flag("--close", close, "Close the batch if all jobs were accepted")->needs(batch);
  command
      ->add_flag("--strict", strict,
                 "A cancel also deletes the batch's buried jobs, and the originals of its "
                 "duplicates. Below feature level 10, only such a batch waits for these jobs")
      ->needs(batch);
  AddFollowUpOption(command, "--on-success", &on_success,
                    "A job to enqueue when the batch ends, if all its jobs were done")
      ->needs(batch);
  AddFollowUpOption(command, "--on-end", &on_end, "A job to enqueue when the batch ends in any way")
      ->needs(batch);
  AddDuration(command, "--keep", &keep, "How long the batch can be read after its end; default 1d")
      ->needs(batch);
}

v1::BatchSpec BatchFlags::ToSpec() const {
  v1::BatchSpec spec;
  spec.set_name(name);
  spec.set_strict(strict);
  if (!on_success.empty()) *spec.mutable_on_success() = on_success.back();
  if (!on_end.empty()) *spec.mutable_on_end() = on_end.back();
  if (keep.has_value()) *spec.mutable_keep() = ToProto(*keep);
  return spec;
}

bool ChangeBatch(CliContext* context, const std::string& queue, const v1::BatchSpec& spec) {
  v1::EnqueueRequest request;
  request.set_queue(queue);
  *request.mutable_batch() = spec;
  return context->Call(&v1::Holdfast::Stub::Enqueue, request).has_value();
}

bool CloseBatch(CliContext* context, const std::string& queue, const std::string& name) {
  v1::BatchSpec spec;
  spec.set_name(name);
  spec.set_close(true);
  return ChangeBatch(context, queue, spec);
}

void AddBatchCommands(CLI::App* app, CliContext* context) {
  CLI::App* const batch = app->add_subcommand("batch", "Shows, lists, closes or cancels batches");
  batch->require_subcommand(1);
  auto arguments = std::make_shared<BatchArguments>();
  const auto add = [&](const char* name, const char* help, auto* run) {
    CLI::App* const command = batch->add_subcommand(name, help);
    command->callback([context, run, arguments] { run(context, *arguments); });
    return command;
  };
  CLI::App* const show = add("show", "Shows a batch's progress", RunBatchShow);
  CLI::App* const list = add("list", "Lists batches by queue and name", RunBatchList);
  for (CLI::App* const command :
       {show, add("close", "Closes a batch, so that it ends with its last job", RunBatchClose),
        add("cancel", "Closes a batch and deletes its pending jobs", RunBatchCancel)}) {
    command->add_option("queue", arguments->queue, "Queue")->required()->check(CheckBatchWord);
    command->add_option("name", arguments->name, "Batch")->required()->check(CheckBatchWord);
  }
  show->add_flag("--wait", arguments->wait,
                 "Wait for the batch to end; exit with 1 unless all its jobs were done");
  AddStale(show, &arguments->stale);
  list->add_option("queue", arguments->queue, "Only this queue's batches")->check(CheckBatchWord);
  list->add_flag("--running", arguments->running, "Leave out the batches that have ended");
  list->add_option("--limit", arguments->limit, "Maximum number of batches")
      ->capture_default_str()
      ->check(CLI::Range(uint32_t{1}, UINT32_MAX));
  AddStale(list, &arguments->stale);
}

}  // namespace holdfast

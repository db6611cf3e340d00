#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/input_file.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "base/text_lines.h"
#include "base/utf8.h"
#include "cli/flags/context.h"
#include "cli/flags/job_flags.h"
#include "cli/flags/label_flags.h"
#include "cli/jobs/batch_commands.h"
#include "cli/jobs/batch_enqueuer.h"
#include "cli/jobs/line_jobs.h"
#include "cli/jobs/missing_lines.h"
#include "cli/jobs/pending_commands.h"
#include "cli/jobs/wait_command.h"
#include "cli/output/progress.h"
#include "client/job_result.h"

namespace holdfast {
namespace {

constexpr uint64_t kCountMax = 1'000'000;
// The server takes 128 bytes, and later batches add "#" and a number below kCountMax.
constexpr size_t kBatchRequestIdBytesMax = 121;

struct EnqueueArguments {
  std::string queue;
  std::string body;
  JobFlags job;
  std::optional<absl::Duration> wait;  // infinite without a time limit
  std::vector<std::string> attributes;
  std::vector<std::string> typed_attributes;
  std::string trace_header;
  bool must_exist = false;
  uint64_t expected_revision = 0;
  uint64_t count = 1;
  std::string lines;
  bool raw = false;
  bool with_options = false;
  std::string request_id;
  uint64_t request_sequence = 0;
  BatchFlags batch;
  std::optional<absl::Duration> pending;  // its timeout
};

absl::StatusOr<v1::JobSpec> EnqueueSpecOf(const EnqueueArguments& arguments) {
  v1::JobSpec spec;
  arguments.job.Fill(&spec);
  absl::Duration keep = arguments.job.keep_finished.value_or(absl::ZeroDuration());
  if (arguments.wait.has_value()) keep = KeepFinishedForWait(keep, *arguments.wait);
  spec.clear_keep_finished();
  if (keep > absl::ZeroDuration()) *spec.mutable_keep_finished() = ToProto(keep);
  for (const std::string& text : arguments.attributes) {
    const auto attribute = ParseAttribute(text);
    if (!attribute.ok()) return attribute.status();
    (*spec.mutable_attributes())[attribute->first] = attribute->second;
  }
  for (const std::string& text : arguments.typed_attributes) {
    ASSIGN_OR_RETURN(*spec.add_typed_attributes(), ParseTypedAttribute(text));
  }
  if (!arguments.trace_header.empty())
    spec.mutable_envelope()->set_trace_header(arguments.trace_header);
  if (!IsUtf8(arguments.queue) || !IsUtf8(arguments.request_id)) {
    return absl::InvalidArgumentError("the queue's name and --request-id must be UTF-8");
  }
  if (absl::Status text = CheckJobText(spec); !text.ok()) return text;
  return spec;
}

void PrintResults(CliContext* context, const v1::EnqueueResponse& response,
                  nlohmann::json* results) {
  for (const v1::EnqueueResult& result : response.results()) {
    if (result.has_error()) {
      context->FailItem("job refused", result.error());
      results->push_back({{"error", result.error().message()}});
    } else if (context->json()) {
      results->push_back({{"id", result.job_id()}, {"deduplicated", result.deduplicated()}});
      if (result.replaced()) results->back()["replaced"] = true;
      if (result.existing_state() != v1::JOB_STATE_UNSPECIFIED) {
        results->back()["existing_state"] = StateText(result.existing_state());
      }
    } else {
      std::printf("%llu%s\n", static_cast<unsigned long long>(result.job_id()),
                  result.deduplicated() ? " (duplicate of an earlier job)"
                  : result.replaced()   ? " (replaced an earlier job)"
                                        : "");
    }
  }
}

void AwaitEnqueuedJob(CliContext* context, const std::string& queue, const v1::EnqueueResult& job,
                      absl::Duration limit) {
  if (job.deduplicated()) {
    std::fprintf(stderr, "holdfast: this is a duplicate of job %llu; waiting for that one\n",
                 static_cast<unsigned long long>(job.job_id()));
  }
  AwaitJobResult(context, job.job_id(), queue, limit);
}

void SayBatchIsOpen(const BatchFlags& batch) {
  if (!batch.close) return;
  std::fprintf(stderr, "holdfast: not closing batch %s, because some jobs may be missing from it\n",
               ShellWord(batch.name).c_str());
}

void SetRequestId(const EnqueueArguments& arguments, uint64_t copies_sent,
                  v1::EnqueueRequest* request) {
  request->set_request_id(arguments.request_id);
  // Under the same id, a batch would count as a repeat of the first one.
  if (copies_sent > 0 && !arguments.request_id.empty()) {
    absl::StrAppend(request->mutable_request_id(), "#", copies_sent);
  }
  if (arguments.request_sequence == 0) return;
  request->set_request_sequence(arguments.request_sequence);
  *request->mutable_request_id_lifetime() = ToProto(absl::Hours(30 * 24));
}

template <class Request>
void SetQueueConditions(const EnqueueArguments& arguments, Request* request) {
  request->set_must_exist(arguments.must_exist);
  request->set_expected_revision(arguments.expected_revision);
}

v1::EnqueuePendingRequest PendingRequestOf(const EnqueueArguments& arguments, v1::JobSpec spec) {
  v1::EnqueuePendingRequest request;
  request.set_queue(arguments.queue);
  request.set_request_id(arguments.request_id);
  request.set_must_exist(arguments.must_exist);
  *request.mutable_timeout() = ToProto(*arguments.pending);
  *request.add_jobs() = std::move(spec);
  return request;
}

void EnqueueCopies(CliContext* context, const EnqueueArguments& arguments, v1::JobSpec spec) {
  if (arguments.body == "-") {
    absl::StatusOr<std::string> body = InputFile::StandardInput().ReadAll(kInputBytesMax);
    if (!body.ok()) return context->Misuse(body.status());
    spec.set_body(*std::move(body));
  } else {
    spec.set_body(arguments.body);
  }
  if (arguments.pending.has_value()) {
    return EnqueuePendingJobs(context, PendingRequestOf(arguments, std::move(spec)));
  }
  // One message stays below the server's bound on messages whatever the body.
  const size_t bytes = spec.typed_attributes().empty() ? spec.body().size() : spec.ByteSizeLong();
  const uint64_t batch = std::clamp<uint64_t>((4 << 20) / (bytes + 1), 1, 1000);
  if (arguments.count > batch && arguments.request_id.size() > kBatchRequestIdBytesMax) {
    return context->Misuse(absl::InvalidArgumentError(absl::StrCat(
        "with this --count, --request-id may have at most ", kBatchRequestIdBytesMax, " bytes")));
  }
  nlohmann::json results = nlohmann::json::array();
  const bool has_batch = !arguments.batch.name.empty();
  for (uint64_t left = arguments.count; left > 0;) {
    v1::EnqueueRequest request;
    request.set_queue(arguments.queue);
    SetRequestId(arguments, arguments.count - left, &request);
    SetQueueConditions(arguments, &request);
    const uint64_t now = std::min(left, batch);
    for (uint64_t i = 0; i < now; ++i) *request.add_jobs() = spec;
    if (has_batch) {
      *request.mutable_batch() = arguments.batch.ToSpec();
      request.mutable_batch()->set_close(arguments.batch.close && now == left &&
                                         context->exit_code() == kExitOk);
    }
    const auto response = context->Call(&v1::Holdfast::Stub::Enqueue, request);
    if (!response.has_value()) {
      // The jobs of earlier calls stay. A last call with an unknown outcome may have closed it.
      const bool is_open = now < left || context->exit_code() == kExitRefused;
      if (left < arguments.count && is_open) SayBatchIsOpen(arguments.batch);
      break;
    }
    if (arguments.wait.has_value() && response->results_size() == 1 &&
        !response->results(0).has_error()) {
      return AwaitEnqueuedJob(context, arguments.queue, response->results(0), *arguments.wait);
    }
    PrintResults(context, *response, &results);
    if (now == left && response->batch_state() == v1::BATCH_STATE_OPEN)
      SayBatchIsOpen(arguments.batch);
    left -= now;
  }
  if (context->json()) context->PrintJson(results);
}

void PrintEnqueueCounts(CliContext* context, const BatchEnqueuer& enqueuer, uint64_t empty_lines) {
  if (context->json()) {
    return context->PrintJson({{"enqueued", enqueuer.enqueued()},
                               {"deduplicated", enqueuer.deduplicated()},
                               {"refused", enqueuer.refused()},
                               {"empty_lines", empty_lines}});
  }
  std::string text = absl::StrCat(enqueuer.enqueued(), " jobs enqueued");
  if (enqueuer.deduplicated() > 0) {
    absl::StrAppend(&text, ", ", enqueuer.deduplicated(), " duplicates");
  }
  if (enqueuer.refused() > 0) absl::StrAppend(&text, ", ", enqueuer.refused(), " refused");
  if (empty_lines > 0) {
    absl::StrAppend(&text, ", ", empty_lines, empty_lines == 1 ? " empty line" : " empty lines",
                    " skipped");
  }
  std::printf("%s\n", text.c_str());
}

void EnqueueLines(CliContext* context, const EnqueueArguments& arguments, const v1::JobSpec& spec) {
  absl::StatusOr<InputFile> file =
      arguments.lines == "-" ? InputFile::StandardInput() : InputFile::Open(arguments.lines);
  if (!file.ok()) return context->Misuse(file.status());
  const BatchFlags& batch = arguments.batch;
  // Opening it first shows that the node knows batches, before any job is sent.
  if (!batch.name.empty() && !ChangeBatch(context, arguments.queue, batch.ToSpec())) return;
  LineJobs jobs(
      [&file](char* to, size_t size) { return file->Read(to, size); },
      arguments.raw ? TextLines::Form::kBytes : TextLines::Form::kText, arguments.queue, spec,
      arguments.with_options ? LineJobs::Content::kBodyAndOptions : LineJobs::Content::kBody);
  Progress progress("jobs enqueued");
  const auto say = [&](const std::string& text) {
    std::fprintf(stderr, "holdfast: %s: %s\n", file->name().c_str(), text.c_str());
  };
  MissingLines missing([&](const std::string& text) {
    progress.End();
    say(text);
  });
  const auto next = [&](v1::EnqueueStreamRequest* message) -> absl::StatusOr<bool> {
    const bool more = jobs.Next(message);
    SetQueueConditions(arguments, message);
    if (!batch.name.empty()) message->mutable_batch()->set_name(batch.name);
    if (more) missing.Sent(jobs.numbers());
    return more;
  };
  BatchEnqueuer enqueuer(
      &context->client(), next, [&] { progress.Show(enqueuer.answered()); },
      [&](const v1::EnqueueAcknowledgement& answer) { missing.Answered(answer); });
  const absl::Status status = enqueuer.Run();
  progress.End();
  missing.Finish(status);
  for (const std::string& note : jobs.notes()) say(note);
  PrintEnqueueCounts(context, enqueuer, jobs.empty_lines());
  // First, so that an unknown outcome decides the exit code.
  if (!status.ok()) context->Fail(status);
  if (enqueuer.refused() > 0) context->FailItem("a line was refused", enqueuer.first_refusal());
  if (!jobs.status().ok()) {
    say(absl::StrCat(jobs.status().message(), "; the rest of the file was not enqueued"));
    context->SetExit(enqueuer.answered() == 0 ? kExitUsage : kExitRefused);
  }
  if (context->exit_code() != kExitOk) return SayBatchIsOpen(batch);
  if (batch.close) CloseBatch(context, arguments.queue, batch.name);
}

void EnqueueNoJobs(CliContext* context, const EnqueueArguments& arguments) {
  v1::EnqueueRequest request;
  request.set_queue(arguments.queue);
  SetRequestId(arguments, 0, &request);
  SetQueueConditions(arguments, &request);
  *request.mutable_batch() = arguments.batch.ToSpec();
  request.mutable_batch()->set_close(arguments.batch.close);
  if (context->Call(&v1::Holdfast::Stub::Enqueue, request).has_value() && context->json())
    context->PrintJson(nlohmann::json::array());
}

void RunEnqueueCommand(CliContext* context, const EnqueueArguments& arguments, bool has_body) {
  const absl::StatusOr<v1::JobSpec> spec = EnqueueSpecOf(arguments);
  if (!spec.ok()) return context->Misuse(spec.status());
  if (arguments.wait.has_value() && (arguments.count != 1 || !arguments.lines.empty())) {
    return context->Misuse(absl::InvalidArgumentError(
        "--wait prints the result of one job, so it does not work with --count or --lines. For "
        "several jobs, use --batch NAME --close, and then holdfast batch show " +
        ShellWord(arguments.queue) + " NAME --wait"));
  }
  if (arguments.wait.has_value() && !has_body) {
    return context->Misuse(absl::InvalidArgumentError(
        "enqueue --wait needs a BODY. A word after --wait that starts with a digit is the time "
        "limit, so write such a body before --wait"));
  }
  if (arguments.job.max_delay.has_value() && arguments.job.on_repeat != "replace" &&
      !arguments.with_options) {
    return context->Misuse(absl::InvalidArgumentError("--max-delay requires --on-repeat replace"));
  }
  if (arguments.must_exist || arguments.expected_revision != 0) {
    if (!arguments.lines.empty() && !arguments.batch.name.empty()) {
      return context->Misuse(
          absl::InvalidArgumentError("--lines with --batch creates the queue first, so it does not "
                                     "work with --must-exist or --expected-revision"));
    }
  }
  if (arguments.lines.empty()) {
    if (arguments.raw) {
      return context->Misuse(absl::InvalidArgumentError(
          "--raw works only with --lines; a BODY is always taken as it is"));
    }
    if (!has_body && !arguments.batch.name.empty() && arguments.count == 1)
      return EnqueueNoJobs(context, arguments);
    if (!has_body) {
      return context->Misuse(absl::InvalidArgumentError(
          "enqueue needs a BODY ('-' reads it from standard input), or --lines FILE"));
    }
    return EnqueueCopies(context, arguments, *spec);
  }
  if (has_body || arguments.count != 1 || !arguments.request_id.empty()) {
    return context->Misuse(
        absl::InvalidArgumentError("--lines takes the bodies from a file, so it does not work with "
                                   "BODY, --count or --request-id"));
  }
  EnqueueLines(context, arguments, *spec);
}

void AddEnqueueAttributeFlags(CLI::App* command, EnqueueArguments* arguments) {
  command->add_option("--attribute", arguments->attributes, "NAME=VALUE; may be repeated")
      ->allow_extra_args(false);
  command
      ->add_option("--typed-attribute", arguments->typed_attributes,
                   "NAME:TYPE=VALUE, in base64 for the type Binary; may be repeated")
      ->allow_extra_args(false);
  command->add_option("--trace-header", arguments->trace_header,
                      "A trace header, which SQS calls AWSTraceHeader");
}

// CLI11 gives a flag without a value the text "true".
void AddEnqueueWaitFlag(CLI::App* command, std::optional<absl::Duration>* wait) {
  command->add_flag("--wait")
      ->description(
          "Wait for the job and print its result, as holdfast jobs wait does. A time limit "
          "may follow, as in --wait 30s")
      ->check([wait](const std::string& text) {
        const absl::StatusOr<absl::Duration> limit =
            text == "true" ? absl::InfiniteDuration() : ParseDuration(text);
        if (limit.ok()) *wait = *limit;
        return std::string(limit.status().message());
      });
}

}  // namespace

void AddEnqueueCommand(CLI::App* app, CliContext* context) {
  CLI::App* command = app->add_subcommand("enqueue", "Adds a job and prints its id");
  auto arguments = std::make_shared<EnqueueArguments>();
  command->add_option("queue", arguments->queue, "Queue")->required();
  CLI::Option* body = command->add_option(
      "body", arguments->body, "The job's body; '-' reads it from standard input, byte for byte");
  arguments->job.AddToEnqueue(command);
  command->get_option("--run-at")->excludes("--delay");
  CLI::Option* const key = command->get_option("--dedup-key");
  AddEnqueueAttributeFlags(command, arguments.get());
  command
      ->add_option("--count", arguments->count,
                   "Number of copies. Each call adds up to 1,000, all or none")
      ->check(CLI::Range(uint64_t{1}, kCountMax));
  CLI::Option* const lines = command->add_option(
      "--lines", arguments->lines,
      "Add a job for each non-empty line of a text file, in UTF-8 or UTF-16; '-' "
      "reads standard input");
  CLI::Option* const raw = command->add_flag(
      "--raw", arguments->raw,
      "With --lines: take the bytes of each line as they are, and add jobs for empty lines, too");
  command
      ->add_flag("--with-options", arguments->with_options,
                 "With --lines: each line is a JSON object with a body and the job's options")
      ->needs(lines)
      ->excludes(raw, key);
  command->add_option("--request-id", arguments->request_id,
                      "Repeating the command with the same id within 5 minutes adds nothing. Other "
                      "jobs under that id are rejected");
  command
      ->add_option("--request-sequence", arguments->request_sequence,
                   "For 30 days, only a higher number adds a job under this --request-id")
      ->check(CLI::Range(uint64_t{1}, uint64_t{INT64_MAX}))
      ->needs("--request-id")
      ->excludes("--count");
  command->add_flag("--must-exist", arguments->must_exist, "Fail instead of creating the queue");
  AddExpectedRevision(command, &arguments->expected_revision);
  AddEnqueueWaitFlag(command, &arguments->wait);
  arguments->batch.AddTo(command);
  AddDuration(command, "--pending", &arguments->pending,
              "Print JOB_ID:TOKEN, and hold the job until holdfast pending release or this "
              "timeout, from 1s to 1h")
      ->excludes("--count", "--lines", "--wait", "--batch", "--request-sequence",
                 "--expected-revision");
  command->callback([context, arguments, command, body, key] {
    for (const char* flag : {"--dedup-scope", "--on-repeat"}) {
      if (command->count(flag) > 0 && key->count() == 0 && !arguments->with_options) {
        return context->Misuse(
            absl::InvalidArgumentError(absl::StrCat(flag, " requires --dedup-key")));
      }
    }
    RunEnqueueCommand(context, *arguments, body->count() > 0);
  });
}

}  // namespace holdfast

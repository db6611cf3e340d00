#include "cli/jobs/edit_command.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/input_file.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/flags/job_key.h"
#include "cli/flags/values.h"
#include "cli/jobs/line_jobs.h"
#include "cli/jobs/wait_command.h"
#include "cli/output/history_output.h"

namespace holdfast {
namespace {

struct JobsEditArguments {
  uint64_t id = 0;
  std::optional<v1::JobKey> key;
  std::optional<std::string> body;
  std::optional<std::string> body_file;
  bool allow_empty_body = false;
  std::vector<std::string> attributes;
  std::vector<std::string> removed_attributes;
  std::optional<uint32_t> priority;
  bool allow_reordering = false;
};

// An empty body is usually a failed pipe or an unset variable, and the edit would lose the old one.
absl::StatusOr<std::string> ReadEditedBody(const JobsEditArguments& arguments) {
  std::string body = arguments.body.value_or("");
  std::string source = "--body";
  if (body == "-" || arguments.body_file.has_value()) {
    const std::string path = arguments.body_file.value_or("-");
    absl::StatusOr<InputFile> file =
        path == "-" ? InputFile::StandardInput() : InputFile::Open(path);
    if (!file.ok()) return file.status();
    ASSIGN_OR_RETURN(body, file->ReadAll(kInputBytesMax));
    source = file->name();
  }
  if (!body.empty() || arguments.allow_empty_body) return body;
  return absl::InvalidArgumentError(absl::StrCat(
      source, " is empty, so the job was not edited. To empty its body, add --allow-empty-body"));
}

// Has the changes, but not the job.
absl::StatusOr<v1::EditJobRequest> JobsEditRequestOf(const JobsEditArguments& arguments) {
  v1::EditJobRequest request;
  for (const std::string& text : arguments.attributes) {
    if (!IsUtf8(text)) return absl::InvalidArgumentError("--attribute must be UTF-8");
    const auto attribute = ParseAttribute(text);
    if (!attribute.ok()) return attribute.status();
    (*request.mutable_set_attributes())[attribute->first] = attribute->second;
  }
  for (const std::string& name : arguments.removed_attributes) request.add_remove_attributes(name);
  if (arguments.priority.has_value()) request.set_priority(*arguments.priority);
  if (arguments.body.has_value() || arguments.body_file.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_body(), ReadEditedBody(arguments));
  }
  if (request.ByteSizeLong() == 0) {
    return absl::InvalidArgumentError(absl::StrCat(
        "jobs edit needs a change: --body, --body-file, --attribute, --remove-attribute or "
        "--priority. To run the job again as it is: holdfast jobs kick ",
        arguments.id == 0 ? std::string("ID") : absl::StrCat(arguments.id)));
  }
  request.set_allow_reordering(arguments.allow_reordering);
  return request;
}

// nullopt after a complaint.
std::optional<v1::Job> FetchJobToEdit(CliContext* context, uint64_t id) {
  v1::PeekRequest request;
  request.set_job_id(id);
  request.set_with_finished(true);
  request.set_body_bytes_max(1);
  const auto response = context->client().Call(&v1::Holdfast::Stub::Peek, request);
  if (response.ok() && !response->job().has_end()) return response->job();
  if (response.ok()) {
    const v1::JobEnd& end = response->job().end();
    std::string text =
        absl::StrCat("job ", id, " has already finished (", JobOutcomeText(end.outcome()), ")");
    if (end.successor_job_id() != 0) {
      absl::StrAppend(&text, ". Job ", end.successor_job_id(), " took its place");
    } else if (!end.target_queue().empty()) {
      absl::StrAppend(&text, ". It has a new id in queue ", ShellWord(end.target_queue()));
    }
    context->SetExit(kExitNothing);
    context->Fail(absl::FailedPreconditionError(text));
  } else if (!absl::IsNotFound(response.status())) {
    context->Fail(response.status());
  } else if (!SayIfJobIsInTransit(context, id)) {
    SayJobIsUnknown(context, id);
  }
  return std::nullopt;
}

// With a mistyped name, the job would run again with the attribute that was meant to go.
absl::Status CheckRemovedAttributesExist(const v1::EditJobRequest& request, const v1::Job& job) {
  for (const std::string& name : request.remove_attributes()) {
    const bool is_typed =
        std::any_of(job.typed_attributes().begin(), job.typed_attributes().end(),
                    [&name](const v1::TypedAttribute& each) { return each.name() == name; });
    if (is_typed || job.attributes().contains(name)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("job ", job.id(), " has no attribute ", ShellWord(name),
                     ", so it was not edited. See holdfast jobs show ", job.id()));
  }
  return absl::OkStatus();
}

void FailJobsEdit(CliContext* context, const absl::Status& status) {
  if (absl::IsNotFound(status)) context->SetExit(kExitNothing);
  context->Fail(status);
  if (absl::StrContains(status.message(), "allow_reordering")) {
    std::fputs("holdfast: to accept that order, add --allow-reordering\n", stderr);
  }
}

void RunJobsEdit(CliContext* context, const JobsEditArguments& arguments) {
  if (arguments.id == 0 && !arguments.key.has_value()) return SayJobIsNotNamed(context);
  absl::StatusOr<v1::EditJobRequest> request = JobsEditRequestOf(arguments);
  if (!request.ok()) return context->Misuse(request.status());
  const std::optional<uint64_t> id = ResolveJobId(context, arguments.id, arguments.key);
  if (!id.has_value()) return;
  const std::optional<v1::Job> job = FetchJobToEdit(context, *id);
  if (!job.has_value()) return;
  const absl::Status exist = CheckRemovedAttributesExist(*request, *job);
  if (!exist.ok()) return context->Fail(exist);
  request->set_queue(job->queue());
  request->set_job_id(*id);
  const auto response = context->client().Call(&v1::Holdfast::Stub::EditJob, *std::move(request));
  if (!response.ok()) return FailJobsEdit(context, response.status());
  if (context->json()) {
    context->PrintJson({{"id", *id}, {"job_id", response->job_id()}, {"queue", job->queue()}});
  }
  context->Say(absl::StrCat(response->job_id()));
  if (!job->has_origin()) return;
  const std::string queue = ShellWord(job->queue());
  std::fputs(
      absl::StrCat("holdfast: the copy is still a dead letter in ", queue,
                   ". To send that queue's dead letters back: ",
                   context->Pastable("holdfast jobs move"), " --queue ", queue, " --to-origin\n")
          .c_str(),
      stderr);
}

}  // namespace

void AddJobsEditCommand(CLI::App* jobs, CliContext* context) {
  CLI::App* const command = jobs->add_subcommand(
      "edit", "Replaces a failed job by a changed copy that runs again, and prints its id");
  const auto arguments = std::make_shared<JobsEditArguments>();
  command->add_option("id", arguments->id, "The job's id");
  // The body is no positional argument, because `jobs edit 5 6` looks like two ids. These two
  // options use functions, because CLI11 would take "" for a missing value.
  CLI::Option* const body = command->add_option_function<std::string>(
      "--body", [arguments](const std::string& text) { arguments->body = text; },
      "The new body; '-' reads it from standard input, byte for byte");
  command
      ->add_option_function<std::string>(
          "--body-file", [arguments](const std::string& path) { arguments->body_file = path; },
          "Read the new body from this file")
      ->type_name("FILE")
      ->excludes(body);
  command->add_flag("--allow-empty-body", arguments->allow_empty_body,
                    "Accept a new body that is empty");
  command
      ->add_option("--attribute", arguments->attributes,
                   "Add or change an attribute: NAME=VALUE; may be repeated")
      ->allow_extra_args(false);
  command
      ->add_option("--remove-attribute", arguments->removed_attributes,
                   "Remove the attribute with this name; may be repeated")
      ->allow_extra_args(false)
      ->check(CheckNameArgument);
  command->add_option("--priority", arguments->priority,
                      "The new priority; the smallest number comes first");
  command->add_flag("--allow-reordering", arguments->allow_reordering,
                    "In a queue that keeps groups in order: let the copy run after the later jobs "
                    "of its group");
  AddJobKeyFlags(command, &arguments->key)->excludes("id");
  command->callback([context, arguments] { RunJobsEdit(context, *arguments); });
}

}  // namespace holdfast

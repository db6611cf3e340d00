#include "cli/jobs/send_command.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "cli/flags/job_flags.h"
#include "cli/flags/job_key.h"
#include "cli/flags/values.h"
#include "cli/jobs/result_flags.h"
#include "client/enqueue_options.h"

namespace holdfast {
namespace {

struct JobsSendArguments {
  uint64_t id = 0;
  std::optional<v1::JobKey> key;
  std::string name;
  ResultFlags data = {.value = std::nullopt,
                      .format = {},
                      .prefers_json = true,
                      .noun = "data",
                      .help = "The message's content"};
  std::string message_id;
  std::optional<std::string> body;  // of --or-enqueue
  JobFlags job;
};

absl::StatusOr<v1::SendMessageRequest> JobsSendRequestOf(const JobsSendArguments& arguments) {
  v1::SendMessageRequest request;
  request.set_job_id(arguments.id);
  if (arguments.key.has_value()) *request.mutable_key() = *arguments.key;
  request.set_name(arguments.name);
  request.set_message_id(arguments.message_id);
  if (arguments.data.value.has_value()) {
    ASSIGN_OR_RETURN(*request.mutable_data(), arguments.data.Read());
  }
  if (arguments.body.has_value()) {
    arguments.job.Fill(request.mutable_or_enqueue());
    request.mutable_or_enqueue()->set_body(*arguments.body);
    RETURN_IF_ERROR(CheckJobText(request.or_enqueue()));
  }
  return request;
}

void RunJobsSend(CliContext* context, const JobsSendArguments& arguments) {
  if (arguments.id == 0 && !arguments.key.has_value()) return SayJobIsNotNamed(context);
  const absl::StatusOr<v1::SendMessageRequest> request = JobsSendRequestOf(arguments);
  if (!request.ok()) return context->Misuse(request.status());
  const auto response = context->client().Call(&v1::Holdfast::Stub::SendMessage, *request);
  if (!response.ok()) {
    if (arguments.key.has_value()) return FailWithKey(context, *arguments.key, response.status());
    if (absl::IsNotFound(response.status())) context->SetExit(kExitNothing);
    return context->Fail(response.status());
  }
  if (context->json()) {
    return context->PrintJson(
        {{"id", response->job_id()}, {"result", "sent"}, {"enqueued", response->enqueued()}});
  }
  context->Say(absl::StrCat(response->job_id(), response->enqueued()
                                                    ? " was enqueued with the message"
                                                    : " has the message"));
}

}  // namespace

void AddJobsSendCommand(CLI::App* jobs, CliContext* context) {
  CLI::App* const command = jobs->add_subcommand(
      "send", "Sends a message to a workflow, where it waits until the handler receives it");
  const auto arguments = std::make_shared<JobsSendArguments>();
  // The new job's flags are those of enqueue, but its key is the one that names the receiver.
  arguments->job.AddToEnqueue(command);
  for (const char* const flag : {"--dedup-key", "--dedup-scope", "--on-repeat", "--max-delay"}) {
    command->remove_option(command->get_option(flag));
  }
  const auto job_flags = command->get_options();
  command->add_option("id", arguments->id, "The job's id");
  CLI::Option* const key = AddJobKeyFlags(command, &arguments->key)->excludes("id");
  command->add_option("--name", arguments->name, "The name that the handler receives")
      ->required()
      ->check(CheckNameArgument);
  arguments->data.AddTo(command);
  command
      ->add_option("--message-id", arguments->message_id,
                   "The handler receives only the first message with this id")
      ->check(CheckNameArgument);
  CLI::Option* const or_enqueue = command->add_option_function<std::string>(
      "--or-enqueue", [arguments](const std::string& text) { arguments->body = text; },
      "If no job has the dedup key, enqueue one with this body first");
  or_enqueue->type_name("BODY")->needs(key);
  for (CLI::Option* const flag : job_flags) {
    if (flag != command->get_help_ptr()) flag->needs(or_enqueue)->group("The new job");
  }
  command->callback([context, arguments] { RunJobsSend(context, *arguments); });
}

}  // namespace holdfast

#include "cli/flags/job_key.h"

#include "absl/strings/str_cat.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/flags/missing_hints.h"
#include "cli/flags/values.h"

namespace holdfast {

CLI::Option* AddJobKeyFlags(CLI::App* command, std::optional<v1::JobKey>* key) {
  CLI::Option* queue = command->get_option_no_throw("--queue");
  const bool adds_queue = queue == nullptr;
  if (adds_queue) queue = command->add_option("--queue", "The job's queue")->type_name("TEXT");
  const auto started_key = [key, queue]() -> v1::JobKey& {
    if (!key->has_value()) key->emplace().set_queue(queue->as<std::string>());
    return **key;
  };
  const auto check = [queue](const std::string& text) {
    return IsUtf8(queue->as<std::string>()) ? CheckNameArgument(text) : "its queue must be UTF-8";
  };
  CLI::Option* const flag = command->add_option_function<std::string>(
      "--dedup-key", [started_key](const std::string& text) { started_key().set_dedup_key(text); },
      "The job's dedup key, instead of its id");
  CLI::Option* const parent = command->add_option_function<uint64_t>(
      "--parent", [started_key](uint64_t id) { started_key().set_parent_id(id); },
      "Identify the job by its parent's id");
  CLI::Option* const step = command->add_option_function<std::string>(
      "--step", [started_key](const std::string& text) { started_key().set_step(text); },
      "The parent's step that waits for the job");
  parent->check(CLI::Range(uint64_t{1}, UINT64_MAX))->needs(queue)->needs(step)->excludes(flag);
  step->check(check)->needs(parent);
  for (const char* const name : {"id", "--id"}) {
    if (CLI::Option* const id = command->get_option_no_throw(name)) parent->excludes(id);
  }
  if (adds_queue) {
    queue->check([flag, parent](const std::string&) {
      return std::string(flag->empty() && parent->empty() ? "requires --dedup-key or --parent"
                                                          : "");
    });
  }
  return flag->check(check)->needs(queue);
}

void SayJobIsNotNamed(CliContext* context) {
  context->Misuse(
      absl::InvalidArgumentError("a job's id is required, or --queue QUEUE --dedup-key KEY, or "
                                 "--queue QUEUE --parent ID --step NAME"));
}

absl::StatusOr<uint64_t> FetchIdOfKey(const v1::JobKey& key, Client* client) {
  v1::WaitForJobRequest request;
  *request.mutable_key() = key;
  ASSIGN_OR_RETURN(const v1::WaitForJobResponse response,
                   client->Call(&v1::Holdfast::Stub::WaitForJob, request));
  return response.job().id();
}

std::optional<uint64_t> ResolveJobId(CliContext* context, uint64_t id,
                                     const std::optional<v1::JobKey>& key) {
  if (!key.has_value()) {
    if (id != 0) return id;
    SayJobIsNotNamed(context);
    return std::nullopt;
  }
  const absl::StatusOr<uint64_t> found = FetchIdOfKey(*key, &context->client());
  if (found.ok()) return *found;
  FailWithKey(context, *key, found.status());
  return std::nullopt;
}

std::string UnknownKeyText(const v1::JobKey& key) {
  if (key.parent_id() != 0) {
    return absl::StrCat("queue ", ShellWord(key.queue()), " has no child for the step ",
                        ShellWord(key.step()), " of job ", key.parent_id(),
                        ". It has not arrived yet, or it has ended. See holdfast jobs tree ",
                        key.parent_id());
  }
  return absl::StrCat("queue ", ShellWord(key.queue()), " has no job with the dedup key ",
                      ShellWord(key.dedup_key()),
                      ". The job may have ended, or its --dedup-scope has freed the key");
}

void FailWithKey(CliContext* context, const v1::JobKey& key, const absl::Status& status) {
  if (!absl::IsNotFound(status)) return context->Fail(status);
  context->SetExit(kExitNothing);
  // An unknown key gives JOB_NOT_FOUND in any queue, so the caller has no permission for this one.
  if (DetailsOf(status).reason == "QUEUE_NOT_FOUND") return context->Fail(status);
  ExplainMissingItem(context, absl::StrCat("holdfast: ", UnknownKeyText(key), "\n"));
}

}  // namespace holdfast

// `holdfast why`.

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/quantity.h"
#include "base/utf8.h"
#include "cli/flags/context.h"
#include "cli/flags/job_key.h"
#include "cli/flags/missing_hints.h"
#include "cli/jobs/why_output.h"
#include "proto/holdfast/manage/v1/waits.pb.h"

namespace holdfast {
namespace {

struct WhyArguments {
  std::string subject;
  std::string queue;
  std::optional<v1::JobKey> key;
};

std::string HintAtNumberedQueue(const std::string& number) {
  return "For a queue with this name: holdfast why --queue " + number;
}

absl::StatusOr<manage::v1::WhyRequest> WhyRequestOf(const WhyArguments& arguments) {
  const std::string& word = arguments.queue.empty() ? arguments.subject : arguments.queue;
  if (word.empty() || !IsUtf8(word)) {
    return absl::InvalidArgumentError("why needs a job's id or a queue's name");
  }
  manage::v1::WhyRequest request;
  if (!arguments.queue.empty() || !std::ranges::all_of(word, absl::ascii_isdigit)) {
    request.set_queue(word);
    return request;
  }
  request.set_job_id(ParseNumber(word).value_or(0));
  if (request.job_id() != 0) return request;
  return absl::InvalidArgumentError(
      absl::StrCat(word, " is not a job's id. ", HintAtNumberedQueue(word)));
}

void RunWhyCommand(CliContext* context, const WhyArguments& arguments) {
  absl::StatusOr<manage::v1::WhyRequest> request = WhyRequestOf(arguments);
  if (!request.ok()) return context->Misuse(request.status());
  if (arguments.key.has_value()) {
    const std::optional<uint64_t> id = ResolveJobId(context, 0, arguments.key);
    if (!id.has_value()) return;
    request->Clear();
    request->set_job_id(*id);
  }
  const auto answer =
      context->client().Call<manage::v1::WhyResponse>("/holdfast.manage.v1.Manage/Why", *request);
  if (absl::IsNotFound(answer.status()) && request->job_id() != 0) {
    if (arguments.key.has_value()) return FailWithKey(context, *arguments.key, answer.status());
    ExplainMissingItem(
        context, absl::StrCat("holdfast: no job ", arguments.subject,
                              ". It may have finished, or arrived in another queue with a new id\n"
                              "holdfast: ",
                              context->Pastable(HintAtNumberedQueue(arguments.subject)), "\n"));
    return context->SetExit(kExitNothing);
  }
  if (!answer.ok()) return context->Fail(answer.status());
  if (context->json()) return context->PrintJson(WhyJson(*answer));
  std::fputs(context->Pastable(WhyText(*answer)).c_str(), stdout);
  std::fflush(stdout);
  for (const uint64_t node : answer->unreachable_node_ids()) {
    std::fprintf(
        stderr, "holdfast: node %llu did not respond, so its workers and subscribers are missing\n",
        static_cast<unsigned long long>(node));
  }
}

}  // namespace

void AddWhyCommand(CLI::App* app, CliContext* context) {
  const auto arguments = std::make_shared<WhyArguments>();
  CLI::App* const command =
      app->add_subcommand("why", "Says why a job or a queue waits, and what ends the wait");
  CLI::Option* const subject =
      command->add_option("subject", arguments->subject, "A job's id, or a queue's name");
  command->add_option("--queue", arguments->queue, "A queue, even if its name is a number")
      ->excludes(subject);
  AddJobKeyFlags(command, &arguments->key);
  command->callback([context, arguments] { RunWhyCommand(context, *arguments); });
}

}  // namespace holdfast

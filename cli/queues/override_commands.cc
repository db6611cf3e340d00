#include "cli/queues/override_commands.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "base/warnings/warning_table.h"
#include "cli/flags/limit_words.h"
#include "cli/flags/values.h"
#include "cli/queues/group_output.h"
#include "cli/queues/pause_everywhere.h"
#include "queue/model/queue_options.h"

namespace holdfast {
namespace {

struct OverrideArguments {
  v1::UpdateGroupRequest request;  // has the names, and the limits that were given
  std::optional<uint32_t> burst;
  std::map<std::string, std::string> zero_flags;  // by path: the flags that were given as 0
  bool all_queues = false;
};

bool IsOverrideWord(const std::string& text, const char* word) {
  return absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(text), word);
}

absl::Status WrongOverrideValue(const absl::Status& status) {
  return absl::InvalidArgumentError(
      absl::StrCat(status.message(), ". To follow the queue's limit, write inherit"));
}

// nullopt: the group follows its queue.
absl::StatusOr<std::optional<uint64_t>> ParseCountOverride(const std::string& text) {
  if (IsOverrideWord(text, "inherit")) return std::optional<uint64_t>();
  const bool is_unlimited = IsOverrideWord(text, "none") || IsUnlimitedWord(text);
  const absl::StatusOr<uint64_t> number = ParseNumber(is_unlimited ? "0" : text);
  if (!number.ok()) return WrongOverrideValue(number.status());
  return std::optional(*number);
}

// nullopt after a complaint.
std::optional<v1::JobGroup> SendGroupUpdate(CliContext* context,
                                            const v1::UpdateGroupRequest& request) {
  std::optional<v1::JobGroup> group = context->Call(&v1::Holdfast::Stub::UpdateGroup, request);
  if (!group.has_value()) return std::nullopt;
  if (context->json()) {
    nlohmann::json json = JobGroupJson(*group);
    json["queue"] = request.queue();
    context->PrintJson(json);
  } else {
    const std::string text = GroupOverridesText(group->overrides());
    std::printf("group %s of queue %s: %s\n", ShellWord(request.group()).c_str(),
                ShellWord(request.queue()).c_str(), text.empty() ? "no overrides" : text.c_str());
    std::fflush(stdout);
  }
  return group;
}

absl::StatusOr<v1::GroupOverrides> FetchOverrides(const v1::UpdateGroupRequest& update,
                                                  Client* client) {
  v1::ListGroupsRequest request;
  request.set_queue(update.queue());
  request.set_name(update.group());
  const auto page = client->Call(&v1::Holdfast::Stub::ListGroups, request);
  if (!page.ok() && !absl::IsNotFound(page.status())) return page.status();
  if (!page.ok() || page->groups().empty()) return v1::GroupOverrides();
  return page->groups(0).overrides();
}

// A rate is set as a whole, so the part that was not given comes from the group. False after a
// complaint.
bool CompleteRateOverride(CliContext* context, std::optional<uint32_t> burst,
                          v1::UpdateGroupRequest* request) {
  const auto& paths = request->update_mask().paths();
  const bool has_rate = std::find(paths.begin(), paths.end(), "max_rate") != paths.end();
  v1::RateLimit rate = request->overrides().max_rate();
  if (rate.jobs() == 0 && !burst.has_value()) return true;
  if (!has_rate || !burst.has_value()) {
    const absl::StatusOr<v1::GroupOverrides> current = FetchOverrides(*request, &context->client());
    if (!current.ok()) {
      context->Fail(current.status());
      return false;
    }
    if (!has_rate) rate = current->max_rate();
    rate.set_burst(current->max_rate().burst());
  }
  if (rate.jobs() == 0) {
    context->Misuse(absl::InvalidArgumentError("--burst needs a rate, such as --max-rate 100/s"));
    return false;
  }
  if (burst.has_value()) rate.set_burst(*burst);
  *request->mutable_overrides()->mutable_max_rate() = rate;
  if (!has_rate) request->mutable_update_mask()->add_paths("max_rate");
  return true;
}

bool IsOverriddenAsUnlimited(const v1::GroupOverrides& overrides, const std::string& path) {
  if (path == "max_rate") return overrides.has_max_rate() && overrides.max_rate().jobs() == 0;
  if (path == "max_jobs") return overrides.has_max_jobs() && overrides.max_jobs() == 0;
  return overrides.has_max_reserved() && overrides.max_reserved() == 0;
}

// False after a complaint. A 0 that the group already has passes.
bool CheckZeroLimits(CliContext* context, const OverrideArguments& arguments) {
  if (arguments.zero_flags.empty()) return true;
  const v1::UpdateGroupRequest& request = arguments.request;
  const v1::GroupOverrides current =
      FetchOverrides(request, &context->client()).value_or(v1::GroupOverrides());
  for (const auto& [path, flag] : arguments.zero_flags) {
    if (IsOverriddenAsUnlimited(current, path)) continue;
    return context->Warn(
        kWarnZeroIsUnlimited, request.queue(),
        absl::StrCat(flag, " 0 removes the limit of group ", ShellWord(request.group()), "."));
  }
  return true;
}

void RunGroupSet(CliContext* context, OverrideArguments arguments) {
  if (!CompleteRateOverride(context, arguments.burst, &arguments.request)) return;
  if (arguments.request.update_mask().paths().empty()) {
    return context->Misuse(absl::InvalidArgumentError(
        "queue group set needs --max-reserved, --max-rate, --burst or --max-jobs"));
  }
  if (CheckZeroLimits(context, arguments)) SendGroupUpdate(context, arguments.request);
}

void RunGroupReset(CliContext* context, OverrideArguments arguments) {
  arguments.request.mutable_update_mask()->add_paths("max_reserved");
  arguments.request.mutable_update_mask()->add_paths("max_rate");
  arguments.request.mutable_update_mask()->add_paths("max_jobs");
  SendGroupUpdate(context, arguments.request);
}

template <bool kPaused>
void RunGroupPause(CliContext* context, OverrideArguments arguments) {
  arguments.request.mutable_overrides()->set_paused(kPaused);
  arguments.request.mutable_update_mask()->add_paths("paused");
  v1::UpdateGroupRequest& request = arguments.request;
  if (request.queue().empty() || request.group().empty() != arguments.all_queues) {
    return context->Misuse(absl::InvalidArgumentError(
        "a queue and a group are required, or --all-queues and only a group"));
  }
  if (arguments.all_queues) {
    request.set_group(request.queue());
    return PauseInAllQueues(context, std::move(request));
  }
  const std::optional<v1::JobGroup> group = SendGroupUpdate(context, arguments.request);
  // The node accepts any name, so a typo would otherwise look like a success.
  if (group && group->ready() + group->delayed() + group->reserved() + group->buried() == 0) {
    std::fputs("holdfast: the group has no jobs. If you expected some, check both names\n", stderr);
  }
}

CLI::Option* AddOverrideFlag(CLI::App* command, const char* flag, const char* path,
                             absl::Status (*parse)(const std::string&, v1::GroupOverrides*),
                             OverrideArguments* arguments) {
  const auto store = [flag, path, parse, arguments](const std::string& text) {
    parse(text, arguments->request.mutable_overrides()).IgnoreError();
    arguments->request.mutable_update_mask()->add_paths(path);
    if (IsZeroLimit(text)) arguments->zero_flags[path] = flag;
  };
  return command->add_option_function<std::string>(flag, store)
      ->check([parse](const std::string& text) {
        v1::GroupOverrides unused;
        return Printable(std::string(parse(text, &unused).message()));
      });
}

}  // namespace

absl::Status ParseReservedOverride(const std::string& text, v1::GroupOverrides* overrides) {
  ASSIGN_OR_RETURN(const std::optional<uint64_t> limit, ParseCountOverride(text));
  if (limit.has_value()) overrides->set_max_reserved(*limit);
  return absl::OkStatus();
}

absl::Status ParseJobsOverride(const std::string& text, v1::GroupOverrides* overrides) {
  ASSIGN_OR_RETURN(const std::optional<uint64_t> limit, ParseCountOverride(text));
  if (limit.has_value()) overrides->set_max_jobs(*limit);
  return absl::OkStatus();
}

absl::Status ParseRateOverride(const std::string& text, v1::GroupOverrides* overrides) {
  if (IsOverrideWord(text, "inherit")) return absl::OkStatus();
  const absl::StatusOr<v1::RateLimit> rate = ParseRateLimit(text);
  if (!rate.ok()) return WrongOverrideValue(rate.status());
  *overrides->mutable_max_rate() = *rate;
  return absl::OkStatus();
}

void AddOverrideCommands(CLI::App* queue, CliContext* context) {
  CLI::App* const parent = queue->add_subcommand("group", "Limits or pauses one group of a queue");
  parent->require_subcommand(1);
  const auto arguments = std::make_shared<OverrideArguments>();
  v1::UpdateGroupRequest* const request = &arguments->request;
  const auto add = [&](const char* name, const char* help, auto* run) {
    CLI::App* const command = parent->add_subcommand(name, help);
    command->add_option("queue", *request->mutable_queue(), "Queue")
        ->required()
        ->check(CheckNameArgument);
    command->add_option("group", *request->mutable_group(), "Group")
        ->required()
        ->check(CheckNameArgument);
    return command->callback([context, run, arguments] { run(context, *arguments); });
  };
  CLI::App* const set =
      add("set", "Gives a group its own limits, which replace the queue's limits for groups",
          RunGroupSet);
  AddOverrideFlag(set, "--max-reserved", "max_reserved", ParseReservedOverride, arguments.get())
      ->description(
          "Maximum number of reserved jobs, or unlimited; inherit: the queue's "
          "--group-max-reserved")
      ->type_name("N");
  AddOverrideFlag(set, "--max-rate", "max_rate", ParseRateOverride, arguments.get())
      ->description(
          "Maximum rate of hand-outs, e.g. 100/s or 500/h, or unlimited; inherit: the queue's "
          "--group-max-rate")
      ->type_name("RATE");
  set->add_option("--burst", arguments->burst,
                  "Jobs that --max-rate allows at once after a quiet time; default 1")
      ->check(CLI::Range(1u, kRateJobsMax));
  AddOverrideFlag(set, "--max-jobs", "max_jobs", ParseJobsOverride, arguments.get())
      ->description("Maximum number of jobs, or unlimited; inherit: the queue's --group-max-jobs")
      ->type_name("N");
  add("reset", "Makes a group follow the queue's limits again; a pause stays", RunGroupReset);
  for (CLI::App* const command :
       {add("pause", "Stops handing out a group's jobs; producers can still enqueue",
            RunGroupPause<true>),
        add("resume", "Ends a group's pause", RunGroupPause<false>)}) {
    command->get_option("queue")->required(false)->description(
        "Queue; leave it out with --all-queues");
    command->get_option("group")->required(false);
    command->add_flag("--all-queues", arguments->all_queues, "In every queue, even an empty one");
  }
}

}  // namespace holdfast

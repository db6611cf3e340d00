#include "cli/schedule/schedule_commands.h"

#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/input_file.h"
#include "base/status_macros.h"
#include "cli/flags/context.h"
#include "cli/flags/job_flags.h"
#include "cli/flags/missing_hints.h"
#include "cli/flags/queue_forms.h"
#include "cli/flags/values.h"
#include "cli/output/missing_shards.h"
#include "cli/schedule/schedule_output.h"
#include "client/duration.h"
#include "client/enqueue_options.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"

namespace holdfast {
namespace {

namespace sv1 = schedule::v1;

constexpr size_t kScheduleInputBytesMax = 64 << 10;

struct ScheduleArguments {
  std::string name;
  std::string queue;
  std::string cron;
  std::string time_zone;
  std::optional<absl::Duration> every;
  std::optional<absl::Time> start;

  std::string missed = "one";
  std::optional<absl::Duration> grace;
  bool no_overlap = false;
  std::string body;
  JobFlags job;
  std::vector<std::string> attributes;

  uint32_t count = 5;
  std::string after;
};

template <class Response, class Request>
std::optional<Response> CallSchedules(CliContext* context, const char* method,
                                      const Request& request) {
  return context->Call<Response>(absl::StrCat("/holdfast.schedule.v1.Schedules/", method), request);
}

// An empty queue or name matches all. The list is complete unless `missing` is given. nullopt after
// an error.
std::optional<std::vector<sv1::Schedule>> FindSchedules(CliContext* context,
                                                        const ScheduleArguments& arguments,
                                                        MissingShards* missing = nullptr) {
  std::vector<sv1::Schedule> found;
  sv1::ListSchedulesRequest request;
  request.set_queue(arguments.queue);
  request.set_page_size(1000);
  request.set_allow_partial(missing != nullptr);
  do {
    auto page = CallSchedules<sv1::ListSchedulesResponse>(context, "ListSchedules", request);
    if (!page.has_value()) return std::nullopt;
    if (missing != nullptr) missing->AddFrom(*page);
    for (sv1::Schedule& schedule : *page->mutable_schedules()) {
      if (arguments.name.empty() || schedule.name() == arguments.name)
        found.push_back(std::move(schedule));
    }
    request.set_page_token(page->next_page_token());
  } while (!request.page_token().empty());
  return found;
}

// Without --queue, the name must be unique in the cluster. nullopt after an error.
std::optional<std::string> QueueOfSchedule(CliContext* context,
                                           const ScheduleArguments& arguments) {
  if (!arguments.queue.empty()) return arguments.queue;
  if (arguments.name.empty()) {
    context->Misuse(absl::InvalidArgumentError("the schedule's name is empty"));
    return std::nullopt;
  }
  const auto found = FindSchedules(context, arguments);
  if (!found.has_value()) return std::nullopt;
  if (found->size() == 1) return found->front().queue();
  if (found->empty()) {
    context->Fail(absl::NotFoundError(
        absl::StrCat("there is no schedule '", arguments.name, "'; see holdfast schedule list")));
    ExplainMissingItem(context);
  } else {
    context->Misuse(absl::InvalidArgumentError(
        absl::StrCat(found->size(), " queues have a schedule '", arguments.name,
                     "'; choose one, as in --queue ", found->front().queue())));
  }
  return std::nullopt;
}

template <class Request, class Response>
std::optional<Response> CallOnSchedule(CliContext* context, const char* method,
                                       const ScheduleArguments& arguments) {
  const std::optional<std::string> queue = QueueOfSchedule(context, arguments);
  if (!queue.has_value()) return std::nullopt;
  Request request;
  request.set_queue(*queue);
  request.set_name(arguments.name);
  return CallSchedules<Response>(context, method, request);
}

template <class Response>
void PrintSchedule(CliContext* context, const std::optional<Response>& response) {
  if (!response.has_value()) return;
  nlohmann::json json = ScheduleJson(response->schedule());
  google::protobuf::RepeatedPtrField<sv1::Tick> ticks;
  if constexpr (requires { response->ticks(); }) {
    ticks = response->ticks();
    json["ticks"] = TicksJson(ticks);
  }
  if constexpr (requires { response->created(); }) json["created"] = response->created();
  if (context->json()) return context->PrintJson(json);
  std::fputs(ScheduleText(response->schedule(), ticks).c_str(), stdout);
}

absl::Status ReadTimingFlags(const ScheduleArguments& arguments, sv1::Timing* timing) {
  if (arguments.cron.empty() && !arguments.every.has_value()) {
    return absl::InvalidArgumentError(
        "a schedule needs --cron, as in --cron \"0 3 * * *\", or --every, as in --every 90s");
  }
  timing->set_cron(arguments.cron);
  timing->set_time_zone(arguments.time_zone);
  if (arguments.every.has_value()) *timing->mutable_every() = ToProto(*arguments.every);
  if (arguments.start.has_value()) *timing->mutable_start_time() = ToTimestamp(*arguments.start);
  return absl::OkStatus();
}

absl::Status ReadScheduledJobFlags(const ScheduleArguments& arguments, v1::JobSpec* job) {
  arguments.job.Fill(job);
  for (const std::string& text : arguments.attributes) {
    ASSIGN_OR_RETURN(const auto attribute, ParseAttribute(text));
    (*job->mutable_attributes())[attribute.first] = attribute.second;
  }
  RETURN_IF_ERROR(CheckJobText(*job));
  job->set_body(arguments.body);
  if (arguments.body == "-") {
    ASSIGN_OR_RETURN(*job->mutable_body(),
                     InputFile::StandardInput().ReadAll(kScheduleInputBytesMax));
  }
  return absl::OkStatus();
}

void RunScheduleSet(CliContext* context, const ScheduleArguments& arguments) {
  sv1::PutScheduleRequest request;
  absl::Status status = ReadTimingFlags(arguments, request.mutable_timing());
  if (status.ok()) status = ReadScheduledJobFlags(arguments, request.mutable_job());
  if (!status.ok()) return context->Misuse(status);
  request.set_queue(arguments.queue);
  request.set_name(arguments.name);
  sv1::MissedTicks missed = sv1::MISSED_TICKS_UNSPECIFIED;
  sv1::MissedTicks_Parse("MISSED_TICKS_" + absl::AsciiStrToUpper(arguments.missed), &missed);
  request.set_missed(missed);
  if (arguments.grace.has_value()) *request.mutable_grace() = ToProto(*arguments.grace);
  request.set_no_overlap(arguments.no_overlap);
  PrintSchedule(context, CallSchedules<sv1::PutScheduleResponse>(context, "PutSchedule", request));
}

void RunSchedulePreview(CliContext* context, const ScheduleArguments& arguments) {
  sv1::PreviewScheduleRequest request;
  const absl::Status status = ReadTimingFlags(arguments, request.mutable_timing());
  if (!status.ok()) return context->Misuse(status);
  request.set_count(arguments.count);
  if (!arguments.after.empty()) {
    absl::Time after;
    if (!absl::ParseTime(absl::RFC3339_full, arguments.after, &after, nullptr) &&
        !absl::ParseTime("%Y-%m-%d", arguments.after, &after, nullptr)) {
      return context->Misuse(absl::InvalidArgumentError(
          absl::StrCat("--after '", arguments.after,
                       "' is not a time like 2027-03-27 or 2027-03-27T12:00:00+01:00")));
    }
    *request.mutable_after_time() = ToTimestamp(after);
  }
  const auto response =
      CallSchedules<sv1::PreviewScheduleResponse>(context, "PreviewSchedule", request);
  if (!response.has_value()) return;
  if (context->json()) return context->PrintJson(TicksJson(response->ticks()));
  for (const sv1::Tick& tick : response->ticks()) std::puts(tick.local_time().c_str());
}

void RunScheduleList(CliContext* context, const ScheduleArguments& arguments) {
  MissingShards missing(context);
  const auto schedules = FindSchedules(context, arguments, &missing);
  if (!schedules.has_value()) return;
  if (context->json()) {
    nlohmann::json list = nlohmann::json::array();
    for (const sv1::Schedule& schedule : *schedules) list.push_back(ScheduleJson(schedule));
    return context->PrintJson(list);
  }
  std::fputs(ScheduleListText(*schedules).c_str(), stdout);
}

void RunScheduleGet(CliContext* context, const ScheduleArguments& arguments) {
  PrintSchedule(context, CallOnSchedule<sv1::GetScheduleRequest, sv1::GetScheduleResponse>(
                             context, "GetSchedule", arguments));
}

void RunSchedulePause(CliContext* context, const ScheduleArguments& arguments) {
  PrintSchedule(context, CallOnSchedule<sv1::PauseScheduleRequest, sv1::PauseScheduleResponse>(
                             context, "PauseSchedule", arguments));
}

void RunScheduleResume(CliContext* context, const ScheduleArguments& arguments) {
  PrintSchedule(context, CallOnSchedule<sv1::ResumeScheduleRequest, sv1::ResumeScheduleResponse>(
                             context, "ResumeSchedule", arguments));
}

void RunScheduleNow(CliContext* context, const ScheduleArguments& arguments) {
  const auto run = CallOnSchedule<sv1::RunScheduleRequest, sv1::RunScheduleResponse>(
      context, "RunSchedule", arguments);
  if (!run.has_value()) return;
  if (context->json())
    return context->PrintJson({{"job_id", run->job_id()}, {"skipped", run->skipped()}});
  std::puts(
      absl::StrCat(run->job_id(), run->skipped() ? " (an earlier job; nothing was added)" : "")
          .c_str());
}

void RunScheduleDelete(CliContext* context, const ScheduleArguments& arguments) {
  const auto deleted = CallOnSchedule<sv1::DeleteScheduleRequest, sv1::DeleteScheduleResponse>(
      context, "DeleteSchedule", arguments);
  if (deleted.has_value() && context->json()) context->PrintJson({{"deleted", true}});
}

void AddTimingFlags(CLI::App* command, ScheduleArguments* arguments) {
  CLI::Option* const cron = command->add_option(
      "--cron", arguments->cron,
      "In quotes: \"[SECOND] MINUTE HOUR DAY MONTH WEEKDAY\", or a shortcut such as @daily. "
      "The day L is the last of the month");
  command
      ->add_option("--time-zone", arguments->time_zone,
                   "IANA time zone, such as Europe/Berlin; default UTC")
      ->needs(cron);
  AddDuration(command, "--every", &arguments->every, "A fixed interval, from 1s to 366d")
      ->excludes(cron);
  AddTimeOption(command, "--start", &arguments->start, "The first tick of --every")
      ->needs("--every");
}

void AddScheduleSetFlags(CLI::App* command, ScheduleArguments* arguments) {
  command->add_option("name", arguments->name, "Schedule")->required();
  command->add_option("body", arguments->body,
                      "The jobs' body; '-' reads it from standard input; default: empty");
  command->add_option("--queue", arguments->queue, "The queue that receives the jobs")->required();
  AddTimingFlags(command, arguments);
  command
      ->add_option("--missed", arguments->missed,
                   "How many of the missed ticks run after an outage")
      ->capture_default_str()
      ->check(CLI::IsMember({"one", "all", "none"}));
  AddDuration(command, "--grace", &arguments->grace,
              "How late a tick may be before --missed applies; default 60s");
  command->add_flag("--no-overlap", arguments->no_overlap,
                    "Skip a tick while the previous job is waiting or running");
  arguments->job.AddToSchedule(command);
  command->add_option("--attribute", arguments->attributes, "NAME=VALUE; may be repeated")
      ->allow_extra_args(false);
}

}  // namespace

void AddScheduleCommands(CLI::App* app, CliContext* context) {
  CLI::App* const group = app->add_subcommand("schedule", "Manages recurring jobs");
  group->require_subcommand(1);
  const auto arguments = std::make_shared<ScheduleArguments>();
  const auto add = [&](const char* name, const char* help,
                       void (*run)(CliContext*, const ScheduleArguments&)) {
    return group->add_subcommand(name, help)->callback([context, arguments, run] {
      run(context, *arguments);
    });
  };
  AddScheduleSetFlags(add("set", "Creates a schedule or replaces its definition", RunScheduleSet),
                      arguments.get());

  CLI::App* const preview =
      add("preview", "Prints the next runs of a timing without saving it", RunSchedulePreview);
  AddTimingFlags(preview, arguments.get());
  preview->add_option("--count", arguments->count, "Number of runs")
      ->capture_default_str()
      ->check(CLI::Range(1u, 100u));
  preview->add_option("--after", arguments->after,
                      "A date in UTC, or a time in RFC 3339; default: now");

  CLI::App* const list = add("list", "Lists schedules", RunScheduleList);
  AddQueueWord(list);
  list->add_option("--queue", arguments->queue, "Only those of this queue");
  for (CLI::App* const command :
       {add("get", "Shows a schedule and its next runs", RunScheduleGet),
        add("pause", "Stops a schedule's ticks", RunSchedulePause),
        add("resume", "Continues with the next tick from now", RunScheduleResume),
        add("run", "Enqueues a schedule's job now and prints its id", RunScheduleNow),
        add("delete", "Deletes a schedule; its jobs stay", RunScheduleDelete)}) {
    AddQueueWord(command);
    command->add_option("name", arguments->name, "Schedule")->required();
    command->add_option("--queue", arguments->queue,
                        "Its queue; needed if several queues use the name");
  }
}

}  // namespace holdfast

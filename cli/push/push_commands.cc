#include "cli/push/push_commands.h"

#include <cstdint>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "cli/flags/context.h"
#include "cli/flags/job_key.h"
#include "cli/push/push_flags.h"
#include "cli/push/push_output.h"
#include "cli/push/push_requests.h"
#include "cli/push/subscribe_commands.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "server/services/push/settings/push_secret.h"

namespace holdfast {
namespace {

struct PushArguments {
  std::string queue;
  bool show_secrets = false;
  uint64_t job = 0;
  std::optional<v1::JobKey> key;
  std::optional<std::string> secret_owner;  // a subscriber's name
  std::optional<std::string> secret_file;
  std::optional<absl::Duration> keep_old;
  std::string ack;
  std::string subscriber;
};

void PrintPushResult(const CliContext& context, const nlohmann::json& json,
                     const std::string& text) {
  if (context.json()) return context.PrintJson(json);
  std::fputs(text.c_str(), stdout);
}

std::string NotPushingText(const std::string& queue) {
  return absl::StrCat("queue ", Printable(queue), " does not push\n");
}

void RunPushShow(CliContext* context, const PushArguments& arguments) {
  push::v1::GetPushRequest request;
  request.set_queue(arguments.queue);
  request.set_show_secrets(arguments.show_secrets);
  request.set_show_activity(true);
  const auto response =
      context->Call<push::v1::GetPushResponse>(PushMethodPath("GetPush"), request);
  if (!response.has_value()) return;
  nlohmann::json json = {{"queue", arguments.queue}, {"pushes", response->has_settings()}};
  if (!response->has_settings()) {
    return PrintPushResult(*context, json, NotPushingText(arguments.queue));
  }
  json["push"] = PushSettingsJson(response->settings());
  json["version"] = response->version();
  json["activities"] = PushActivitiesJson(*response);
  if (response->has_progress()) json["progress"] = PushProgressJson(response->progress());
  PrintPushResult(*context, json, PushSettingsText(*context, arguments.queue, *response));
}

void RunPushStatus(CliContext* context, const PushArguments& arguments) {
  const std::optional<uint64_t> id = ResolveJobId(context, arguments.job, arguments.key);
  if (!id.has_value()) return;
  push::v1::GetPushStatusRequest request;
  request.set_job_id(*id);
  const auto response =
      context->Call<push::v1::GetPushStatusResponse>(PushMethodPath("GetPushStatus"), request);
  if (!response.has_value()) return;
  PrintPushResult(
      *context,
      {{"id", *id}, {"queue", response->queue()}, {"statuses", PushStatusesJson(*response)}},
      response->statuses().empty()
          ? absl::StrCat("job ", *id, " of queue ", Printable(response->queue()),
                         " has no subscribers\n")
          : PushStatusesText(*context, *response));
}

void RunPushRotate(CliContext* context, const PushArguments& arguments) {
  // The secret is made here, so that a retry of the call adds no further one.
  const absl::StatusOr<std::string> secret =
      arguments.secret_file.has_value()
          ? ReadPushSecretFile("--secret-file", *arguments.secret_file)
          : PushSecretText(RandomPushKey());
  if (!secret.ok()) return context->Misuse(secret.status());
  absl::StatusOr<PushSecretMessages> secrets =
      SendPushRotation({.queue = arguments.queue,
                        .subscriber = arguments.secret_owner,
                        .secret = *secret,
                        .keep_old = arguments.keep_old},
                       &context->client());
  if (!secrets.ok()) {
    context->Fail(secrets.status());
    if (absl::StrContains(secrets.status().message(), "has a secret for each subscriber")) {
      std::fputs("holdfast: add --subscriber NAME\n", stderr);
    }
    return;
  }
  // Output ends up in logs, so it has only a secret that the user does not know yet.
  for (push::v1::PushSecret& each : *secrets) {
    if (arguments.secret_file.has_value() || each.has_expire_time()) each.clear_secret();
  }
  nlohmann::json json = {{"queue", arguments.queue}, {"secrets", PushSecretsJson(*secrets)}};
  if (arguments.secret_owner.has_value()) json["subscriber"] = *arguments.secret_owner;
  PrintPushResult(*context, json, PushSecretsText(*secrets));
}

void RunPushAck(CliContext* context, const PushArguments& arguments) {
  push::v1::AckPushRequest request;
  request.set_ack(arguments.ack);
  request.set_subscriber(arguments.subscriber);
  if (context->Call<push::v1::AckPushResponse>(PushMethodPath("AckPush"), request).has_value()) {
    PrintPushResult(*context, {{"result", "acknowledged"}}, "acknowledged\n");
  }
}

void RunPushOff(CliContext* context, const PushArguments& arguments) {
  if (StopPushing(context, arguments.queue)) {
    PrintPushResult(*context, {{"queue", arguments.queue}, {"pushes", false}},
                    NotPushingText(arguments.queue));
  }
}

}  // namespace

void AddPushCommands(CLI::App* app, CliContext* context) {
  CLI::App* const group = app->add_subcommand(
      "push", "Manages queues that deliver their jobs; start with holdfast push subscribe");
  group->require_subcommand(1);
  const auto arguments = std::make_shared<PushArguments>();
  const auto add = [&](const char* name, const char* help,
                       void (*run)(CliContext*, const PushArguments&)) {
    return group->add_subcommand(name, help)->callback([context, arguments, run] {
      run(context, *arguments);
    });
  };
  CLI::App* const show = add(
      "show", "Shows a queue's push settings, and each subscriber's pace and hold", RunPushShow);
  AddSubscribeCommands(group, context);
  CLI::App* const status =
      add("status", "Shows how far each subscriber is with a job", RunPushStatus);
  status->add_option("id", arguments->job, "The job's id")
      ->check(CLI::Range(uint64_t{1}, UINT64_MAX));
  AddJobKeyFlags(status, &arguments->key)->excludes("id");
  CLI::App* const rotate =
      add("rotate", "Adds a new signing secret, and sets an end for the others", RunPushRotate);
  CLI::App* const ack = add("ack", "Finishes a job that a receiver accepted with 202", RunPushAck);
  CLI::App* const off =
      add("off", "Stops pushing, and forgets the settings and secrets; the jobs stay", RunPushOff);
  for (CLI::App* const command : {show, rotate, off}) {
    command->add_option("queue", arguments->queue, "Queue")->required();
  }
  show->add_flag("--secrets", arguments->show_secrets,
                 "Also show secrets, header values and whole URLs");
  rotate
      ->add_option_function<std::string>(
          "--secret-file", [arguments](const std::string& path) { arguments->secret_file = path; },
          "A file with the new secret (whsec_...), or - for standard input; default: a random one")
      ->type_name("FILE");
  rotate
      ->add_option_function<std::string>(
          "--subscriber", [arguments](const std::string& name) { arguments->secret_owner = name; },
          "The subscriber whose secret to rotate, with --push-secret-per-subscriber")
      ->type_name("NAME");
  AddDuration(rotate, "--keep-old", &arguments->keep_old,
              "How long the earlier secrets still sign; default 24h");
  ack->add_option("ack", arguments->ack, "The value of the request's header Holdfast-Ack")
      ->required();
  ack->add_option("--subscriber", arguments->subscriber,
                  "The value of its header Holdfast-Subscriber; needed if there are several");
}

}  // namespace holdfast

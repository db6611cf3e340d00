#include "cli/push/subscribe_commands.h"

#include <cstddef>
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
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/flags/values.h"
#include "cli/push/push_output.h"
#include "cli/push/push_requests.h"
#include "cli/push/subscriber_flags.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "server/net/http_client/push_url.h"

namespace holdfast {
namespace {

struct SubscribeArguments {
  std::string queue;
  std::string subscriber;
  std::string name;
  std::vector<std::string> headers;
  std::vector<std::string> values;
  std::vector<std::string> prefixes;
};

enum class MatchFlagKind : uint8_t { kValues, kPrefixes };

// Splits at commas, and drops the spaces around each item. A backslash protects a comma, a space or
// another backslash.
std::vector<std::string> SplitMatchItems(const std::string& text) {
  std::vector<std::string> items(1);
  size_t spaces = 0;  // that count only if more of the item follows
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == ',') {
      items.emplace_back();
      spaces = 0;
    } else if (text[at] == ' ') {
      if (!items.back().empty()) ++spaces;
    } else {
      if (text[at] == '\\' && text.find_first_of(", \\", at + 1) == at + 1) ++at;
      items.back().append(std::exchange(spaces, 0), ' ').push_back(text[at]);
    }
  }
  return items;
}

push::v1::AttributeMatch* MatchOnAttribute(const std::string& attribute,
                                           push::v1::Subscriber* subscriber) {
  for (push::v1::AttributeMatch& match : *subscriber->mutable_match()) {
    if (match.attribute() == attribute) return &match;
  }
  push::v1::AttributeMatch* const match = subscriber->add_match();
  match->set_attribute(attribute);
  return match;
}

absl::Status AddMatchFlag(MatchFlagKind kind, const std::string& text,
                          push::v1::Subscriber* subscriber) {
  const bool is_prefix = kind == MatchFlagKind::kPrefixes;
  const char* const flag = is_prefix ? "--match-prefix" : "--match";
  if (!IsUtf8(text)) return WrongPushFlag(flag, "is not UTF-8");
  const size_t equals = text.find('=');
  std::string attribute = text.substr(0, equals);
  absl::StripAsciiWhitespace(&attribute);
  if (equals == std::string::npos || attribute.empty()) {
    return WrongPushFlag(flag, "write ATTRIBUTE=TEXT, such as type=paid,refunded");
  }
  push::v1::AttributeMatch* const match = MatchOnAttribute(attribute, subscriber);
  const std::vector<std::string> items = SplitMatchItems(text.substr(equals + 1));
  for (const std::string& item : items) {
    if (item.empty() && !(is_prefix && items.size() == 1)) {
      return WrongPushFlag(flag, absl::StrCat("'", text, "' has an empty value"));
    }
    *(is_prefix ? match->add_prefixes() : match->add_values()) = item;
  }
  return absl::OkStatus();
}

absl::StatusOr<push::v1::Subscriber> SubscriberOfFlags(const SubscribeArguments& arguments) {
  ASSIGN_OR_RETURN(push::v1::Subscriber subscriber,
                   ParsePushTarget("subscriber", arguments.subscriber, arguments.queue));
  if (!arguments.name.empty()) {
    if (!subscriber.name().empty()) return WrongPushFlag("--name", "excludes NAME= in the target");
    subscriber.set_name(arguments.name);
  }
  std::vector<PushHeaderFlag> headers;
  for (const std::string& text : arguments.headers) {
    if (subscriber.url().empty()) return WrongPushFlag("--header", "works only with a URL");
    RETURN_IF_ERROR(AddPushHeaderFlag("--header", text, &headers));
  }
  for (const PushHeaderFlag& header : headers) SetSubscriberHeader(header, &subscriber);
  for (const std::string& text : arguments.values) {
    RETURN_IF_ERROR(AddMatchFlag(MatchFlagKind::kValues, text, &subscriber));
  }
  for (const std::string& text : arguments.prefixes) {
    RETURN_IF_ERROR(AddMatchFlag(MatchFlagKind::kPrefixes, text, &subscriber));
  }
  return subscriber;
}

void RunPushSubscribe(CliContext* context, const SubscribeArguments& arguments) {
  const absl::StatusOr<push::v1::Subscriber> wanted = SubscriberOfFlags(arguments);
  if (!wanted.ok()) return context->Misuse(wanted.status());
  push::v1::PutSubscriberRequest request;
  request.set_queue(arguments.queue);
  *request.mutable_subscriber() = *wanted;
  const auto response = context->client().Call<push::v1::PutSubscriberResponse>(
      PushMethodPath("PutSubscriber"), request);
  if (!response.ok()) return context->Fail(response.status());
  // The output leaves out the URL and the headers, which may be secret.
  const push::v1::Subscriber& stored = response->subscriber();
  const std::string queue = ShellWord(arguments.queue);
  if (context->json()) {
    context->PrintJson({{"queue", arguments.queue},
                        {"name", stored.name()},
                        {"match", PushFilterJson(stored)},
                        {"created", response->created()},
                        {"version", response->version()}});
  } else {
    std::printf("subscriber %s of queue %s %s\n%s", ShellWord(stored.name()).c_str(), queue.c_str(),
                response->created() ? "added" : "updated",
                stored.match().empty() ? "  match: all jobs\n" : PushFilterText(stored).c_str());
    std::fflush(stdout);
  }
  if (!response->created() || stored.url().empty()) return;
  std::fprintf(stderr,
               "holdfast: to see the secret that signs the requests: holdfast push show %s "
               "--secrets\n",
               queue.c_str());
}

// The name of the subscriber that `text` means. That is a name, or a target as `subscribe` takes
// it. Empty: no subscriber has that target.
absl::StatusOr<std::string> FindSubscriberName(const std::string& text, Client* client,
                                               const std::string& queue) {
  const absl::StatusOr<push::v1::Subscriber> target = ParsePushTarget("subscriber", text, queue);
  if (!target.ok()) return text;
  const std::string url = DefaultNameOfUrl(target->url());
  push::v1::GetPushRequest request;
  request.set_queue(queue);
  const auto stored = client->Call<push::v1::GetPushResponse>(PushMethodPath("GetPush"), request);
  // Without the permission to inspect the queue, the default name is the best guess.
  if (absl::IsPermissionDenied(stored.status()) || absl::IsNotFound(stored.status())) {
    return target->name().empty() ? url + target->queue() : target->name();
  }
  RETURN_IF_ERROR(stored.status());
  std::vector<std::string> names;
  for (const push::v1::Subscriber& each : stored->settings().subscribers()) {
    if (each.name() == text) return text;
    if (!target->name().empty() && each.name() != target->name()) continue;
    if (each.url() == url && each.queue() == target->queue()) names.push_back(each.name());
  }
  if (names.size() <= 1) return names.empty() ? "" : names.front();
  return absl::FailedPreconditionError(absl::StrCat(
      "several subscribers have that target. Name one of them: ", absl::StrJoin(names, ", ")));
}

// A line that says what removing the subscriber does to its backlog. Empty if it has none, or the
// node does not show it. The removal must work without the permission to inspect the queue.
std::string RemovedBacklogNote(const std::string& name, Client* client, const std::string& queue) {
  push::v1::GetPushRequest request;
  request.set_queue(queue);
  request.set_show_activity(true);
  const auto stored = client->Call<push::v1::GetPushResponse>(PushMethodPath("GetPush"), request);
  if (!stored.ok()) return "";
  const char* fate = "";
  if (stored->settings().subscribers_size() == 1) {
    fate = ". The queue's jobs wait for a new subscriber";
  } else if (stored->settings().mode() == push::v1::PUSH_MODE_UNICAST) {
    fate = ". The queue's jobs go to the other subscribers that match";
  }
  for (const push::v1::SubscriberBacklog& backlog : stored->progress().backlogs()) {
    if (backlog.subscriber() != name || backlog.jobs() == 0) continue;
    return absl::StrCat("holdfast: ended ", stored->progress().estimated() ? "about " : "",
                        backlog.jobs(), " pending ",
                        backlog.jobs() == 1 ? "delivery" : "deliveries", " to ", ShellWord(name),
                        fate, "\n");
  }
  return "";
}

void RunPushUnsubscribe(CliContext* context, const SubscribeArguments& arguments) {
  const absl::StatusOr<std::string> name =
      FindSubscriberName(arguments.subscriber, &context->client(), arguments.queue);
  if (!name.ok()) return context->Fail(name.status());
  bool deleted = false;
  if (!name->empty()) {
    const std::string note = RemovedBacklogNote(*name, &context->client(), arguments.queue);
    push::v1::DeleteSubscriberRequest request;
    request.set_queue(arguments.queue);
    request.set_name(*name);
    const auto response = context->client().Call<push::v1::DeleteSubscriberResponse>(
        PushMethodPath("DeleteSubscriber"), request);
    if (!response.ok()) return context->Fail(response.status());
    deleted = response->deleted();
    if (deleted) std::fputs(note.c_str(), stderr);
  }
  const std::string queue = ShellWord(arguments.queue);
  if (context->json()) {
    context->PrintJson({{"queue", arguments.queue}, {"name", *name}, {"deleted", deleted}});
  } else if (deleted) {
    std::printf("subscriber %s of queue %s removed\n", ShellWord(*name).c_str(), queue.c_str());
  } else {
    std::printf("queue %s has no subscriber %s\n", queue.c_str(),
                name->empty() ? "with that target" : ShellWord(*name).c_str());
  }
}

}  // namespace

void AddSubscribeCommands(CLI::App* parent, CliContext* context) {
  const auto arguments = std::make_shared<SubscribeArguments>();
  const auto add = [&](const char* name, const char* help, auto* run) {
    CLI::App* const command = parent->add_subcommand(name, help);
    command->add_option("queue", arguments->queue, "The queue that pushes")
        ->required()
        ->check(CheckNameArgument);
    return command->callback([context, run, arguments] { run(context, *arguments); });
  };
  CLI::App* const subscribe = add(
      "subscribe", "Adds one subscriber, or replaces the one with the same name", RunPushSubscribe);
  subscribe->add_option("subscriber", arguments->subscriber, "A URL, or queue:NAME")->required();
  subscribe
      ->add_option("--name", arguments->name,
                   "The subscriber's name; default: its queue, or its URL without the query")
      ->check(CheckNameArgument);
  AddPushListFlag(subscribe, "--match", &arguments->values,
                  "Only jobs whose attribute NAME has one of these values, such as "
                  "type=paid,refunded; may be repeated. A backslash protects a comma in a value")
      ->type_name("NAME=VALUES");
  AddPushListFlag(subscribe, "--match-prefix", &arguments->prefixes,
                  "Like --match, for the beginnings of values; may be repeated")
      ->type_name("NAME=PREFIXES");
  AddPushListFlag(subscribe, "--header", &arguments->headers,
                  "'NAME: VALUE' for each request, or @FILE with such lines; may be repeated")
      ->type_name("HEADER");
  add("unsubscribe", "Removes one subscriber. After the last one, the jobs wait",
      RunPushUnsubscribe)
      ->add_option("subscriber", arguments->subscriber, "Its name, its URL, or queue:NAME")
      ->required()
      ->check(CheckNameArgument);
}

}  // namespace holdfast

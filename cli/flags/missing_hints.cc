#include "cli/flags/missing_hints.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/closest_name.h"
#include "base/printable.h"
#include "cli/flags/own_access.h"
#include "cli/flags/queue_forms.h"
#include "queue/model/command.h"

namespace holdfast {
namespace {

constexpr size_t kHintedQueuesMax = 3;
constexpr uint32_t kHintPageSize = 1000;

void PrintMissingHint(const std::string& text) {
  std::fflush(stdout);
  std::fprintf(stderr, "holdfast: %s\n", Printable(text).c_str());
}

std::vector<std::string> QueuesToHintAt(const CliContext& context) {
  std::vector<std::string> queues =
      TypedValuesOf(context.app(), {"queue", "--queue", "subject", "source", "target", "--to"});
  std::erase_if(queues, [](const std::string& queue) { return !IsValidQueueName(queue); });
  queues.resize(std::min(queues.size(), kHintedQueuesMax));
  return queues;
}

// The permissions with which the command finds something. Any one of them is enough.
std::vector<auth::Permission> PermissionsToFind(const CLI::App& app, const OwnAccess& access) {
  using auth::Permission;
  const std::string name = TypedCommandName(app);
  const auto is = [&name](const std::vector<std::string>& names) {
    return std::ranges::count(names, name) > 0;
  };
  if (is({"delete", "release", "touch", "bury", "complete", "jobs finish", "push ack"})) {
    return {Permission::kWork};
  }
  if (name == "jobs send" || name.starts_with("pending ")) return {Permission::kEnqueue};
  if (is({"enqueue", "jobs wait"})) return {Permission::kInspect, Permission::kEnqueue};
  if (is({"jobs cancel", "jobs delete"}) && !TypedValuesOf(app, {"--queue"}).empty()) {
    return {Permission::kManage, Permission::kEnqueue};
  }
  // An edit reads the job first.
  if (is({"jobs cancel", "jobs delete", "jobs kick", "jobs rerun", "task cancel"}) ||
      (name == "jobs edit" && access.permissions.MayAll(Permission::kInspect))) {
    return {Permission::kManage};
  }
  if (name.starts_with("task ")) return {Permission::kInspect, Permission::kManage};
  return {Permission::kInspect};
}

// A hint must not wait for a leader.
absl::StatusOr<v1::ListQueuesResponse> ListQueuesForHint(v1::ListQueuesRequest request,
                                                         Client* client) {
  if (request.page_size() == 0) request.set_page_size(kHintPageSize);
  request.set_stale(true);
  request.set_allow_partial(true);
  return client->Call(&v1::Holdfast::Stub::ListQueues, request);
}

// False also if that is not known.
bool IsQueueCertainlyMissing(const std::string& queue, const OwnAccess& access, Client* client) {
  if (!access.permissions.May(auth::Permission::kInspect, queue)) return false;
  v1::ListQueuesRequest request;
  request.set_prefix(queue);
  request.set_page_size(1);
  const auto page = ListQueuesForHint(request, client);
  if (!page.ok() || !page->missing_shards().empty()) return false;
  return page->queues().empty() ? page->next_page_token().empty() : page->queues(0).name() != queue;
}

// nullopt: no name is close, or the queue exists.
std::optional<std::string> QueueMeantBy(const std::string& typed, const OwnAccess& access,
                                        Client* client) {
  // If one page does not hold all queues, ask for each half of the name: a typo spoils only one.
  std::vector<v1::ListQueuesRequest> requests(3);
  requests[1].set_prefix(typed.substr(0, typed.size() / 2));
  requests[2].set_search(typed.substr(typed.size() / 2));
  std::vector<std::string> names;
  for (size_t i = 0; i < requests.size(); ++i) {
    const auto page = ListQueuesForHint(requests[i], client);
    if (!page.ok()) break;
    for (const v1::Queue& queue : page->queues()) names.push_back(queue.name());
    if (i == 0 && page->next_page_token().empty()) break;
  }
  if (std::ranges::count(names, typed) > 0) return std::nullopt;
  // A producer or a worker may list no queue, but its permissions name some.
  for (const auth::QueuePattern& pattern : access.permissions.KnownPatterns()) {
    if (!pattern.is_prefix && pattern.stem != typed) names.push_back(pattern.stem);
  }
  return ClosestName(typed, names);
}

void SayIfQueuesAreMissing(CliContext* context, const OwnAccess& access) {
  for (const std::string& queue : QueuesToHintAt(*context)) {
    if (!IsQueueCertainlyMissing(queue, access, &context->client())) continue;
    const std::optional<std::string> meant = QueueMeantBy(queue, access, &context->client());
    const std::string question = meant ? absl::StrCat("; did you mean '", *meant, "'?") : "";
    PrintMissingHint(absl::StrCat("there is no queue '", queue, "'", question));
  }
}

}  // namespace

void ExplainMissingQueue(CliContext* context) {
  const absl::StatusOr<OwnAccess> access = FetchOwnAccess(&context->client());
  if (!access.ok()) return;
  const std::vector<std::string> queues = QueuesToHintAt(*context);
  const auto knows = [&access](const std::string& queue) {
    return access->permissions.Knows(queue);
  };
  if (!std::ranges::all_of(queues, knows)) {
    PrintMissingHint(absl::StrCat(
        "'", access->name, "' has no permission for that queue, which may exist. It has only ",
        absl::StrJoin(access->permissions.entries(), ", ")));
  }
  for (const std::string& queue : queues) {
    if (const std::string hint = HintAtJobCommand(context->app(), queue); !hint.empty()) {
      PrintMissingHint(context->Pastable(absl::StrCat(queue, " was read as a queue. ", hint)));
    } else if (const auto meant = QueueMeantBy(queue, *access, &context->client())) {
      PrintMissingHint(absl::StrCat("did you mean '", *meant, "'?"));
    }
  }
}

void SayIfQueueIsMissing(CliContext* context) {
  const absl::StatusOr<OwnAccess> access = FetchOwnAccess(&context->client());
  if (access.ok()) SayIfQueuesAreMissing(context, *access);
}

void SayIfQueueLooksMistyped(CliContext* context) {
  Client::Options options = context->client().options();
  options.timeout = std::min(options.timeout, absl::Seconds(1));
  options.on_notice = nullptr;
  Client client(options);
  const absl::StatusOr<OwnAccess> access = FetchOwnAccess(&client);
  if (!access.ok()) return;
  const std::vector<std::string> typed = TypedValuesOf(context->app(), {"queue"});
  for (const std::string& queue : QueuesToHintAt(*context)) {
    if (!IsQueueCertainlyMissing(queue, *access, &client)) continue;
    const std::optional<std::string> meant = QueueMeantBy(queue, *access, &client);
    if (!meant.has_value() || std::ranges::count(typed, *meant) > 0) continue;
    PrintMissingHint(absl::StrCat("waiting for the queue '", queue,
                                  "', which does not exist yet; did you mean '", *meant, "'?"));
  }
}

void ExplainMissingItem(CliContext* context, const std::string& message) {
  const absl::StatusOr<OwnAccess> access = FetchOwnAccess(&context->client());
  if (!access.ok()) {
    std::fputs(message.c_str(), stderr);
    return;
  }
  const std::vector<auth::Permission> needed = PermissionsToFind(context->app(), *access);
  const std::vector<std::string> queues = TypedValuesOf(context->app(), {"queue", "--queue"});
  const bool is_allowed = std::ranges::any_of(needed, [&](auth::Permission permission) {
    return queues.empty() ? access->permissions.MayAll(permission)
                          : access->permissions.May(permission, queues.front());
  });
  if (!is_allowed && !queues.empty()) {
    return PrintMissingHint(absl::StrCat("'", access->name, "' lacks the permission ",
                                         auth::NameOf(needed.front()), ":", queues.front()));
  }
  std::fputs(message.c_str(), stderr);
  if (!queues.empty()) SayIfQueuesAreMissing(context, *access);
  if (is_allowed) return;
  std::vector<std::string> limits;
  for (const auth::Permission permission : needed) {
    if (access->permissions.MayAny(permission)) limits.push_back(access->LimitText(permission));
  }
  PrintMissingHint(limits.empty()
                       ? access->LimitText(needed.front())
                       : "it may be in another queue: " + absl::StrJoin(limits, ", and "));
}

void ExplainEmptyList(CliContext* context) {
  const absl::StatusOr<OwnAccess> access = FetchOwnAccess(&context->client());
  if (!access.ok()) return;
  for (const auth::Permission permission : PermissionsToFind(context->app(), *access)) {
    if (access->permissions.MayAny(permission)) return;
  }
  PrintMissingHint(access->LimitText(auth::Permission::kInspect) + ", so it sees no queue");
}

}  // namespace holdfast

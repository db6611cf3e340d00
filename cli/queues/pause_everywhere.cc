#include "cli/queues/pause_everywhere.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "proto/holdfast/manage/v1/manage.pb.h"

namespace holdfast {
namespace {

constexpr int kListedQueuesOfWorkerMax = 32;  // manage.proto

// A queue without options disappears soon after it is drained, although it is still in use.
void AddQueuesOfWorkers(Client* client, std::set<std::string>* names) {
  manage::v1::ListWorkersRequest request;
  request.set_limit(1000);
  const auto list = client->Call<manage::v1::ListWorkersResponse>(
      "/holdfast.manage.v1.Manage/ListWorkers", request);
  const auto may_have_more = [](const manage::v1::Worker& worker) {
    return worker.queues_size() >= kListedQueuesOfWorkerMax;
  };
  if (!list.ok() || list->truncated() || !list->unreachable_node_ids().empty() ||
      std::ranges::any_of(list->workers(), may_have_more)) {
    std::fputs(
        "holdfast: the workers' queues could not all be listed, so an idle one may be left out\n",
        stderr);
  }
  if (!list.ok()) return;
  for (const manage::v1::Worker& worker : list->workers()) {
    names->insert(worker.queues().begin(), worker.queues().end());
  }
}

// Nothing shows which queues will get the group's next jobs, so a pause goes to all of them.
// An unavailable shard fails the command, but its other queues are still changed.
std::set<std::string> FindQueuesToPause(CliContext* context, bool pauses,
                                        nlohmann::json* missing_shards) {
  v1::ListQueuesRequest request;
  request.set_page_size(1000);
  request.set_allow_partial(true);
  std::set<std::string> names;
  do {
    const auto page = context->Call(&v1::Holdfast::Stub::ListQueues, request);
    if (!page.has_value()) return names;
    for (const v1::Queue& queue : page->queues()) {
      if (pauses || queue.counts().paused_groups() > 0) names.insert(queue.name());
    }
    for (const uint32_t shard : page->missing_shards()) {
      if (std::count(missing_shards->begin(), missing_shards->end(), shard) > 0) continue;
      missing_shards->push_back(shard);
      context->Fail(absl::UnavailableError(
          absl::StrCat("shard ", shard, " is unavailable, so its queues were not changed")));
    }
    request.set_page_token(page->next_page_token());
  } while (!request.page_token().empty());
  // A worker's queue in an unavailable shard would only hold up the others.
  if (pauses && missing_shards->empty()) AddQueuesOfWorkers(&context->client(), &names);
  return names;
}

// False if the group already was as requested. `has_jobs` is set if it has any in this queue.
absl::StatusOr<bool> ChangePause(const v1::UpdateGroupRequest& update, Client* client,
                                 bool* has_jobs) {
  v1::ListGroupsRequest request;
  request.set_queue(update.queue());
  request.set_name(update.group());
  const auto page = client->Call(&v1::Holdfast::Stub::ListGroups, request);
  if (!absl::IsNotFound(page.status())) RETURN_IF_ERROR(page.status());
  const v1::JobGroup group =
      !page.ok() || page->groups().empty() ? v1::JobGroup() : page->groups(0);
  *has_jobs |= group.ready() + group.delayed() + group.reserved() + group.buried() > 0;
  if (group.overrides().paused() == update.overrides().paused()) return false;
  RETURN_IF_ERROR(client->Call(&v1::Holdfast::Stub::UpdateGroup, update).status());
  return true;
}

}  // namespace

void PauseInAllQueues(CliContext* context, v1::UpdateGroupRequest request) {
  const bool pauses = request.overrides().paused();
  const auto list = [] { return nlohmann::json::array(); };
  nlohmann::json json = {{"name", request.group()},
                         {"changed", list()},
                         {"unchanged", list()},
                         {"failed", list()},
                         {"missing_shards", list()}};
  bool has_jobs = false;
  for (const std::string& queue : FindQueuesToPause(context, pauses, &json["missing_shards"])) {
    request.set_queue(queue);
    const std::string what =
        absl::StrCat("group ", ShellWord(request.group()), " of queue ", ShellWord(queue));
    const absl::StatusOr<bool> changed = ChangePause(request, &context->client(), &has_jobs);
    json[!changed.ok() ? "failed" : *changed ? "changed" : "unchanged"].push_back(queue);
    if (!changed.ok()) {
      absl::Status failure(changed.status().code(),
                           absl::StrCat("could not ", pauses ? "pause " : "resume ", what, ": ",
                                        changed.status().message()));
      changed.status().ForEachPayload(
          [&failure](auto url, const auto& payload) { failure.SetPayload(url, payload); });
      context->Fail(failure);
    } else if (*changed || pauses) {
      context->Say(what + (!pauses ? ": resumed" : *changed ? ": paused" : ": already paused"));
    }
  }
  if (context->json()) context->PrintJson(json);
  if (context->exit_code() != kExitOk) return;
  if (pauses && json["changed"].empty() && json["unchanged"].empty()) {
    context->Fail(
        absl::NotFoundError("there is no queue that you may inspect, so nothing was paused"));
  } else if (pauses) {
    std::fputs("holdfast: the pause does not cover queues that are created later\n", stderr);
    if (has_jobs) return;
    std::fputs("holdfast: the group has no jobs. If you expected some, check its name\n", stderr);
  } else if (json["changed"].empty()) {
    context->Say(absl::StrCat("group ", ShellWord(request.group()), " is not paused in any queue"));
  }
}

}  // namespace holdfast

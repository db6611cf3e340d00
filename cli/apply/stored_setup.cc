#include "cli/apply/stored_setup.h"

#include <optional>
#include <utility>

#include "base/status_macros.h"
#include "cli/apply/push_section.h"
#include "cli/apply/queue_section.h"
#include "cli/apply/schedule_section.h"
#include "cli/push/push_requests.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

absl::StatusOr<YamlNode> ExportStoredQueue(const v1::Queue& queue,
                                           const std::set<std::string>& names, Client* client,
                                           ExportNotes* notes) {
  notes->AddQueue(queue);
  YamlNode section = WriteQueueSection(queue);
  ASSIGN_OR_RETURN(const OverridesByGroup overrides, FetchStoredOverrides(queue, client));
  for (const auto& [group, each] : overrides) notes->AddGroup(queue.name() + ":" + group, each);
  YamlNode groups = WriteGroupsKey(overrides);
  if (!groups.children.empty()) section.Add("groups", std::move(groups));

  YamlNode schedules = YamlNode::Map();
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const auto found, FetchStoredSchedule(queue.name(), client, name));
    if (!found.has_value()) continue;
    notes->AddSchedule(*found);
    schedules.Add(name, WriteScheduleSection(*found));
  }
  if (!schedules.children.empty()) section.Add("schedules", std::move(schedules));

  absl::StatusOr<push::v1::GetPushResponse> stored = FetchStoredPush(queue, client);
  if (absl::IsPermissionDenied(stored.status())) {
    push::v1::GetPushRequest without_secrets;
    without_secrets.set_queue(queue.name());
    stored = client->Call<push::v1::GetPushResponse>(PushMethodPath("GetPush"), without_secrets);
  }
  RETURN_IF_ERROR(stored.status());
  if (!stored->has_settings()) return section;
  YamlNode pushing = WritePushSection(stored->settings());
  notes->AddPush(queue.name(), stored->settings(), pushing);
  section.Add("push", std::move(pushing));
  return section;
}

}  // namespace

absl::StatusOr<std::vector<v1::Queue>> FetchStoredQueues(const std::string& prefix,
                                                         Client* client) {
  std::vector<v1::Queue> queues;
  v1::ListQueuesRequest request;
  request.set_prefix(prefix);
  do {
    ASSIGN_OR_RETURN(const auto page, client->Call(&v1::Holdfast::Stub::ListQueues, request));
    queues.insert(queues.end(), page.queues().begin(), page.queues().end());
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return queues;
}

absl::StatusOr<OverridesByGroup> FetchStoredOverrides(const v1::Queue& queue, Client* client) {
  OverridesByGroup overrides;
  if (queue.counts().overridden_groups() == 0) return overrides;
  v1::ListGroupsRequest request;
  request.set_queue(queue.name());
  request.set_only_overridden(true);
  request.set_page_size(kPageSizeMax);
  do {
    ASSIGN_OR_RETURN(const auto page, client->Call(&v1::Holdfast::Stub::ListGroups, request));
    for (const v1::JobGroup& group : page.groups()) overrides[group.name()] = group.overrides();
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return overrides;
}

absl::StatusOr<ScheduleNamesByQueue> FetchScheduleNames(Client* client) {
  ScheduleNamesByQueue names;
  schedule::v1::ListSchedulesRequest request;
  do {
    const auto page = client->Call<schedule::v1::ListSchedulesResponse>(
        SchedulesMethodPath("ListSchedules"), request);
    RETURN_IF_ERROR(page.status());
    for (const auto& each : page->schedules()) names[each.queue()].insert(each.name());
    request.set_page_token(page->next_page_token());
  } while (!request.page_token().empty());
  return names;
}

absl::StatusOr<std::optional<schedule::v1::Schedule>> FetchStoredSchedule(const std::string& queue,
                                                                          Client* client,
                                                                          const std::string& name) {
  schedule::v1::GetScheduleRequest request;
  request.set_queue(queue);
  request.set_name(name);
  const auto found =
      client->Call<schedule::v1::GetScheduleResponse>(SchedulesMethodPath("GetSchedule"), request);
  if (absl::IsNotFound(found.status())) return std::nullopt;
  RETURN_IF_ERROR(found.status());
  return found->schedule();
}

absl::StatusOr<YamlNode> FetchScheduleSection(const std::string& queue, Client* client,
                                              const std::string& name) {
  ASSIGN_OR_RETURN(const auto found, FetchStoredSchedule(queue, client, name));
  return found.has_value() ? WriteScheduleSection(*found) : YamlNode();
}

absl::StatusOr<push::v1::GetPushResponse> FetchStoredPush(const v1::Queue& queue, Client* client) {
  if (!queue.pushes()) return push::v1::GetPushResponse();
  push::v1::GetPushRequest request;
  request.set_queue(queue.name());
  request.set_show_secrets(true);
  return client->Call<push::v1::GetPushResponse>(PushMethodPath("GetPush"), request);
}

absl::StatusOr<YamlNode> ExportStoredSetup(const std::string& prefix, Client* client,
                                           ExportNotes* notes) {
  ASSIGN_OR_RETURN(const std::vector<v1::Queue> stored, FetchStoredQueues(prefix, client));
  ASSIGN_OR_RETURN(ScheduleNamesByQueue names, FetchScheduleNames(client));
  ASSIGN_OR_RETURN(const v1::NodeInfo node, client->GetNodeInfo());
  const FeatureLevel level(node.feature_level());
  YamlNode queues = YamlNode::Map();
  for (const v1::Queue& queue : stored) {
    ASSIGN_OR_RETURN(YamlNode section, ExportStoredQueue(ComparableQueue(queue, level),
                                                         names[queue.name()], client, notes));
    queues.Add(queue.name(), std::move(section));
  }
  YamlNode root = YamlNode::Map();
  root.Add("queues", std::move(queues));
  return root;
}

}  // namespace holdfast

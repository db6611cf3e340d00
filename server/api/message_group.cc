#include "server/api/message_group.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "server/api/message_job.h"
#include "server/api/message_options.h"
#include "server/api/message_queue.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

static_assert(static_cast<int>(v1::GROUP_WAIT_BURIED) == static_cast<int>(GroupWait::kBuried) &&
              static_cast<int>(v1::GROUP_WAIT_PAUSED) == static_cast<int>(GroupWait::kPaused));

// What a page token is valid for. No queue's name has a space.
std::string NameOfGroupList(const v1::ListGroupsRequest& request) {
  return absl::StrCat(request.queue(), " ", request.prefix());
}

// 0: the path names none.
uint8_t OverrideFieldsOfPath(std::string_view path) {
  if (path == "max_reserved") return kOverrideMaxReserved;
  if (path == "max_rate") return kOverrideMaxRate;
  if (path == "max_jobs") return kOverrideMaxJobs;
  if (path == "paused") return kOverridePaused;
  return path == "*" ? kAllOverrideFields : 0;
}

Violation ReadOverrides(const v1::GroupOverrides& in, GroupOverrides* out) {
  out->paused = in.paused();
  if (in.has_max_reserved()) out->max_reserved = in.max_reserved();
  if (Violation violation = CheckAtMost("overrides.max_reserved", in.max_reserved(), INT64_MAX)) {
    return violation;
  }
  if (in.has_max_jobs()) out->max_jobs = in.max_jobs();
  if (auto violation = CheckAtMost("overrides.max_jobs", in.max_jobs(), INT64_MAX))
    return violation;
  if (!in.has_max_rate()) return nullptr;
  return ReadRateLimit("overrides.max_rate", in.max_rate(), &out->max_rate.emplace());
}

Violation ReadGroupOrder(const v1::ListGroupsRequest& request, GroupOrder* out) {
  if (!v1::GroupOrder_IsValid(request.order())) {
    return MakeViolation("order", absl::StrCat(static_cast<int>(request.order()),
                                               " is not a GroupOrder (NAME, BACKLOG, AGE)"));
  }
  if (request.order() <= v1::GROUP_ORDER_NAME) return nullptr;
  *out = request.order() == v1::GROUP_ORDER_AGE ? GroupOrder::kAge : GroupOrder::kBacklog;
  if (request.page_token().empty()) return nullptr;
  return MakeViolation("page_token", "must be empty with this order, which has only one page");
}

}  // namespace

Violation CheckGroupName(std::string_view field, std::string_view name) {
  return CheckLabel(field, name, kGroupNameBytesMax);
}

Violation ToCommand(const v1::UpdateGroupRequest& request, Command* out) {
  auto& command = out->body.emplace<UpdateGroupCommand>();
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  if (request.group().empty()) return MakeViolation("group", "is required");
  if (Violation violation = CheckGroupName("group", request.group())) return violation;
  if (auto violation = ReadOverrides(request.overrides(), &command.overrides)) return violation;
  command.queue = request.queue();
  command.group = request.group();
  if (request.update_mask().paths().empty()) command.fields = command.overrides.fields();
  for (int i = 0; i < request.update_mask().paths_size(); ++i) {
    const std::string& path = request.update_mask().paths(i);
    const uint8_t fields = OverrideFieldsOfPath(path);
    if (fields == 0) {
      return MakeViolation(absl::StrCat("update_mask.paths[", i, "]"),
                           absl::StrCat("\"", absl::CHexEscape(path.substr(0, 64)),
                                        "\" is not max_reserved, max_rate, max_jobs, paused or *"));
    }
    command.fields |= fields;
  }
  return nullptr;
}

void FillOverrides(const GroupOverrides& overrides, v1::GroupOverrides* out) {
  out->set_paused(overrides.paused);
  if (overrides.max_reserved.has_value()) out->set_max_reserved(*overrides.max_reserved);
  if (overrides.max_jobs.has_value()) out->set_max_jobs(*overrides.max_jobs);
  if (!overrides.max_rate.has_value()) return;
  v1::RateLimit* const rate = out->mutable_max_rate();
  if (!overrides.max_rate->none()) FillRateLimit(*overrides.max_rate, rate);
}

Violation ToGroupQuery(const v1::ListGroupsRequest& request, GroupListQuery* out) {
  if (!request.queue().empty()) {
    if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  }
  if (Violation violation = ReadGroupOrder(request, &out->order)) return violation;
  if (auto violation = CheckLength("name", request.name(), kGroupNameBytesMax)) return violation;
  if (auto violation = CheckLength("prefix", request.prefix(), kGroupNameBytesMax))
    return violation;
  if (Violation violation = CheckPageSize(request.page_size(), &out->limit)) return violation;
  out->queue = request.queue();
  out->name = request.name();
  out->prefix = request.prefix();
  out->only_waiting = request.only_waiting();
  out->only_overridden = request.only_overridden();
  out->stale = request.stale();
  if (ParseQueuePageToken(request.page_token(), NameOfGroupList(request), &out->after) != nullptr) {
    return MakeViolation("page_token", "was not returned for this queue and prefix");
  }
  return nullptr;
}

void FillGroup(const JobGroupView& view, LogDuration shift, v1::JobGroup* out) {
  out->set_name(view.name);
  out->set_ready(view.counts[static_cast<size_t>(JobState::kReady)]);
  out->set_delayed(view.counts[static_cast<size_t>(JobState::kDelayed)]);
  out->set_reserved(view.counts[static_cast<size_t>(JobState::kReserved)]);
  out->set_buried(view.counts[static_cast<size_t>(JobState::kBuried)]);
  out->set_oldest_job_id(view.next_job.value());
  if (view.next_job != JobId()) {
    FillTime(view.next_created, shift, out->mutable_oldest_job_create_time());
  }
  out->set_wait(static_cast<v1::GroupWait>(view.wait));
  out->set_holding_job_id(view.holding_job.value());
  if (view.wait_end != LogTime::Never())
    FillTime(view.wait_end, shift, out->mutable_wait_end_time());
  if (view.overrides.fields() != 0) FillOverrides(view.overrides, out->mutable_overrides());
  if (view.overrides.paused)
    FillTime(view.overrides.paused_since, shift, out->mutable_pause_time());
}

void FillGroups(const v1::ListGroupsRequest& request, const GroupListResult& result,
                LogDuration shift, v1::ListGroupsResponse* out) {
  for (const JobGroupView& view : result.groups) {
    v1::JobGroup* const group = out->add_groups();
    FillGroup(view, shift, group);
    group->set_queue(request.queue());
  }
  if (!result.more) return;
  if (request.order() > v1::GROUP_ORDER_NAME) return out->set_incomplete(true);
  out->set_next_page_token(GroupPageToken(request, result.last_group));
}

std::string GroupPageToken(const v1::ListGroupsRequest& request, std::string_view after) {
  return QueuePageToken(NameOfGroupList(request), after);
}

}  // namespace holdfast

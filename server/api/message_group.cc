#include "server/api/message_group.h"

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "server/api/message_job.h"
#include "server/api/message_queue.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

static_assert(static_cast<int>(v1::GROUP_WAIT_BURIED) == static_cast<int>(GroupWait::kBuried) &&
              static_cast<int>(v1::GROUP_WAIT_RATE) == static_cast<int>(GroupWait::kRate));

// What a page token is valid for. No queue's name has a space.
std::string NameOfGroupList(const v1::ListGroupsRequest& request) {
  return absl::StrCat(request.queue(), " ", request.prefix());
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
}

}  // namespace

Violation CheckGroupName(std::string_view field, std::string_view name) {
  return CheckLabel(field, name, kGroupNameBytesMax);
}

Violation ToGroupQuery(const v1::ListGroupsRequest& request, GroupListQuery* out) {
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  if (auto violation = CheckLength("name", request.name(), kGroupNameBytesMax)) return violation;
  if (auto violation = CheckLength("prefix", request.prefix(), kGroupNameBytesMax))
    return violation;
  if (Violation violation = CheckPageSize(request.page_size(), &out->limit)) return violation;
  out->queue = request.queue();
  out->name = request.name();
  out->prefix = request.prefix();
  out->only_waiting = request.only_waiting();
  out->stale = request.stale();
  if (ParseQueuePageToken(request.page_token(), NameOfGroupList(request), &out->after) != nullptr) {
    return MakeViolation("page_token", "was not returned for this queue and prefix");
  }
  return nullptr;
}

void FillGroups(const v1::ListGroupsRequest& request, const GroupListResult& result,
                LogDuration shift, v1::ListGroupsResponse* out) {
  for (const JobGroupView& view : result.groups) FillGroup(view, shift, out->add_groups());
  if (result.more)
    out->set_next_page_token(QueuePageToken(NameOfGroupList(request), result.last_group));
}

}  // namespace holdfast

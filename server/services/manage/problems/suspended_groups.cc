#include "server/services/manage/problems/suspended_groups.h"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "queue/model/group_record.h"
#include "queue/model/workflow.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {
namespace {

constexpr LogDuration kSuspensionHoldsGroupAfter = LogDuration::Seconds(3600);
constexpr int kQueuePagesSearchedMax = 100;
constexpr int kGroupPagesSearchedMax = 200;
constexpr int kGroupPagesPerQueueMax = 10;

void NoteSuspendedGroup(const JobGroupView& group, LogTime now, SuspendedGroups* held) {
  // Such a wait ends when its holding job is due.
  if (group.wait != GroupWait::kRetry || group.holding_job == JobId() ||
      group.wait_end <= SuspendedAreDueAfter(now) || group.wait_end == LogTime::Never() ||
      group.counts[static_cast<size_t>(JobState::kReady)] == 0) {
    return;
  }
  const LogDuration waited = now + kSuspensionSpan - group.wait_end;
  if (waited <= kSuspensionHoldsGroupAfter) return;
  ++held->groups;
  if (waited <= held->waited) return;
  held->job = group.holding_job;
  held->waited = waited;
}

SuspendedGroups SearchGroupsOf(const QueueRecord& queue,
                               absl::FunctionRef<QueryResult(const Query&)> ask, int* pages_left) {
  SuspendedGroups held = {.queue = queue.name};
  GroupListQuery query = {.queue = queue.name, .only_waiting = true, .limit = 1000, .stale = true};
  for (int page = 0; page != kGroupPagesPerQueueMax && *pages_left > 0; ++page) {
    --*pages_left;
    const QueryResult result = ask(query);
    for (const JobGroupView& group : result.groups) NoteSuspendedGroup(group, result.now, &held);
    if (!result.more) break;
    query.after = result.last_group;
  }
  return held;
}

}  // namespace

std::vector<SuspendedGroups> FindSuspendedGroups(
    absl::FunctionRef<QueryResult(const Query&)> ask,
    absl::FunctionRef<void(const QueueRecord&)> visit) {
  std::vector<SuspendedGroups> found;
  int group_pages_left = kGroupPagesSearchedMax;
  QueueListQuery query = {.after = "", .prefix = "", .limit = 1000, .stale = true};
  for (int page = 0; page < kQueuePagesSearchedMax; ++page) {
    const QueryResult result = ask(query);
    for (const QueueRecord& queue : result.queues) {
      visit(queue);
      if (queue.flow->suspended == 0) continue;
      if (queue.groups->waiting[static_cast<size_t>(GroupWait::kRetry)] == 0) continue;
      SuspendedGroups held = SearchGroupsOf(queue, ask, &group_pages_left);
      if (held.groups > 0) found.push_back(std::move(held));
    }
    if (!result.more || result.queues.empty()) break;
    query.after = result.queues.back().name;
  }
  return found;
}

}  // namespace holdfast

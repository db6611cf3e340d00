#include "queue/group_queries.h"

#include <algorithm>

#include "queue/commands/turn_plan.h"
#include "queue/machine_parts.h"
#include "queue/paging/cold_rows.h"
#include "queue/tables/group_table.h"

namespace holdfast {

const GroupRecord* GroupQueries::FindHot(GroupId id) const {
  const GroupNode* node = parts_->tables.groups.Find(id);
  return node == nullptr ? nullptr : &node->record;
}

bool GroupQueries::AreAllHot(QueueId queue) const {
  const QueueState* state = parts_->tables.queues.Find(queue);
  return state == nullptr || state->groups == nullptr || state->groups->all.complete();
}

std::vector<GroupRecord> GroupQueries::HotGroups(QueueId queue, std::string_view from,
                                                 size_t limit) const {
  std::vector<GroupRecord> groups;
  const QueueState* state = parts_->tables.queues.Find(queue);
  if (state == nullptr || state->groups == nullptr) return groups;
  const auto& names = state->groups->by_name;
  for (auto it = names.lower_bound(from); it != names.end() && groups.size() < limit; ++it) {
    groups.push_back(it->second->record);
  }
  return groups;
}

GroupQueries::NextJobs GroupQueries::NextInTurn(QueueId queue, uint64_t max, LogTime now) const {
  NextJobs next;
  const TurnSteps steps = PlanTurns(*parts_->tables.queues.Find(queue), {max, kTurnDetoursMax},
                                    std::max(now, parts_->now()), *parts_, &next.missing);
  for (const TurnStep& step : steps) {
    if (step.kind != TurnStep::Kind::kHandOut || next.jobs.size() == max) continue;
    next.jobs.push_back(parts_->tables.jobs.Find(step.job)->job);
  }
  next.may_be_others = !next.missing.empty() || (next.jobs.empty() && !steps.empty());
  return next;
}

}  // namespace holdfast

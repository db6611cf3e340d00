#include "server/engine/queries/schedule_list_query.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "queue/machine.h"
#include "queue/tables/schedule_table.h"
#include "server/engine/queries/query_table.h"

namespace holdfast {

void ScheduleListQuery::Read(const Machine& machine, QueryResult* result) const {
  const ScheduleTable::ByName& rows = machine.schedules().by_name();
  auto row = rows.upper_bound(std::max(after, ScheduleKey{.queue = queue}));
  for (size_t bytes = 0; row != rows.end(); ++row) {
    if (!queue.empty() && row->first.queue != queue) break;
    result->more = result->schedules.size() >= limit || bytes >= kRowPageBytesMax;
    if (result->more) break;
    result->schedules.push_back({row->first, row->second});
    bytes += row->second.spec.size();
  }
}

// `all` stays in order and without gaps, within the limit and kRowPageBytesMax.
void ScheduleListQuery::Merge(QueryResult* page, QueryResult* all) const {
  if (page->schedules.empty()) return;
  std::vector<ScheduleView> earlier = std::exchange(all->schedules, {});
  auto left = earlier.begin();
  auto right = page->schedules.begin();
  size_t bytes = 0;
  while (all->schedules.size() < limit && bytes < kRowPageBytesMax) {
    const bool has_left = left != earlier.end();
    const bool has_right = right != page->schedules.end();
    // The next schedule may be one that a side left out.
    if ((!has_left && all->more) || (!has_right && page->more) || (!has_left && !has_right)) break;
    auto& next = has_left && (!has_right || left->key < right->key) ? left : right;
    bytes += next->row.spec.size();
    all->schedules.push_back(std::move(*next));
    ++next;
  }
  all->more = all->more || page->more || left != earlier.end() || right != page->schedules.end();
}

}  // namespace holdfast

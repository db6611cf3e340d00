#include "server/engine/routing/schedule_pages.h"

#include <cstddef>
#include <utility>
#include <vector>

namespace holdfast {

void MergeSchedulePage(QueryResult* page, uint32_t limit, QueryResult* all) {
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

#include "server/services/push/waiting_line.h"

#include <algorithm>
#include <cstdint>

#include "base/mutant.h"

namespace holdfast {

void WaitingLine::Add(HeldJob* job, const Job& row) {
  const Entry entry = {.rank = RankOf(row), .group = row.group, .job = job};
  entries_.insert(std::ranges::upper_bound(entries_, entry.rank, {}, &Entry::rank), entry);
}

void WaitingLine::Remove(const HeldJob* job) {
  entries_.erase(std::ranges::find(entries_, job, &Entry::job));
}

// The round after the group's last job, or else after the first job of that priority.
WaitingLine::Rank WaitingLine::RankOf(const Job& row) const {
  if (MutantIs(Mutant::kLineIgnoresPriority)) return {};
  uint64_t round = 0;
  for (auto entry = entries_.rbegin(); entry != entries_.rend(); ++entry) {
    if (entry->rank.first != row.priority) continue;
    round = entry->rank.second + 1;
    if (entry->group == row.group) break;
  }
  return {row.priority, round};
}

}  // namespace holdfast

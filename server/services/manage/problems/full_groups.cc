#include "server/services/manage/problems/full_groups.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/shell_command.h"
#include "queue/model/caps.h"
#include "queue/model/group_rules.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

constexpr size_t kFullGroupsNamedMax = 3;
constexpr uint64_t kFullGroupSearchCostMax = 500'000;
constexpr uint64_t kFullGroupQueryCostMin = 100;

std::string FullGroupsMessage(const std::string& queue, std::vector<std::string> names) {
  if (names.empty()) return "";
  const bool has_more = names.size() > kFullGroupsNamedMax;
  if (has_more) names.resize(kFullGroupsNamedMax);
  return absl::StrCat("queue '", queue, "' rejects new jobs for the full ",
                      names.size() == 1 ? "group '" : "groups '", absl::StrJoin(names, "', '"),
                      has_more ? "' and others" : "'", ". Run: holdfast why ", ShellWord(queue));
}

}  // namespace

std::string FullGroupSearch::Describe(const QueueRecord& queue,
                                      absl::FunctionRef<QueryResult(const Query&)> ask) {
  const GroupTotals& totals = *queue.groups;
  if (totals.groups == 0 || LiveJobsOf(queue) == 0 || spent_ >= kFullGroupSearchCostMax) return "";
  // Groups with a higher limit of their own may rank above the full ones.
  const uint64_t wanted = totals.overridden.groups + kFullGroupsNamedMax + 1;
  GroupListQuery query = {.queue = queue.name,
                          .limit = static_cast<uint32_t>(std::min<uint64_t>(wanted, kPageSizeMax)),
                          .stale = true,
                          .order = GroupOrder::kBacklog};
  std::vector<std::string> names;
  const auto search = [&] {
    spent_ +=
        std::clamp<uint64_t>(totals.groups, kFullGroupQueryCostMin, GroupListQuery::kRankedMax);
    const QueryResult result = ask(query);
    for (const JobGroupView& group : result.groups) {
      const uint64_t limit = MaxJobsOf(group.overrides, queue.options);
      if (limit == 0 || group.jobs() < limit || names.size() > kFullGroupsNamedMax) continue;
      if (std::ranges::count(names, group.name) == 0) names.push_back(group.name);
    }
  };
  const uint64_t cap = queue.options.group_max_jobs;
  if (cap != 0 && LiveJobsOf(queue) >= cap) search();
  query.only_overridden = true;
  if (totals.overridden.groups > 0) search();
  return FullGroupsMessage(queue.name, names);
}

}  // namespace holdfast

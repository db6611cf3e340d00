#include "server/cluster/status/finding_list.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace holdfast {

std::string FindingOf(const v1::NodeStatus& status, std::string_view kind) {
  for (const v1::Finding& finding : status.findings()) {
    if (finding.kind() == kind) return finding.message();
  }
  return "";
}

void FindingList::Add(uint64_t node, const v1::NodeStatus& status) {
  constexpr int kOfAKindMax = 16;
  for (const v1::Finding& finding : status.findings()) {
    // This one already shows as the cause in the standby's warning and problem.
    if (finding.kind() == "standby_unprotected") continue;
    Entry entry = {.kind = finding.kind(), .node = 0, .message = finding.message()};
    if (!finding.of_cluster()) {
      entry.node = node;
      entry.message = absl::StrCat("node ", node, ": ", finding.message());
    }
    if (std::ranges::count(entries_, entry) == 0 &&
        std::ranges::count(entries_, entry.kind, &Entry::kind) < kOfAKindMax) {
      entries_.push_back(std::move(entry));
    }
  }
}

}  // namespace holdfast

#include "server/services/metrics/findings.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "base/printable.h"

namespace holdfast {
namespace {

constexpr int kFindingsOfAKindMax = 8;

}  // namespace

void AddFinding(ProblemKind kind, const std::string& message, v1::NodeStatus* status) {
  if (message.empty()) return;
  const std::string name = TypeOfProblem(kind).name;
  if (std::ranges::count(status->findings(), name, &v1::Finding::kind) >= kFindingsOfAKindMax) {
    return;
  }
  v1::Finding* const finding = status->add_findings();
  finding->set_kind(name);
  // Other nodes could not parse a report with invalid UTF-8.
  finding->set_message(Printable(message));
  finding->set_of_cluster(kind != ProblemKind::kNodeOpen && kind != ProblemKind::kLogLinesDropped &&
                          kind != ProblemKind::kFileDamaged && kind != ProblemKind::kStartBlocked &&
                          kind != ProblemKind::kStandbyUnprotected);
}

std::vector<NodeProblem> ProblemsOfFindings(const FindingList& findings) {
  std::vector<NodeProblem> problems;
  for (const FindingList::Entry& entry : findings.entries()) {
    for (size_t kind = 0; kind < std::size(kProblemTypes); ++kind) {
      if (entry.kind != kProblemTypes[kind].name) continue;
      problems.push_back(
          {.kind = static_cast<ProblemKind>(kind), .node = entry.node, .message = entry.message});
    }
  }
  return problems;
}

}  // namespace holdfast

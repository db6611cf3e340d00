#include "tests/sim/workflows/workflow_member.h"

#include "absl/strings/str_cat.h"
#include "queue/tables/outbox.h"

namespace holdfast::sim {

bool WorkflowMember::IsStopping() const {
  return !is_gone && row.travel == Travel::kEnding &&
         ParseLaneName(queue).value_or(LaneEnds()).target == kStoppingTarget;
}

std::string WorkflowMember::Name() const {
  return absl::StrCat("job ", row.id.value(), " in state ", static_cast<int>(row.state), " of ",
                      queue, ", with the parent ", parent.value(), " and ", fold.open().size(),
                      " open calls");
}

void WorkflowMember::Expect(bool holds, const char* rule, const PatientClient& client) const {
  if (!holds) client.Expect(false, rule, Name());
}

}  // namespace holdfast::sim

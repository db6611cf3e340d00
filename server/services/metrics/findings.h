// A finding is a weak state that a node reports in its status for as long as it lasts.
//
//   AddFinding ──▶ NodeStatus.findings ──▶ ClusterView.warnings: cluster status, the console
//                                     └──▶ problems: holdfast problems, holdfast_problems, alerts
//
// A finding affects no shard's health, no readiness and no exit code of `cluster status`. A new
// kind needs a row in problem.h, an alert, and a call in server/daemon/serve_findings.cc.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_FINDINGS_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_FINDINGS_H_

#include <string>
#include <vector>

#include "proto/holdfast/v1/admin.pb.h"
#include "server/cluster/status/finding_list.h"
#include "server/services/metrics/problem.h"

namespace holdfast {

// Ignores an empty message, and any after the eighth of its kind. `message` begins in lower case,
// says what to do, and has no final full stop.
void AddFinding(ProblemKind kind, const std::string& message, v1::NodeStatus* status);

// Without their `since`. Leaves out the kinds that only a newer version knows.
std::vector<NodeProblem> ProblemsOfFindings(const FindingList& findings);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_FINDINGS_H_

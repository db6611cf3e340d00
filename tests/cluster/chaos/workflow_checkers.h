// Checks the steps and the ends of the workflows of workflow_plan.h, which nobody kicks.
//
// Functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_CHECKERS_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_CHECKERS_H_

#include <vector>

#include "proto/holdfast/v1/job.pb.h"
#include "proto/holdfast/v1/settle.pb.h"
#include "tests/support/checkers.h"

namespace holdfast::testing {

inline constexpr char kFlowResultRule[] = "a root ends as a sequential evaluation does";
inline constexpr char kFlowStepOnceRule[] = "each step has one child and one end";
inline constexpr char kFlowEarlyRule[] = "no job runs before its children or its timer have ended";
inline constexpr char kFlowMailRule[] = "each message is stored once";
inline constexpr char kFlowOldWorkerRule[] = "an old worker gets no job that needs waits";
inline constexpr char kFlowRestartRule[] = "a restart drops all earlier steps";
inline constexpr char kFlowCleanupRule[] = "a cleanup is added once, unless its root is done";
inline constexpr char kFlowEndRule[] = "every workflow ends";
inline constexpr char kFlowLeftoverRule[] = "a workflow leaves no job, outbox entry or step behind";

// `job`: as it was handed out, buried or finished. `rows`: its first `job.step_count()` rows.
std::vector<Violation> CheckFlowSteps(const v1::Job& job, const std::vector<v1::Step>& rows);

// `root`: buried or finished, in JOB_VIEW_FULL.
std::vector<Violation> CheckFlowRoot(const v1::Job& root);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_WORKFLOW_CHECKERS_H_

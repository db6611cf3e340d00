// Judges the rows of a backup: each job has exactly its steps, and its workflow could go on.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_BACKUP_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_BACKUP_H_

#include <cstddef>
#include <cstdint>

#include "storage/state_store.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/workflows/workflow_judge.h"

namespace holdfast::sim {

// Returns how many of the rows are keys, or jobs other than records.
size_t JudgeWorkflowBackup(const StateSnapshot& rows, uint32_t shards, const WorkflowJudge& judge,
                           const PatientClient& client);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_BACKUP_H_

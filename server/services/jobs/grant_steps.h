// Reads the steps of the jobs in a hand-out, which saves the worker a ListSteps call for each.
//
// This is only a shortcut. A job gets no rows if they are many, or if the read fails. With
// Grant::allows_waits it gets the last ones instead, because its worker may have cached the others.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_GRANT_STEPS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_GRANT_STEPS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/engine/engine.h"

namespace holdfast {

inline constexpr uint32_t kGrantStepBytesMax = 8 << 10;  // of one job, as Kinship counts them
inline constexpr uint32_t kLastGrantStepsMax = 8;
inline constexpr size_t kHandOutStepBytesMax = 1 << 20;

// For each grant its last encoded rows, or none. Empty if no grant has any.
using GrantSteps = std::vector<std::vector<std::string>>;
using GrantStepsDone = absl::AnyInvocable<void(ExecuteResult&&, GrantSteps) &&>;

bool HasStepsToSend(const ExecuteResult& result);
// `done` runs once, on any thread. The result's times then include the wait.
void ReadGrantSteps(Engine* engine, ExecuteResult&& result, GrantStepsDone done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_GRANT_STEPS_H_

// The questions that a command asks before it destroys something.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_FLAGS_CONFIRMATION_H_
#define HOLDFAST_CLI_FLAGS_CONFIRMATION_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>

#include "cli/flags/context.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

// Adds the flag --yes, which skips the question.
void AddYesFlag(CLI::App* command, bool* yes);

// For the end of a question about deleting jobs, of which `jobs` are suspended. Empty for 0.
std::string SuspendedJobsNote(uint64_t jobs);

// Asks on the terminal. `action` is printable. False: `context` has reported that nothing changed.
bool AskToConfirm(CliContext* context, const std::string& action);

// For an action with a harmful side effect. Asks if the command was typed at a terminal. Otherwise,
// the answer is no. False: `context` has reported that nothing changed.
bool ConfirmRisk(CliContext* context, const std::string& action);

// Ask only if something is at stake and the command was typed at a terminal. A script is never
// asked, even if it inherited a terminal. False: `context` has reported why the command ends.
bool ConfirmPurge(CliContext* context, const v1::PurgeQueueRequest& request);
// Also lists the queue's subscribers, schedules and unfinished batches.
bool ConfirmQueueDeletion(CliContext* context, const std::string& queue);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_CONFIRMATION_H_

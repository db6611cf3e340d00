// Lets every command take its queue both as an argument and with --queue.
//
// A command declares one form. The other follows from the name of its first argument:
//
//   queue              --queue fills this argument, and moves the other arguments back
//   queue-name         from AddQueueWord. It stands for the command's own --queue
//   id, job, subject   beside a key or a filter, a word that is no number stands for --queue
//
// A number is never taken for a queue where it could be a job's id.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_FLAGS_QUEUE_FORMS_H_
#define HOLDFAST_CLI_FLAGS_QUEUE_FORMS_H_

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "cli/flags/context.h"

namespace holdfast {

// REQUIRES: `app` is the root, and its commands pass unknown flags on to it.
void AddQueueForms(CLI::App* app, const CliContext* context);
// Adds an optional argument that stands for the command's --queue. Call it before other arguments
// are added.
void AddQueueWord(CLI::App* command);

// These describe the command line that `app` has parsed.

// Such as "jobs list".
std::string TypedCommandName(const CLI::App& app);
// The values of the arguments and flags with these names, without empty and repeated ones.
std::vector<std::string> TypedValuesOf(const CLI::App& app, const std::vector<std::string>& names);
// A sentence that names the command for the job `word`. Empty: it is no number, or there is none.
std::string HintAtJobCommand(const CLI::App& app, const std::string& word);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_QUEUE_FORMS_H_

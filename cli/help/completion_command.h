// `holdfast completion SHELL`. The Debian package and the archive install its output.

#ifndef HOLDFAST_CLI_HELP_COMPLETION_COMMAND_H_
#define HOLDFAST_CLI_HELP_COMPLETION_COMMAND_H_

#include <CLI/CLI.hpp>

namespace holdfast {

// The scripts cover the commands that `app` has when this one runs.
void AddCompletionCommand(CLI::App* app);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_HELP_COMPLETION_COMMAND_H_

// The client commands of the `holdfast` program.

#ifndef HOLDFAST_CLI_CLI_H_
#define HOLDFAST_CLI_CLI_H_

namespace CLI {
class App;
}

namespace holdfast {

class CliContext;

// Adds commands that need code of the server, which this folder must not include.
using AddCommands = void (*)(CLI::App* app, CliContext* context);

// Runs the command that the arguments name. Returns the process's exit code (context.h).
int RunCli(int argc, const char* const* argv, AddCommands add_more = nullptr);

// Parses the arguments as RunCli does, but runs no command. Returns 0 if the parser accepts them.
int ParseCliWithoutRunning(int argc, const char* const* argv, AddCommands add_more);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_CLI_H_

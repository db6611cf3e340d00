// The words that each command takes, for completion and for "did you mean".

#ifndef HOLDFAST_CLI_HELP_COMMAND_NAMES_H_
#define HOLDFAST_CLI_HELP_COMMAND_NAMES_H_

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace holdfast {

struct CommandNames {
  std::string path;                      // such as "holdfast queue set"
  std::vector<std::string> subcommands;  // without aliases
  std::vector<std::string> choices;      // the values of an argument that has a fixed list
  std::vector<std::string> flags;        // the long ones with their dashes, global flags included
};

// Lists `app` and all commands below it, each before its subcommands. An alias has an entry too.
std::vector<CommandNames> ListCommandNames(const CLI::App& app);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_HELP_COMMAND_NAMES_H_

// The examples in the help. Every command needs one, and cli/cli_test.cc parses them all.

#ifndef HOLDFAST_CLI_HELP_EXAMPLES_H_
#define HOLDFAST_CLI_HELP_EXAMPLES_H_

#include <span>
#include <string>

namespace holdfast {

struct HelpExample {
  const char* command;    // without "holdfast", such as "queue set"
  const char* arguments;  // as typed in a shell, with single quotes. May end with "> FILE"
  const char* comment;
};

std::span<const HelpExample> HelpExamples();

// The section "Examples:" for a command with all its words, such as "holdfast queue". A command
// with subcommands shows the first example of its first few subcommands.
std::string ExamplesSection(const std::string& path);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_HELP_EXAMPLES_H_

// Examples and suggestions for the commands that parse their own arguments: `serve`, `beanstalkd`,
// `bench` and `cluster recover`. A `path` is a command with all its words: "holdfast serve".
//
// Thread-safety: call these before any other thread writes to std::cout or std::cerr.

#ifndef HOLDFAST_CLI_HELP_OWN_PARSERS_H_
#define HOLDFAST_CLI_HELP_OWN_PARSERS_H_

#include <optional>
#include <string>
#include <vector>

namespace holdfast {

// The long flags that the command's help lists. Returns nothing for all other commands.
std::optional<std::vector<std::string>> FlagsOfOwnParser(const std::string& path);

// Call this when the command's parser has ended the program with `exit_code`, which it returns.
// After the help, it prints the examples. After a misuse, it suggests a flag.
int FinishOwnParser(const std::string& path, const std::vector<std::string>& arguments,
                    int exit_code);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_HELP_OWN_PARSERS_H_

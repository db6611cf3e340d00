// Commands that Holdfast prints for an operator to paste.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_CONFIG_SHELL_COMMAND_H_
#define HOLDFAST_SERVER_CONFIG_SHELL_COMMAND_H_

#include <string>
#include <vector>

namespace holdfast {

// One printable line that a shell splits into exactly these words.
std::string ShellCommand(const std::vector<std::string>& words);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_SHELL_COMMAND_H_

// Commands that Holdfast prints for an operator to paste.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_BASE_SHELL_COMMAND_H_
#define HOLDFAST_BASE_SHELL_COMMAND_H_

#include <string>
#include <vector>

namespace holdfast {

// One printable line that a shell splits into exactly these words.
std::string ShellCommand(const std::vector<std::string>& words);
// One word of such a line, quoted if necessary.
std::string ShellWord(const std::string& text);

}  // namespace holdfast

#endif  // HOLDFAST_BASE_SHELL_COMMAND_H_

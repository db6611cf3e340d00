// The terminal on standard input, for commands that ask before they act.
//
// Thread-safety: call it from one thread.

#ifndef HOLDFAST_CLI_FLAGS_TERMINAL_H_
#define HOLDFAST_CLI_FLAGS_TERMINAL_H_

#include <string>

namespace holdfast {

// False for a command in a script, even if the script was started at a terminal.
bool WasTypedAtTerminal();

// Prints "QUESTION? [y/N] " on standard error and reads a line. The end of the input means no.
bool AskYesOrNo(const std::string& question);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_TERMINAL_H_

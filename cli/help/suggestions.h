// "Did you mean" for commands and flags. Each function returns one line for standard error, or ""
// if it has nothing to suggest.

#ifndef HOLDFAST_CLI_HELP_SUGGESTIONS_H_
#define HOLDFAST_CLI_HELP_SUGGESTIONS_H_

#include <string>
#include <vector>

#include "cli/help/command_names.h"

namespace holdfast {

// For `word`, which is not a subcommand of `parent`. Suggests the subcommand that has this meaning
// or a similar spelling, or else up to three commands with this name under other parents. `next`
// is the following word, or empty.
std::string SuggestCommand(const std::vector<CommandNames>& commands, const std::string& parent,
                           const std::string& word, const std::string& next);

// For the first of `arguments` that is not one of `flags`, but close to one. Ignores everything
// after "--", and never repeats a flag's value, which may be a secret.
std::string SuggestFlag(const std::vector<std::string>& arguments,
                        const std::vector<std::string>& flags);

// The command that `arguments` name, as far as they name one. REQUIRES: `commands` is not empty.
const CommandNames& NamedCommand(const std::vector<CommandNames>& commands,
                                 const std::vector<std::string>& arguments);

// For a `pause` or `resume` with a flag that shows that the user means a group. Otherwise empty.
std::string SuggestGroupCommand(const CommandNames& command,
                                const std::vector<std::string>& arguments);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_HELP_SUGGESTIONS_H_

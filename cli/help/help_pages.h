// What `holdfast --help` and `holdfast COMMAND --help` print. tools/reference reads these pages.

#ifndef HOLDFAST_CLI_HELP_HELP_PAGES_H_
#define HOLDFAST_CLI_HELP_HELP_PAGES_H_

#include <CLI/CLI.hpp>
#include <string>

namespace holdfast {

// The help of the command that `app` has parsed, with its examples. Without a command, it is an
// overview in groups by task, of at most 50 lines and 100 columns.
std::string HelpPage(const CLI::App& app);

// The page of `holdfast help flags`, which describes the global flags.
std::string GlobalFlagsPage(const CLI::App& app);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_HELP_HELP_PAGES_H_

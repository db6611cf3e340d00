// Completes the commands that a message suggests. Without the user's --endpoint, a pasted `holdfast
// cluster upgrade` would change whichever cluster runs on this machine.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_CLI_FLAGS_PASTABLE_H_
#define HOLDFAST_CLI_FLAGS_PASTABLE_H_

#include <string>
#include <string_view>

namespace holdfast {

// Puts `flags` after each "holdfast cluster COMMAND" and its arguments, which are flags, numbers,
// words in capitals, "all" and "on". Leaves `recover` alone, because it is not a client. Other
// clients take names, which look like prose, so their flags follow "holdfast". Text in single
// quotes stays as it is.
std::string WithConnectionFlags(std::string_view text, const std::string& flags);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_PASTABLE_H_

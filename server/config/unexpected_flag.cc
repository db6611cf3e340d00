#include "server/config/unexpected_flag.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_split.h"

namespace holdfast {

bool IsUnexpectedFlag(const CLI::ParseError& error, absl::string_view flag) {
  return error.get_exit_code() == static_cast<int>(CLI::ExitCodes::ExtrasError) &&
         absl::c_linear_search(absl::StrSplit(error.what(), absl::ByAnyChar(" =")), flag);
}

}  // namespace holdfast

#include "server/config/unexpected_flag.h"

#include <cstdio>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"

namespace holdfast {

bool IsUnexpectedFlag(const CLI::ParseError& error, absl::string_view flag) {
  return error.get_exit_code() == static_cast<int>(CLI::ExitCodes::ExtrasError) &&
         absl::c_linear_search(absl::StrSplit(error.what(), absl::ByAnyChar(" =")), flag);
}

bool RefuseKeyAsArgument(const CLI::ParseError& error) {
  if (!absl::StrContains(error.what(), "hfbk1:")) return false;
  std::fputs("an argument is a backup key. Put it into a file, and pass --backup-key-file FILE\n",
             stderr);
  return true;
}

}  // namespace holdfast

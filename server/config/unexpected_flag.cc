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
  const auto is_token = [](absl::string_view word) {
    return absl::StartsWith(word, "hf_") && word.size() > 64;
  };
  if (absl::c_any_of(absl::StrSplit(error.what(), absl::ByAnyChar(" =")), is_token)) {
    std::fputs("an argument is a token. Set HOLDFAST_TOKEN, or pass --token-file FILE\n", stderr);
    return true;
  }
  if (!absl::StrContains(error.what(), "hfbk1:")) return false;
  std::fputs("an argument is a backup key. Put it into a file, and pass --backup-key-file FILE\n",
             stderr);
  return true;
}

}  // namespace holdfast

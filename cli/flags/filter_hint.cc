#include "cli/flags/filter_hint.h"

#include <cstdio>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/shell_command.h"

namespace holdfast {
namespace {

// 16 hexadecimal digits, perhaps after a "g", or an "x" for dead letters.
bool LooksLikeFailureGroupId(std::string_view text) {
  if (text.starts_with('g') || text.starts_with('x')) text.remove_prefix(1);
  return text.size() == 16 && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

}  // namespace

void HintAtGroupFilter(const v1::JobFilter& filter) {
  const std::string& id = filter.error_group();
  if (id.empty() || LooksLikeFailureGroupId(id)) return;
  const std::string hint =
      absl::StrCat("holdfast: group=ID selects a failure group, and '", Printable(id),
                   "' is not an id from holdfast failures. For the jobs of a group, use --group ",
                   ShellWord(id), "\n");
  std::fputs(hint.c_str(), stderr);
}

}  // namespace holdfast

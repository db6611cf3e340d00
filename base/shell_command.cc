#include "base/shell_command.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "base/printable.h"

namespace holdfast {
namespace {

bool IsPlainInShell(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || absl::StrContains("_./:=,@+-", c);
}

void AppendForShell(std::string* line, const std::string& word) {
  if (!word.empty() && std::ranges::all_of(word, IsPlainInShell)) {
    line->append(word);
  } else if (Printable(word) == word) {
    absl::StrAppend(line, "'", absl::StrReplaceAll(word, {{"'", "'\\''"}}), "'");
  } else {
    line->append("$'");
    for (const char c : word) {
      line->append(IsPlainInShell(c) ? std::string(1, c)
                                     : absl::StrFormat("\\x%02x", static_cast<unsigned char>(c)));
    }
    line->append("'");
  }
}

}  // namespace

std::string ShellCommand(const std::vector<std::string>& words) {
  return absl::StrJoin(words, " ", AppendForShell);
}

std::string ShellWord(const std::string& text) { return ShellCommand({text}); }

}  // namespace holdfast

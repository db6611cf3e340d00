#include "cli/pastable.h"

#include <cstddef>

#include "absl/strings/ascii.h"

namespace holdfast {
namespace {

constexpr std::string_view kSuggestionOpening = "holdfast cluster ";

// Without the punctuation of the sentence around it.
std::string_view FirstSuggestedWord(std::string_view text) {
  const std::string_view word = text.substr(0, text.find_first_of(" \n"));
  return word.substr(0, word.find_last_not_of(".,;:)'\"`") + 1);
}

bool IsSuggestedArgument(std::string_view word) {
  if (word.empty()) return false;
  const auto first = static_cast<unsigned char>(word.front());
  return word.starts_with("--") || absl::ascii_isdigit(first) || absl::ascii_isupper(first) ||
         word == "all" || word == "on";
}

}  // namespace

std::string WithConnectionFlags(std::string_view text, const std::string& flags) {
  std::string result;
  for (size_t at = text.find(kSuggestionOpening); at != std::string_view::npos;
       at = text.find(kSuggestionOpening)) {
    size_t end = at + kSuggestionOpening.size();
    const std::string_view command = FirstSuggestedWord(text.substr(end));
    end += command.size();
    while (text.substr(end).starts_with(' ')) {
      const std::string_view word = FirstSuggestedWord(text.substr(end + 1));
      if (!IsSuggestedArgument(word)) break;
      end += 1 + word.size();
    }
    result += text.substr(0, end);
    if (command != "recover") result += flags;
    text.remove_prefix(end);
  }
  result += text;
  return result;
}

}  // namespace holdfast

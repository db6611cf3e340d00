#include "cli/flags/pastable.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "absl/strings/ascii.h"

namespace holdfast {
namespace {

constexpr std::string_view kSuggestionOpening = "holdfast ";
// The clients that messages suggest, besides `cluster`.
constexpr auto kSuggestedClients = std::to_array<std::string_view>(
    {"batch", "failures", "jobs", "kick", "peek", "problems", "push", "queue", "release", "resume",
     "schedule", "task", "transit", "why", "work", "workers"});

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

// The length of "cluster COMMAND" and its arguments, with which `text` begins.
size_t SuggestedClusterBytes(std::string_view text) {
  size_t end = text.find(' ') + 1;
  end += FirstSuggestedWord(text.substr(end)).size();
  while (text.substr(end).starts_with(' ')) {
    const std::string_view word = FirstSuggestedWord(text.substr(end + 1));
    if (!IsSuggestedArgument(word)) break;
    end += 1 + word.size();
  }
  return end;
}

// Skips single quotes, because a group's name may look like a command.
size_t FindSuggestion(std::string_view text) {
  for (size_t at = 0; at < text.size(); ++at) {
    if (text.substr(at).starts_with(kSuggestionOpening)) return at;
    const auto before = static_cast<unsigned char>(at == 0 ? ' ' : text[at - 1]);
    if (text[at] != '\'' || before == '\\' || absl::ascii_isalnum(before)) continue;
    at = std::min(text.find_first_of("'\n", at + 1), text.size());
  }
  return std::string_view::npos;
}

}  // namespace

std::string WithConnectionFlags(std::string_view text, const std::string& flags) {
  std::string result;
  for (size_t at = FindSuggestion(text); at != std::string_view::npos; at = FindSuggestion(text)) {
    const std::string_view command = text.substr(at + kSuggestionOpening.size());
    size_t end = at + kSuggestionOpening.size() - 1;
    bool is_client = std::ranges::count(kSuggestedClients, FirstSuggestedWord(command)) != 0;
    if (command.starts_with("cluster ")) {
      end += 1 + SuggestedClusterBytes(command);
      is_client = !command.starts_with("cluster recover");
    }
    result += text.substr(0, end);
    if (is_client) result += flags;
    text.remove_prefix(end);
  }
  result += text;
  return result;
}

}  // namespace holdfast

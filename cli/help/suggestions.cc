#include "cli/help/suggestions.h"

#include <cstddef>
#include <optional>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/closest_name.h"
#include "base/printable.h"

namespace holdfast {
namespace {

constexpr size_t kSuggestedCommandsMax = 3;

struct CommandSynonym {
  const char* typed;
  const char* meant;
};

// The words of similar tools. The first row whose command exists under the parent wins.
constexpr CommandSynonym kCommandSynonyms[] = {
    {"add", "enqueue"},   {"add", "set"},         {"add", "create"},    {"create", "set"},
    {"delete", "revoke"}, {"delete", "remove"},   {"describe", "show"}, {"describe", "get"},
    {"edit", "set"},      {"get", "show"},        {"info", "show"},     {"info", "get"},
    {"ls", "list"},       {"publish", "enqueue"}, {"put", "enqueue"},   {"remove", "delete"},
    {"rm", "delete"},     {"rm", "remove"},       {"show", "get"},      {"start", "serve"},
    {"update", "set"},
};

// Words for a task whose command may be under another parent.
constexpr CommandSynonym kTaskWords[] = {
    {"backlog", "queue groups --all-queues --sort backlog"},
    {"logs", "jobs log"},
    {"tail", "jobs log"},
    {"tenant", "queue group"},
    {"tenants", "queue groups --all-queues"},
};

const CommandNames* CommandWithPath(const std::vector<CommandNames>& commands,
                                    const std::string& path) {
  for (const CommandNames& command : commands) {
    if (command.path == path) return &command;
  }
  return nullptr;
}

std::optional<std::string> MeantSubcommand(const CommandNames& parent, const std::string& word) {
  for (const CommandSynonym& synonym : kCommandSynonyms) {
    if (word == synonym.typed && absl::c_linear_search(parent.subcommands, synonym.meant)) {
      return synonym.meant;
    }
  }
  return ClosestName(word, parent.subcommands);
}

// A top-level command stands alone: `queue pause` means `pause`, not `schedule pause`.
std::vector<std::string> CommandsNamed(const std::vector<CommandNames>& commands,
                                       const std::string& word) {
  std::vector<std::string> paths;
  for (const CommandNames& command : commands) {
    if (!absl::c_linear_search(command.subcommands, word)) continue;
    paths.push_back(absl::StrCat(command.path, " ", word));
    if (&command == &commands.front() || paths.size() == kSuggestedCommandsMax) break;
  }
  return paths;
}

}  // namespace

std::string SuggestCommand(const std::vector<CommandNames>& commands, const std::string& parent,
                           const std::string& word, const std::string& next) {
  const CommandNames* const names = CommandWithPath(commands, parent);
  if (names == nullptr) return "";
  std::vector<std::string> paths = CommandsNamed(commands, word);
  if (const std::optional<std::string> meant = MeantSubcommand(*names, word)) {
    paths.assign(1, absl::StrCat(parent, " ", *meant));
  }
  for (const CommandSynonym& task : kTaskWords) {
    if (word == task.typed) paths.assign(1, absl::StrCat("holdfast ", task.meant));
  }
  // `jobs retry` takes a queue.
  if (!next.empty() && absl::c_all_of(next, absl::ascii_isdigit)) {
    absl::c_replace(paths, std::string("holdfast jobs retry"), "holdfast jobs kick " + next);
  }
  if (paths.empty()) return "";
  return absl::StrCat("holdfast: did you mean '", absl::StrJoin(paths, "' or '"), "'?\n");
}

std::string SuggestFlag(const std::vector<std::string>& arguments,
                        const std::vector<std::string>& flags) {
  // The dashes would make short names look more alike than they are.
  std::vector<std::string> names;
  names.reserve(flags.size());
  for (const std::string& flag : flags) names.push_back(flag.substr(2));
  for (const std::string& argument : arguments) {
    if (argument == "--") break;
    const std::string typed = argument.substr(0, argument.find('='));
    if (typed.size() < 3 || typed[0] != '-' || absl::c_linear_search(flags, typed)) continue;
    const std::string name = typed.substr(typed[1] == '-' ? 2 : 1);
    std::optional<std::string> meant = ClosestName(name, names);
    if (name == "json" && absl::c_linear_search(names, "format")) meant = "format json";
    if (!meant.has_value()) continue;
    return absl::StrCat("holdfast: there is no flag ", Printable(typed), "; did you mean --",
                        *meant, "?\n");
  }
  return "";
}

std::string SuggestGroupCommand(const CommandNames& command,
                                const std::vector<std::string>& arguments) {
  const bool means_group = absl::c_any_of(arguments, [](const std::string& word) {
    return word.starts_with("--group") || word.starts_with("--tenant") || word == "--all-queues";
  });
  for (const char* const verb : {"pause", "resume"}) {
    if (!means_group || command.path != absl::StrCat("holdfast ", verb)) continue;
    return absl::StrCat("holdfast: did you mean 'holdfast queue group ", verb,
                        "'?\nholdfast: it takes QUEUE GROUP, or --all-queues GROUP\n");
  }
  return "";
}

const CommandNames& NamedCommand(const std::vector<CommandNames>& commands,
                                 const std::vector<std::string>& arguments) {
  const CommandNames* named = &commands.front();
  for (const std::string& word : arguments) {
    const CommandNames* const below =
        CommandWithPath(commands, absl::StrCat(named->path, " ", word));
    if (below != nullptr) named = below;
  }
  return *named;
}

}  // namespace holdfast

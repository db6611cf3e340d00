// Each script follows the typed words down the tree of commands. It then offers that command's
// flags after a dash, and otherwise its subcommands, its choices or the names of files. The scripts
// contain all names, so they neither start the program nor call a node.

#include "cli/help/completion_command.h"

#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/help/command_names.h"

namespace holdfast {
namespace {

constexpr char kShellLookupBegin[] = R"sh(_holdfast_lookup() {
  local found= word
  for word in holdfast "$@"; do
    case "$found $word" in
)sh";

constexpr char kShellLookupEnd[] = R"sh(      *) continue ;;
    esac
    found="$found $word"
  done
}
)sh";

constexpr char kBashCompletion[] = R"sh(_holdfast() {
  local flags offered current=${COMP_WORDS[COMP_CWORD]}
  _holdfast_lookup "${COMP_WORDS[@]:1:COMP_CWORD-1}"
  [[ $current == -* ]] && offered=$flags
  mapfile -t COMPREPLY < <(compgen -W "$offered" -- "$current")
}
complete -o default -F _holdfast holdfast
)sh";

constexpr char kZshCompletion[] = R"sh(_holdfast() {
  local flags offered
  _holdfast_lookup "${(@)words[2,CURRENT-1]}"
  [[ $words[CURRENT] == -* ]] && offered=$flags
  if [[ -n $offered ]]; then
    compadd -- ${=offered}
  else
    _files
  fi
}
# From a folder of $fpath, this file runs during the first completion. Otherwise it is sourced.
if (( ${+words} && ${+CURRENT} )); then
  _holdfast
else
  (( ${+functions[compdef]} )) || { autoload -Uz compinit && compinit; }
  compdef _holdfast holdfast
fi
)sh";

constexpr char kFishLookup[] = R"sh(function __holdfast_is
    set -l found holdfast
    for word in (commandline -opc)
        contains -- "$found $word" $__holdfast_commands; and set found "$found $word"
    end
    test "$found" = "$argv"
end
)sh";

std::string OfferedWords(const CommandNames& command) {
  return absl::StrJoin(command.subcommands.empty() ? command.choices : command.subcommands, " ");
}

// A function for bash and zsh that sets `flags` and `offered` from the typed words.
std::string ShellLookup(const std::vector<CommandNames>& commands) {
  std::string script = kShellLookupBegin;
  for (const CommandNames& command : commands) {
    absl::StrAppend(&script, "      ' ", command.path, "') flags='",
                    absl::StrJoin(command.flags, " "), "' offered='", OfferedWords(command),
                    "' ;;\n");
  }
  return script + kShellLookupEnd;
}

std::string FishCompletion(const std::vector<CommandNames>& commands) {
  std::string paths = "set -g __holdfast_commands";
  std::string rules;
  for (const CommandNames& command : commands) {
    absl::StrAppend(&paths, " '", command.path, "'");
    const std::string start =
        absl::StrCat("complete -c holdfast -n '__holdfast_is ", command.path, "'");
    const std::string offered = OfferedWords(command);
    if (!offered.empty()) absl::StrAppend(&rules, start, " -f -a '", offered, "'\n");
    rules += start;
    for (const std::string& flag : command.flags) absl::StrAppend(&rules, " -l ", flag.substr(2));
    rules += "\n";
  }
  return absl::StrCat(paths, "\n", kFishLookup, rules);
}

std::string CompletionScript(const std::string& shell, std::vector<CommandNames> commands) {
  // The scripts skip a word without an entry, so `help` is followed by the other commands.
  std::erase_if(commands, [](const CommandNames& names) { return names.path == "holdfast help"; });
  if (shell == "bash") return ShellLookup(commands) + kBashCompletion;
  if (shell == "zsh") return "#compdef holdfast\n" + ShellLookup(commands) + kZshCompletion;
  return FishCompletion(commands);
}

}  // namespace

void AddCompletionCommand(CLI::App* app) {
  const auto shell = std::make_shared<std::string>();
  CLI::App* const command = app->add_subcommand(
      "completion", "Prints a script that completes commands and flags in your shell");
  command->add_option("shell", *shell, "The shell")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh", "fish"}));
  command->callback([app, shell] {
    std::fputs(CompletionScript(*shell, ListCommandNames(*app)).c_str(), stdout);
  });
}

}  // namespace holdfast

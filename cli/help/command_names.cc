#include "cli/help/command_names.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "cli/help/own_parsers.h"

namespace holdfast {
namespace {

// CLI11 shows the list of CLI::IsMember only in the type's name: "TEXT:{go,java}".
std::vector<std::string> ChoicesOfArgument(const CLI::Option& argument) {
  const std::string type = argument.get_type_name();
  absl::string_view list = type;
  if (!absl::ConsumePrefix(&list, "TEXT:{") || !absl::ConsumeSuffix(&list, "}")) return {};
  return absl::StrSplit(list, ',');
}

void CollectCommandNames(const CLI::App& command, const std::string& path,
                         const std::vector<std::string>& inherited,
                         std::vector<CommandNames>* all) {
  CommandNames names;
  names.path = path;
  for (const CLI::Option* const option : command.get_options()) {
    if (option->get_positional() && names.choices.empty()) {
      names.choices = ChoicesOfArgument(*option);
    }
    const bool is_inherited = option == command.get_help_ptr() && !inherited.empty();
    if (is_inherited || option->get_group().empty()) continue;  // without a group, it is hidden
    for (const std::string& name : option->get_lnames()) names.flags.push_back("--" + name);
  }
  // cli/flags/queue_forms.h gives this flag to each command with an argument of that name.
  if (command.get_option_no_throw("queue") != nullptr &&
      command.get_option_no_throw("--queue") == nullptr) {
    names.flags.emplace_back("--queue");
  }
  names.flags.insert(names.flags.end(), inherited.begin(), inherited.end());
  if (std::optional<std::vector<std::string>> own = FlagsOfOwnParser(path)) {
    names.flags = *std::move(own);
  }
  const std::vector<const CLI::App*> subcommands = command.get_subcommands(nullptr);
  for (const CLI::App* const below : subcommands) names.subcommands.push_back(below->get_name());
  all->push_back(names);
  for (const CLI::App* const below : subcommands) {
    CollectCommandNames(*below, absl::StrCat(path, " ", below->get_name()), names.flags, all);
    for (const std::string& alias : below->get_aliases()) {
      CollectCommandNames(*below, absl::StrCat(path, " ", alias), names.flags, all);
    }
  }
}

}  // namespace

std::vector<CommandNames> ListCommandNames(const CLI::App& app) {
  std::vector<CommandNames> all;
  CollectCommandNames(app, app.get_name(), {}, &all);
  return all;
}

}  // namespace holdfast

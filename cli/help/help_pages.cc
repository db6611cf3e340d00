#include "cli/help/help_pages.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "cli/help/examples.h"

namespace holdfast {
namespace {

constexpr size_t kOverviewColumnsMax = 100;
constexpr size_t kOverviewNamesColumnsMin = 16;

struct OverviewRow {
  const char* names;              // separated by spaces
  const char* summary = nullptr;  // null: the description of the row's only command
};

struct OverviewGroup {
  const char* title;
  std::vector<OverviewRow> rows;
};

// The overview has no line to spare, so a new command shares a row with related ones.
std::vector<OverviewGroup> OverviewGroups() {
  return {
      {"Get started",
       {{"serve", "Runs a node"},
        {"enqueue"},
        {"work", "Runs a command for each job, with the job's body on standard input"},
        {"status"},
        {"init", "Writes a producer and a worker in your language"}}},
      {"Manage jobs",
       {{"jobs", "Lists, shows, awaits, edits, retries, cancels, moves or deletes jobs"},
        {"workflows batch", "Lists workflows, or manages batches of jobs"},
        {"schedule"},
        {"kick"}}},
      {"Manage queues",
       {{"queue", "Lists, shows, changes or deletes queues, and limits or pauses groups (tenants)"},
        {"pause resume", "Stops or continues handing out a queue's jobs"},
        {"purge"},
        {"push", "Manages queues that deliver their jobs to URLs or to other queues"},
        {"apply export", "Keeps queues, groups, schedules and subscribers in a YAML file"}}},
      {"Troubleshoot",
       {{"problems health", "Lists what needs attention, or checks a node for a probe"},
        {"why"},
        {"failures", "Groups failed jobs by their error"},
        {"workers"}}},
      {"Run a cluster",
       {{"cluster backup", "Shows and changes the cluster, or backs it up and restores it"},
        {"token cert", "Manages access tokens and TLS certificates"}}},
      {"More commands",
       {{"peek reserve touch delete complete release bury", "Handles single jobs from a script"},
        {"pending task transit", "Manages work that is under way"},
        {"beanstalkd import-binlog", "Replaces beanstalkd"},
        {"bench support-bundle kubernetes", "Runs tools for operators"},
        {"help completion proto version", "Helps you use this program"}}},
  };
}

// The commands that the overview has not shown yet: their descriptions by name.
using UnlistedCommands = std::map<std::string, std::string>;

std::string OverviewSection(const OverviewGroup& group, UnlistedCommands* unlisted) {
  std::vector<std::pair<std::string, std::string>> lines;
  size_t width = kOverviewNamesColumnsMin;
  for (const OverviewRow& row : group.rows) {
    std::vector<std::string> names;
    std::string description;
    for (const absl::string_view name : absl::StrSplit(row.names, ' ')) {
      const auto found = unlisted->find(std::string(name));
      if (found == unlisted->end()) continue;
      names.push_back(found->first);
      description = found->second;
      unlisted->erase(found);
    }
    if (names.empty()) continue;
    if (row.summary != nullptr) description = row.summary;
    lines.emplace_back(absl::StrJoin(names, ", "), description);
    width = std::max(width, lines.back().first.size());
  }
  if (lines.empty()) return "";
  std::string text = absl::StrCat("\n", group.title, ":\n");
  for (const auto& [names, summary] : lines) {
    absl::StrAppend(&text, "  ", names, std::string(width + 2 - names.size(), ' '), summary, "\n");
  }
  return text;
}

std::string GlobalFlagNames(const CLI::App& app) {
  std::string text;
  std::string line = "Global flags:";
  for (const CLI::Option* const option : app.get_options()) {
    if (option == app.get_help_ptr() || option->get_group().empty()) continue;
    const std::string name = option->get_name();
    if (line.size() + 1 + name.size() > kOverviewColumnsMax) {
      absl::StrAppend(&text, line, "\n");
      line = "             ";
    }
    absl::StrAppend(&line, " ", name);
  }
  return absl::StrCat(text, line, "\n");
}

std::string OverviewPage(const CLI::App& app) {
  UnlistedCommands unlisted;
  for (const CLI::App* const command : app.get_subcommands(nullptr)) {
    unlisted[command->get_name()] = command->get_description();
  }
  std::string page =
      absl::StrCat(app.get_description(), "\nUsage: holdfast COMMAND [ARGUMENT...] [FLAGS]\n");
  for (const OverviewGroup& group : OverviewGroups()) page += OverviewSection(group, &unlisted);
  // A command that lacks a row stays visible. The test of the help rejects this section.
  if (!unlisted.empty()) page += "\nOther commands:\n";
  for (const auto& [name, description] : unlisted) {
    absl::StrAppend(&page, "  ", name, "  ", description, "\n");
  }
  return absl::StrCat(page, "\n", ExamplesSection("holdfast"), "\n", GlobalFlagNames(app),
                      "Run 'holdfast help COMMAND' for flags and examples, and 'holdfast help "
                      "flags' for the global flags.\n");
}

}  // namespace

std::string HelpPage(const CLI::App& app) {
  const CLI::App* command = &app;
  std::string path = app.get_name();
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
    absl::StrAppend(&path, " ", command->get_name());
  }
  if (command == &app) return OverviewPage(app);
  std::string page = app.help();
  absl::StripTrailingAsciiWhitespace(&page);
  return absl::StrCat(page, "\n\n", ExamplesSection(path),
                      "\nRun 'holdfast help flags' for the global flags, such as --endpoint and "
                      "--format.\n");
}

std::string GlobalFlagsPage(const CLI::App& app) {
  const CLI::Formatter formatter{};
  return "Write these flags before or after the name of a client command.\n" +
         formatter.make_group("Global flags", /*is_positional=*/false, app.get_options());
}

}  // namespace holdfast

#include "cli/cli.h"

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "base/version.h"
#include "cli/bench/bench_command.h"
#include "cli/cluster/health_command.h"
#include "cli/flags/context.h"
#include "cli/help/command_names.h"
#include "cli/help/completion_command.h"
#include "cli/help/help_pages.h"
#include "cli/help/own_parsers.h"
#include "cli/help/suggestions.h"
#include "cli/init/init_command.h"
#include "cli/jobs/batch_commands.h"
#include "cli/jobs/pending_commands.h"
#include "cli/jobs/task_commands.h"
#include "proto/holdfast/basic/v1/basic_text.h"
#include "server/config/unexpected_flag.h"

namespace holdfast {
namespace {

constexpr char kProgramDescription[] = "Holdfast, a replicated job queue";

// These commands run only as the first argument. Here they stand in the help.
void AddNamesOnly(CLI::App* app, CliContext* context) {
  const auto add = [app, context](const char* name, const char* help) {
    return app->add_subcommand(name, help)->callback([context, name] {
      context->Misuse(absl::InvalidArgumentError(
          absl::StrCat("'", name, "' must come before its flags; see holdfast ", name, " --help")));
    });
  };
  add("serve", "Runs a node (holdfast serve --help)");
  add("beanstalkd", "Replaces beanstalkd and takes its flags (holdfast beanstalkd -h)");
  add("bench", "Measures throughput and latency under load (holdfast bench --help)");
  add("help", "Shows the help of a command")
      ->add_option_function<std::vector<std::string>>(
          "command", [](const std::vector<std::string>& /*words*/) {},
          "A command, or flags for the global flags");
}

void AddVersion(CLI::App* app, CliContext* context) {
  const auto text = [context] {
    return context->json() ? nlohmann::json({{"version", kVersion}}).dump(2)
                           : absl::StrCat("holdfast ", kVersion);
  };
  app->set_version_flag("--version", text, "Print the version and exit");
  app->add_subcommand("version", "Prints the version")->callback([text] {
    std::printf("%s\n", text().c_str());
  });
}

void AddProto(CLI::App* app, CliContext* context) {
  app->add_subcommand("proto", "Prints the .proto file of the basic gRPC API")->callback([context] {
    const std::string text = context->json()
                                 ? nlohmann::json({{"proto", kBasicProtoText}}).dump(2) + "\n"
                                 : kBasicProtoText;
    std::printf("%s", text.c_str());
  });
}

// The command's name: the first argument that is not a global flag or its value. argc: none.
int CommandAt(int argc, const char* const* argv) {
  int at = 1;
  while (at < argc && argv[at][0] == '-') {
    const bool takes_next =
        std::strncmp(argv[at], "--", 2) == 0 && std::strchr(argv[at], '=') == nullptr &&
        std::strcmp(argv[at], "--help") != 0 && std::strcmp(argv[at], "--tls") != 0 &&
        std::strcmp(argv[at], "--version") != 0;
    at += takes_next ? 2 : 1;
  }
  return std::min(at, argc);
}

// CLI11 reads 010 as 8. Options that take numbers refuse it, as those of the server do.
void RefuseOctalNumbers(CLI::App* app) {
  for (CLI::Option* const option : app->get_options()) {
    const std::string type = option->get_type_name();
    if (!type.starts_with("INT") && !type.starts_with("UINT")) continue;
    option->check([](const std::string& text) {
      const bool is_octal = text.size() > 1 && text[0] == '0' && absl::ascii_isdigit(text[1]);
      const absl::StatusOr<uint64_t> number = is_octal ? ParseNumber(text) : 0;
      return number.ok() ? std::string() : std::string(number.status().message());
    });
  }
  for (CLI::App* const command : app->get_subcommands(nullptr)) RefuseOctalNumbers(command);
}

// A switch that counts, as those with a --no- form do, would throw for a value such as "maybe".
void RefuseWrongSwitchValues(CLI::App* app) {
  for (CLI::Option* const option : app->get_options()) {
    if (option->get_expected_max() != 0 ||
        option->get_multi_option_policy() != CLI::MultiOptionPolicy::TakeAll) {
      continue;
    }
    option->check([](const std::string& text) {
      try {
        CLI::detail::to_flag_value(text);
        return std::string();
      } catch (const std::logic_error&) {
        return absl::StrCat("takes true, false or no value, not '", Printable(text), "'");
      }
    });
  }
  for (CLI::App* const command : app->get_subcommands(nullptr)) RefuseWrongSwitchValues(command);
}

bool IsCommand(CLI::App& app, const std::string& name) {
  const std::vector<CLI::App*> commands = app.get_subcommands(nullptr);
  return std::any_of(commands.begin(), commands.end(),
                     [&name](const CLI::App* command) { return command->check_name(name); });
}

void PrintFlagSuggestion(const CLI::App& app, int argc, const char* const* argv) {
  const std::vector<CommandNames> commands = ListCommandNames(app);
  const std::vector<std::string> arguments(argv + std::min(argc, 1), argv + argc);
  const CommandNames& command = NamedCommand(commands, arguments);
  std::string hint = SuggestGroupCommand(command, arguments);
  if (hint.empty()) hint = SuggestFlag(arguments, command.flags);
  std::fputs(hint.c_str(), stderr);
}

// Checks the command, and the subcommands that it needs, because CLI11 would not name the word.
// Returns false after it has reported a misuse.
bool CheckCommandExists(CLI::App& app, int argc, const char* const* argv, CliContext* context) {
  std::string path;  // the words so far, each followed by a space
  CLI::App* parent = &app;
  for (int at = CommandAt(argc, argv); at < argc && parent->get_require_subcommand_min() > 0;
       ++at) {
    const std::string word = argv[at];
    if (word.starts_with('-')) break;
    if (!IsCommand(*parent, word)) {
      context->Misuse(absl::InvalidArgumentError(
          absl::StrCat("there is no command '", path, Printable(word), "'; see holdfast ", path,
                       path.empty() ? "help" : "--help")));
      std::string parent_path = "holdfast " + path;
      parent_path.pop_back();
      const std::vector<CommandNames> commands = ListCommandNames(app);
      const std::vector<std::string> before(argv + 1, argv + at);
      // CommandAt takes a mistyped switch for a flag with a value, and so skips the command.
      std::string hint = SuggestFlag(before, commands.front().flags);
      const std::string next = at + 1 < argc ? argv[at + 1] : "";
      if (hint.empty()) hint = SuggestCommand(commands, parent_path, word, next);
      std::fputs(hint.c_str(), stderr);
      return false;
    }
    parent = parent->get_subcommand(word);
    absl::StrAppend(&path, word, " ");
  }
  return true;
}

// `holdfast work QUEUE... -- COMMAND...`: cuts the command off, which is not ours to parse.
int CutCommand(int argc, const char* const* argv, CliContext* context) {
  const int name = CommandAt(argc, argv);
  if (name == argc || std::strcmp(argv[name], "work") != 0) return argc;
  for (int i = name + 1; i < argc; ++i) {
    if (std::strcmp(argv[i], "--") != 0) continue;
    context->set_command({argv + i + 1, argv + argc});
    return i;
  }
  return argc;
}

bool IsDurationWithUnit(const std::string& word) {
  return !ParseNumber(word).ok() && ParseDuration(word).ok();
}

// The arguments for CLI11, which wants the last one first. `enqueue --wait` is a flag, so that it
// can stand before the queue or the body. Its time limit is the next word if that starts with a
// digit. After the --wait of `cluster`, a time limit needs a unit, because a number is a node.
std::vector<std::string> WordsToParse(int argc, const char* const* argv) {
  const int name = CommandAt(argc, argv);
  bool joins = name < argc && std::strcmp(argv[name], "enqueue") == 0;
  const bool is_cluster = name < argc && std::strcmp(argv[name], "cluster") == 0;
  std::vector<std::string> words;
  for (int i = 1; i < argc; ++i) {
    std::string& word = words.emplace_back(argv[i]);
    joins &= word != "--";
    if (joins && word == "--wait" && i + 1 < argc && absl::ascii_isdigit(argv[i + 1][0])) {
      absl::StrAppend(&word, "=", argv[++i]);
    } else if (is_cluster && word == "--wait" && i + 1 < argc && IsDurationWithUnit(argv[i + 1])) {
      words.emplace_back("--wait-timeout");
    }
  }
  std::reverse(words.begin(), words.end());
  return words;
}

void AddAllCommands(CLI::App* app, CliContext* context, AddCommands add_more) {
  app->require_subcommand(1);
  app->fallthrough();
  context->AddFlags(app);
  AddNamesOnly(app, context);
  AddEnqueueCommand(app, context);
  AddPendingCommands(app, context);
  AddReserveCommand(app, context);
  AddSettleCommands(app, context);
  AddWorkCommand(app, context);
  AddInspectCommands(app, context);
  AddQueueCommands(app, context);
  AddBatchCommands(app, context);
  AddMonitorCommands(app, context);
  AddWhyCommand(app, context);
  AddTransitCommands(app, context);
  AddTaskCommands(app, context);
  AddImportCommand(app, context);
  AddClusterCommands(app, context);
  AddInitCommand(app, [context](const absl::Status& status) { context->Fail(status); });
  AddHealthCommand(app, context);
  AddVersion(app, context);
  AddProto(app, context);
  AddCompletionCommand(app);
  if (add_more != nullptr) add_more(app, context);
  RefuseOctalNumbers(app);
  RefuseWrongSwitchValues(app);
}

// CLI11 runs the command's action at the end of the parse.
int ParseCommandLine(CLI::App& app, int argc, const char* const* argv, CliContext* context) {
  if (argc == 3 && std::strcmp(argv[1], "flags") == 0 && std::strcmp(argv[2], "--help") == 0) {
    std::fputs(GlobalFlagsPage(app).c_str(), stdout);
    return kExitOk;
  }
  if (!CheckCommandExists(app, argc, argv, context)) return context->exit_code();
  try {
    app.parse(WordsToParse(CutCommand(argc, argv, context), argv));
  } catch (const CLI::CallForHelp&) {
    std::fputs(HelpPage(app).c_str(), stdout);
    return kExitOk;
  } catch (const CLI::ParseError& error) {
    if (RefuseKeyAsArgument(error)) return kExitUsage;
    if (app.exit(error) == 0) return kExitOk;
    if (IsUnexpectedFlag(error, "--zone")) {
      std::fputs("--zone is a setting of each node: start the node with holdfast serve --zone\n",
                 stderr);
    } else {
      PrintFlagSuggestion(app, argc, argv);
    }
    return kExitUsage;
  }
  return context->exit_code();
}

}  // namespace

int RunCli(int argc, const char* const* argv, AddCommands add_more) {
  if (argc > 1 && std::strcmp(argv[1], "bench") == 0) {
    return FinishOwnParser("holdfast bench", {argv + 2, argv + argc},
                           RunBenchCommand(argc - 1, argv + 1));
  }
  CliContext context;
  CLI::App app(kProgramDescription, "holdfast");
  AddAllCommands(&app, &context, add_more);
  return ParseCommandLine(app, argc, argv, &context);
}

int ParseCliWithoutRunning(int argc, const char* const* argv, AddCommands add_more) {
  CliContext context;
  CLI::App app(kProgramDescription, "holdfast");
  AddAllCommands(&app, &context, add_more);
  // CLI11 calls this after all of its checks, and before the command's action.
  app.parse_complete_callback([] { throw CLI::Success(); });
  return ParseCommandLine(app, argc, argv, &context);
}

}  // namespace holdfast

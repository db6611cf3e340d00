#include "cli/cli.h"

#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/apply/apply_commands.h"
#include "cli/auth/token_commands.h"
#include "cli/backup/backup_commands.h"
#include "cli/help/examples.h"
#include "cli/kubernetes/kubernetes_commands.h"
#include "cli/placement/placement_commands.h"
#include "cli/push/push_commands.h"
#include "cli/schedule/schedule_commands.h"
#include "cli/security/security_commands.h"
#include "cli/support/support_commands.h"
#include "gtest/gtest.h"
#include "server/config/dropin_config.h"
#include "server/config/recover_config.h"
#include "server/config/serve_config.h"

namespace holdfast {
namespace {

// The same as in main.cc. If one is missing here, its examples do not parse.
void AddCommandsOfMain(CLI::App* app, CliContext* context) {
  AddScheduleCommands(app, context);
  AddPushCommands(app, context);
  AddApplyCommands(app, context);
  AddPlacementCommands(app, context);
  AddTuneCommand(app, context);
  AddBundleCommand(app, context);
  AddBackupCommands(app, context);
  AddTokenCommands(app, context);
  AddSecurityCommands(app, context);
  AddKubernetesCommands(app, context);
}

// Splits at spaces outside of single quotes, up to a redirection.
std::vector<std::string> WordsOfExample(const std::string& line) {
  std::vector<std::string> words(1);
  bool is_quoted = false;
  for (const char c : line) {
    if (c == '\'') {
      is_quoted = !is_quoted;
    } else if (c == '>' && !is_quoted) {
      break;
    } else if (c == ' ' && !is_quoted) {
      words.emplace_back();
    } else {
      words.back() += c;
    }
  }
  if (words.back().empty()) words.pop_back();
  return words;
}

// Uses the parser that main.cc would choose, and returns its exit code.
int ParseExample(const std::string& command, const std::string& arguments) {
  std::vector<std::string> words =
      WordsOfExample(absl::StrCat("holdfast ", command, " ", arguments));
  // Only --help keeps a benchmark from running. tests/api/cli/help_test.py checks its flags' names.
  if (command == "bench") words.emplace_back("--help");
  std::vector<const char*> argv;
  argv.reserve(words.size());
  for (const std::string& word : words) argv.push_back(word.c_str());
  const int argc = static_cast<int>(argv.size());
  if (command == "serve") return ParseServe(argc - 1, argv.data() + 1).exit_code;
  if (command == "beanstalkd") return ParseDropIn(argc - 1, argv.data() + 1).exit_code;
  if (command == "cluster recover") return ParseRecover(argc - 2, argv.data() + 2).exit_code;
  if (command == "bench") return RunCli(argc, argv.data());
  return ParseCliWithoutRunning(argc, argv.data(), AddCommandsOfMain);
}

TEST(HelpExamples, EachOneParses) {
  // No example may run. The action of enqueue would reject this line, which lacks a body.
  ASSERT_EQ(ParseExample("enqueue", "mail"), 0);
  const std::filesystem::path before = std::filesystem::current_path();
  std::filesystem::current_path(::testing::TempDir());
  std::ofstream("holdfast.conf") << "shards = 4\n";
  for (const HelpExample& example : HelpExamples()) {
    EXPECT_EQ(ParseExample(example.command, example.arguments), 0)
        << example.command << " " << example.arguments;
  }
  std::filesystem::current_path(before);
}

TEST(HelpExamples, WrongOnesWouldNotParse) {
  EXPECT_EQ(ParseExample("enqueue", "mail hello --dealy 1h"), 2);
  EXPECT_EQ(ParseExample("enqueue", "mail hello --delay soon"), 2);
  EXPECT_EQ(ParseExample("schedule get", ""), 2);
  EXPECT_EQ(ParseExample("queue rename", "mail"), 2);
  EXPECT_EQ(ParseExample("serve", "--shard 4"), 2);
}

}  // namespace
}  // namespace holdfast

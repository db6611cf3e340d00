#include "cli/kubernetes/kubernetes_commands.h"

#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/cli.h"
#include "cli/kubernetes/kubernetes_api.h"
#include "cli/kubernetes/pre_stop.h"
#include "cli/kubernetes/release_check.h"
#include "cli/placement/placement_commands.h"
#include "server/auth/secret.h"
#include "server/auth/settings_file.h"
#include "server/config/serve_config.h"

namespace holdfast {
namespace {

// The result points into `words`.
std::vector<const char*> HookArgv(const char* program, const std::vector<std::string>& words) {
  std::vector<const char*> argv = {program};
  for (const std::string& word : words) argv.push_back(word.c_str());
  return argv;
}

void AddWantedRelease(CLI::App* command, WantedRelease* wanted) {
  command->add_option("NAME", wanted->name, "The name of the StatefulSet")->required();
  command->add_option("--pods", wanted->pods, "The new number of pods")
      ->required()
      ->check(CLI::Range(1u, 256u));
}

void AddPreStop(CLI::App* group, CliContext* context) {
  const auto options = std::make_shared<PreStopOptions>();
  CLI::App* const command =
      group->add_subcommand("pre-stop", "Waits until no quorum needs this pod's node");
  command->add_option("NAME", options->name, "The name of the StatefulSet")->required();
  command->add_option("--node", options->node, "The node's id; default: the variable NODE");
  AddDuration(command, "--alone-for", &options->alone_for,
              "Stop waiting once no other pod has been ready for this long; default: 40s");
  command->callback([context, options] {
    // Not envname(), which every other command would parse too. npm sets NODE to a path.
    const char* const variable = std::getenv("NODE");
    if (options->node == 0 &&
        (variable == nullptr || !absl::SimpleAtoi(variable, &options->node))) {
      return context->Misuse(
          absl::InvalidArgumentError("give --node, or set NODE to the node's id"));
    }
    const Client::Options local = context->client().options();
    if (context->exit_code() == kExitOk) AwaitSafeStop(*options, local);
  });
}

void AddCheckSettings(CLI::App* group, CliContext* context) {
  const auto flags = std::make_shared<std::vector<std::string>>();
  CLI::App* const command = group->add_subcommand(
      "check-settings", "Like serve --check, but without the files that the settings name");
  command->add_option("FLAG", *flags, "The flags of holdfast serve, after --")->required();
  command->callback([context, flags] {
    const std::vector<const char*> argv = HookArgv("serve", *flags);
    context->SetExit(ParseServe(static_cast<int>(argv.size()), argv.data()).exit_code);
  });
}

void AddCheckRelease(CLI::App* group, CliContext* context) {
  const auto wanted = std::make_shared<WantedRelease>();
  CLI::App* const command = group->add_subcommand(
      "check-release", "Fails if the chart's new values would harm the live objects");
  AddWantedRelease(command, wanted.get());
  command->add_flag("--restore", wanted->restores, "restore.file is set");
  command->add_flag("--recover", wanted->recovers, "recover.node is set");
  command->add_flag("--start-empty", wanted->may_start_empty, "restore.startEmpty is set");
  command->add_option("--tls-secret", wanted->tls_secret, "tls.existingSecret");
  command->add_option("--new-tokens", wanted->new_tokens_secret,
                      "The Secret that would get new tokens");
  command->callback([context, wanted] {
    const absl::Status status = CheckRelease(*wanted, ListKubernetesObjects);
    if (!status.ok()) context->Fail(status);
  });
}

// `tokens` are those of the target revision, as NAME=SHA256.
absl::Status CheckRollbackTokens(const std::string& directory,
                                 const std::vector<std::string>& tokens) {
  constexpr size_t kFileBytesMax = 4 << 10;
  std::vector<std::string> revoked;
  for (const std::string& token : tokens) {
    const std::string name = token.substr(0, token.find('='));
    std::string live =
        auth::ReadSettingsFile(absl::StrCat(directory, "/", name, ".token"), kFileBytesMax)
            .value_or("");
    absl::StripAsciiWhitespace(&live);
    if (token != absl::StrCat(name, "=", absl::BytesToHexString(auth::DigestOf(live)))) {
      revoked.push_back(name);
    }
  }
  if (revoked.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("this rollback would bring back tokens that were revoked or replaced: ",
                   absl::StrJoin(revoked, ", "),
                   ". Upgrade with the old values instead. If you want the old tokens, and the "
                   "number of pods stays the same, add --no-hooks"));
}

void AddCheckTokens(CLI::App* group, CliContext* context) {
  const auto directory = std::make_shared<std::string>();
  const auto tokens = std::make_shared<std::vector<std::string>>();
  CLI::App* const command =
      group->add_subcommand("check-tokens", "Fails if a rollback would bring back a revoked token");
  command->add_option("DIR", *directory, "The files of the live tokens")->required();
  command->add_option("TOKEN", *tokens, "The old revision's tokens, as NAME=SHA256")->required();
  command->callback([context, directory, tokens] {
    const absl::Status status = CheckRollbackTokens(*directory, *tokens);
    if (!status.ok()) context->Fail(status);
  });
}

void AddIfShrinking(CLI::App* group, CliContext* context) {
  const auto wanted = std::make_shared<WantedRelease>();
  const auto words = std::make_shared<std::vector<std::string>>();
  CLI::App* const command = group->add_subcommand(
      "if-shrinking", "Runs a cluster command if the StatefulSet has more pods than --pods");
  AddWantedRelease(command, wanted.get());
  command->add_option("WORD", *words, "The command, after --")->required();
  command->callback([context, wanted, words] {
    const absl::StatusOr<bool> shrinks = WouldShrink(*wanted, ListKubernetesObjects);
    if (!shrinks.ok()) return context->Fail(shrinks.status());
    if (!*shrinks) {
      std::puts("no pod is removed");
      return;
    }
    const std::vector<const char*> argv = HookArgv("holdfast", *words);
    context->SetExit(RunCli(static_cast<int>(argv.size()), argv.data(), AddPlacementCommands));
  });
}

}  // namespace

void AddKubernetesCommands(CLI::App* app, CliContext* context) {
  CLI::App* const group = app->add_subcommand("kubernetes", "Runs the hooks of the Helm chart");
  group->require_subcommand(1);
  AddPreStop(group, context);
  AddCheckSettings(group, context);
  AddCheckRelease(group, context);
  AddCheckTokens(group, context);
  AddIfShrinking(group, context);
}

}  // namespace holdfast

// The one binary: `holdfast serve` runs a node, `holdfast beanstalkd` one in the place of
// beanstalkd, and so does the binary under the name beanstalkd; `holdfast cluster recover` repairs
// one that does not run; everything else is a client command.

#include <cstdlib>
#include <cstring>
#include <iostream>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/mutant.h"
#include "cli/apply/apply_commands.h"
#include "cli/auth/token_commands.h"
#include "cli/backup/backup_commands.h"
#include "cli/cli.h"
#include "cli/grpc_resolver.h"
#include "cli/help/own_parsers.h"
#include "cli/kubernetes/kubernetes_commands.h"
#include "cli/output/standard_streams.h"
#include "cli/placement/placement_commands.h"
#include "cli/push/push_commands.h"
#include "cli/schedule/schedule_commands.h"
#include "cli/security/security_commands.h"
#include "cli/support/support_commands.h"
#include "server/config/dropin_config.h"
#include "server/config/recover_config.h"
#include "server/config/serve_config.h"
#include "server/daemon/dropin.h"
#include "server/daemon/exhaustion.h"
#include "server/daemon/recover.h"
#include "server/daemon/serve.h"
#include "server/net/tls/library.h"

namespace {

// Switches on the defect that HOLDFAST_MUTANT names. False: there is no such mutant. A build
// without mutants, such as the release, does not read the variable.
bool TakeMutantFromEnvironment() {
#ifdef HOLDFAST_MUTANTS
  const char* const name = std::getenv("HOLDFAST_MUTANT");
  if (name == nullptr || *name == '\0') return true;
  const std::optional<holdfast::Mutant> mutant = holdfast::MutantNamed(name);
  if (!mutant.has_value()) {
    std::cerr << "HOLDFAST_MUTANT: base/mutant.h has no mutant named " << name << "\n";
    return false;
  }
  holdfast::SetMutant(*mutant);
#endif
  return true;
}

enum class DropInName { kBeanstalkd, kHoldfast };

int RunDropIn(DropInName name, int argc, const char* const* argv) {
  holdfast::ExitOnExhaustion();
  const holdfast::ParsedDropIn parsed = holdfast::ParseDropIn(argc, argv);
  if (parsed.config.has_value()) return holdfast::ServeDropIn(*parsed.config);
  // Under the name beanstalkd, the program prints only what beanstalkd would.
  if (name == DropInName::kBeanstalkd) return parsed.exit_code;
  return holdfast::FinishOwnParser("holdfast beanstalkd", {argv + 1, argv + argc},
                                   parsed.exit_code);
}

bool IsNamedBeanstalkd(std::string_view program) {
  return program.substr(program.rfind('/') + 1) == "beanstalkd";
}

// `holdfast help` is `holdfast --help`, `holdfast help queue set` is `holdfast queue set --help`.
std::vector<const char*> SpellOutHelp(int argc, const char* const* argv) {
  std::vector<const char*> arguments(argv, argv + argc);
  if (argc > 1 && std::strcmp(argv[1], "help") == 0) {
    arguments.erase(arguments.begin() + 1);
    arguments.push_back("--help");
  }
  arguments.push_back(nullptr);
  return arguments;
}

void AddServerCommands(CLI::App* app, holdfast::CliContext* context) {
  holdfast::AddScheduleCommands(app, context);
  holdfast::AddPushCommands(app, context);
  holdfast::AddApplyCommands(app, context);
  holdfast::AddPlacementCommands(app, context);
  holdfast::AddTuneCommand(app, context);
  holdfast::AddBundleCommand(app, context);
  holdfast::AddBackupCommands(app, context);
  holdfast::AddTokenCommands(app, context);
  holdfast::AddSecurityCommands(app, context);
  holdfast::AddKubernetesCommands(app, context);
}

int Run(int argc, const char* const* argv) {
  if (argc > 0 && IsNamedBeanstalkd(argv[0])) return RunDropIn(DropInName::kBeanstalkd, argc, argv);
  if (argc > 1 && std::strcmp(argv[1], "beanstalkd") == 0) {
    return RunDropIn(DropInName::kHoldfast, argc - 1, argv + 1);
  }
  if (argc > 1 && std::strcmp(argv[1], "serve") == 0) {
    holdfast::ExitOnExhaustion();
    const holdfast::ParsedServe parsed =
        holdfast::ParseServe(argc - 1, argv + 1, holdfast::CheckServeFiles);
    if (parsed.config.has_value()) return holdfast::Serve(*parsed.config);
    return holdfast::FinishOwnParser("holdfast serve", {argv + 2, argv + argc}, parsed.exit_code);
  }
  if (argc > 2 && std::strcmp(argv[1], "cluster") == 0 && std::strcmp(argv[2], "recover") == 0) {
    const holdfast::ParsedRecover parsed = holdfast::ParseRecover(argc - 2, argv + 2);
    if (parsed.config.has_value()) return holdfast::Recover(*parsed.config);
    return holdfast::FinishOwnParser("holdfast cluster recover", {argv + 3, argv + argc},
                                     parsed.exit_code);
  }
  return holdfast::RunCli(argc, argv, AddServerCommands);
}

}  // namespace

int main(int argc, char** argv) {
  holdfast::OccupyClosedStreams();
  if (!TakeMutantFromEnvironment()) return 2;
  holdfast::ChooseGrpcResolver({argv, argv + argc});
  holdfast::InitTlsLibrary();
  // Debian builds Abseil with it on; it costs a twentieth of the server's time. Tests keep it on.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  const std::vector<const char*> arguments = SpellOutHelp(argc, argv);
  return Run(static_cast<int>(arguments.size()) - 1, arguments.data());
}

// `holdfast serve` alone, which passes every other command to the binary in HOLDFAST_BIN. With it,
// --config=given_commands runs nodes under a sanitizer without compiling the command line again.

#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "absl/synchronization/mutex.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve.h"
#include "server/net/tls/library.h"

int main(int argc, char** argv) {
  if (argc < 2 || std::string_view(argv[1]) != "serve") {
    const char* const runfiles = std::getenv("TEST_SRCDIR");
    const std::string given =
        std::string(runfiles == nullptr ? "." : runfiles) + "/given_server/holdfast";
    execv(given.c_str(), argv);
    std::perror(given.c_str());
    return 127;
  }
  holdfast::InitTlsLibrary();
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  const holdfast::ParsedServe parsed =
      holdfast::ParseServe(argc - 1, argv + 1, holdfast::CheckServeFiles);
  return parsed.config.has_value() ? holdfast::Serve(*parsed.config) : parsed.exit_code;
}

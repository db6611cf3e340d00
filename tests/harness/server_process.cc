#include "tests/harness/server_process.h"

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"

namespace holdfast::testing {
namespace {

// "": the file is missing or incomplete.
std::string GrpcAddressIn(const std::string& path) {
  std::ifstream file(path);
  const nlohmann::json ports = nlohmann::json::parse(file, nullptr, /*allow_exceptions=*/false);
  return ports.is_object() ? ports.value("grpc", "") : "";
}

std::string EndOfLog(const Process& process) {
  constexpr size_t kBytesShown = 2000;
  const std::string log = process.Log();
  return log.substr(log.size() - std::min(log.size(), kBytesShown));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Process>> LaunchServer(const ServerOptions& options) {
  ProcessOptions process = {
      .command = options.prefix, .environment = options.environment, .log_path = options.log_path};
  process.command.insert(process.command.end(),
                         {options.binary, "serve", "--data-dir", options.data_directory, "--listen",
                          options.address, "--listen-beanstalk", options.beanstalk_address});
  process.command.insert(process.command.end(), options.arguments.begin(), options.arguments.end());
  // Not a flag, because releases without an HTTP port would refuse it.
  process.environment.emplace("HOLDFAST_LISTEN_HTTP", "none");
  // On two cores, the default is one of each, which would leave their cooperation untested.
  for (const char* const name : {"HOLDFAST_LOOPS", "HOLDFAST_FLUSHERS", "HOLDFAST_COMPACTIONS"}) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment meanwhile.
    if (std::getenv(name) == nullptr) process.environment.emplace(name, "2");
  }
  return Process::Start(process);
}

std::string InitialCluster(const std::vector<std::string>& addresses) {
  std::string members;
  for (size_t i = 0; i < addresses.size(); ++i) {
    absl::StrAppend(&members, i == 0 ? "" : ",", i + 1, "=", addresses[i]);
  }
  return members;
}

absl::StatusOr<std::unique_ptr<ServerProcess>> ServerProcess::Start(const ServerOptions& options,
                                                                    absl::Duration timeout) {
  const std::string ports_path = options.data_directory + "/ports.json";
  std::remove(ports_path.c_str());  // that of an earlier start
  ASSIGN_OR_RETURN(std::unique_ptr<Process> process, LaunchServer(options));
  std::string address;
  const auto has_started_or_ended = [&] {
    address = GrpcAddressIn(ports_path);
    return !address.empty() || !process->Running();
  };
  if (!WaitUntil(has_started_or_ended, timeout)) {
    return absl::DeadlineExceededError(absl::StrCat("the server has not started after ",
                                                    absl::FormatDuration(timeout), ": ",
                                                    EndOfLog(*process)));
  }
  if (const absl::StatusOr<Exit> exit = process->Wait(absl::ZeroDuration()); exit.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the server ended with ", exit->ToString(), ": ", EndOfLog(*process)));
  }
  return std::unique_ptr<ServerProcess>(new ServerProcess(std::move(process), address));
}

}  // namespace holdfast::testing

// Starts `holdfast serve`. A node opens only the ports that its options name. It has two loops,
// two flushers and two compactions, unless a flag or a variable such as HOLDFAST_LOOPS is set.

#ifndef HOLDFAST_TESTS_HARNESS_SERVER_PROCESS_H_
#define HOLDFAST_TESTS_HARNESS_SERVER_PROCESS_H_

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/testing/wait.h"
#include "tests/support/process.h"

namespace holdfast::testing {

struct ServerOptions {
  std::string binary = BuiltFile("server/holdfast");
  std::string data_directory;
  // For gRPC. To keep it across restarts, or to name it to other nodes, use FreeAddress().
  std::string address = "127.0.0.1:0";
  std::string beanstalk_address = "none";
  std::vector<std::string> arguments = {};  // further flags
  std::vector<std::string> prefix = {};     // a command that executes the node, such as `env`
  std::map<std::string, std::string> environment = {};
  std::string log_path;
};

// Starts a node and does not wait for it. Errors: as Process::Start.
absl::StatusOr<std::unique_ptr<Process>> LaunchServer(const ServerOptions& options);

// The value of --initial-cluster. The nodes get the ids 1, 2, and so on.
std::string InitialCluster(const std::vector<std::string>& addresses);

// A node that has opened its ports. Thread-safety: thread-compatible.
class ServerProcess {
 public:
  // Starts it and waits until it has written ports.json. Errors: FAILED_PRECONDITION if it ended
  // first, and DEADLINE_EXCEEDED. Both quote the end of its log.
  static absl::StatusOr<std::unique_ptr<ServerProcess>> Start(
      const ServerOptions& options, absl::Duration timeout = kWaitPatience);
  // HOST:PORT of gRPC.
  const std::string& address() const { return address_; }
  Process& process() { return *process_; }

 private:
  ServerProcess(std::unique_ptr<Process> process, std::string address)
      : process_(std::move(process)), address_(std::move(address)) {}
  const std::unique_ptr<Process> process_;
  const std::string address_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_HARNESS_SERVER_PROCESS_H_

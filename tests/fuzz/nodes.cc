#include "tests/fuzz/nodes.h"

#include <signal.h>

#include <algorithm>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "base/testing/free_address.h"
#include "tests/harness/server_process.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kStartWithin = absl::Seconds(60);
constexpr absl::Duration kStopWithin = absl::Seconds(60);
constexpr size_t kLogBytesMax = 6000;

uint64_t BytesIn(const std::string& directory) {
  uint64_t bytes = 0;
  std::error_code gone;  // files come and go
  for (auto file = std::filesystem::recursive_directory_iterator(directory, gone);
       !gone && file != std::filesystem::end(file); file.increment(gone)) {
    std::error_code ignored;
    if (file->is_regular_file(ignored)) bytes += file->file_size(ignored);
  }
  return bytes;
}

}  // namespace

Nodes::Nodes(std::string binary, std::string directory, int count)
    : binary_(std::move(binary)), directory_(std::move(directory)), processes_(count) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1000);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  for (int i = 0; i < count; ++i) {
    addresses_.push_back(FreeAddress());
    channels_.push_back(
        grpc::CreateCustomChannel(addresses_[i], grpc::InsecureChannelCredentials(), arguments));
  }
}

absl::Status Nodes::Launch(int node) {
  const std::string id = absl::StrCat(node + 1);
  ServerOptions options = {.binary = binary_,
                           .data_directory = absl::StrCat(directory_, "/", id),
                           .address = addresses_[node],
                           .arguments = {"--node-id", id},
                           .log_path = absl::StrCat(directory_, "/", id, ".log")};
  if (addresses_.size() > 1) {
    options.arguments.push_back("--initial-cluster=" + InitialCluster(addresses_));
  }
  ASSIGN_OR_RETURN(processes_[node], LaunchServer(options));
  return absl::OkStatus();
}

absl::Status Nodes::AwaitConnection(int node) {
  if (channels_[node]->WaitForConnected(absl::ToChronoTime(absl::Now() + kStartWithin))) {
    return absl::OkStatus();
  }
  return absl::UnavailableError(
      absl::StrCat("node ", node + 1, " accepts no connection: ", Describe(node)));
}

absl::Status Nodes::Start() {
  for (size_t i = 0; i < processes_.size(); ++i) RETURN_IF_ERROR(Launch(i));
  for (size_t i = 0; i < processes_.size(); ++i) RETURN_IF_ERROR(AwaitConnection(i));
  return absl::OkStatus();
}

absl::Status Nodes::Restart(int node) {
  processes_[node]->Signal(SIGTERM);
  const absl::StatusOr<Exit> exit = processes_[node]->Wait(kStopWithin);
  if (!exit.ok() || exit->signalled || exit->code != 0) {
    return absl::InternalError(
        absl::StrCat("node ", node + 1, " was asked to stop, and ", Describe(node)));
  }
  RETURN_IF_ERROR(Launch(node));
  return AwaitConnection(node);
}

std::string Nodes::AwaitEnd(absl::Duration timeout) {
  const int nodes = static_cast<int>(processes_.size());
  const absl::Duration share = timeout / nodes;
  for (int i = 0; i < nodes; ++i) {
    if (processes_[i]->Wait(share).ok()) return absl::StrCat("node ", i + 1, " ", Describe(i));
  }
  return "";
}

std::string Nodes::Describe(int node) {
  const absl::StatusOr<Exit> exit = processes_[node]->Wait(absl::ZeroDuration());
  const std::string log = processes_[node]->Log();
  return absl::StrCat(exit.ok() ? "ended with " + exit->ToString() : "runs",
                      "; the end of its log:\n",
                      log.substr(log.size() - std::min(log.size(), kLogBytesMax)));
}

std::string Nodes::Usage() const {
  std::vector<uint64_t> memory;
  std::vector<uint64_t> disk;
  for (size_t i = 0; i < processes_.size(); ++i) {
    memory.push_back(processes_[i]->ResidentBytes() >> 20);
    disk.push_back(BytesIn(absl::StrCat(directory_, "/", i + 1)) >> 20);
  }
  return absl::StrCat("memory ", absl::StrJoin(memory, "+"), " MiB, disk ",
                      absl::StrJoin(disk, "+"), " MiB");
}

}  // namespace holdfast::testing

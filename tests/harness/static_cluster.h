// Three real nodes that are one cluster from the start: nodes are 0, 1 and 2, with the ids 1, 2
// and 3.

#ifndef HOLDFAST_TESTS_HARNESS_STATIC_CLUSTER_H_
#define HOLDFAST_TESTS_HARNESS_STATIC_CLUSTER_H_

#include <signal.h>
#include <sys/wait.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/testing/free_address.h"
#include "client/client.h"
#include "tests/harness/server_process.h"
#include "tests/support/process.h"

namespace holdfast::testing {

// Thread-safety: thread-compatible.
class StaticCluster {
 public:
  static constexpr int kNodes = 3;

  StaticCluster() {
    for (int i = 0; i < kNodes; ++i) addresses_.push_back(FreeAddress());
    nodes_.resize(kNodes);
    for (int i = 0; i < kNodes; ++i) Launch(i);
    for (int i = 0; i < kNodes; ++i) AwaitServing(i);
  }

  // Does not wait. `folder` names another data directory than the node's own.
  void Launch(int node, const std::string& folder = "data") {
    auto process =
        LaunchServer({.data_directory = absl::StrCat(directory_.path(), "/", folder, "-", node),
                      .address = address(node),
                      .arguments = {"--node-id", absl::StrCat(node + 1), "--initial-cluster",
                                    InitialCluster(addresses_), "--shards", "4"},
                      .log_path = absl::StrCat(directory_.path(), "/log-", node)});
    CHECK(process.ok());
    nodes_[static_cast<size_t>(node)] = *std::move(process);
  }
  // Until it answers, and so has the others.
  void AwaitServing(int node) const {
    Client client({.endpoint = address(node), .timeout = kWaitPatience});
    const auto queues = client.Call(&v1::Holdfast::Stub::ListQueues, v1::ListQueuesRequest());
    CHECK(queues.ok());
  }

  // The node falls silent: its machine still takes what is sent to it, and nobody answers. Until
  // Signal(SIGCONT).
  void Pause(int node) {
    Process& process = this->node(node);
    process.Signal(SIGSTOP);
    siginfo_t stopped = {};
    // Its threads run on until one of them has taken note.
    CHECK_EQ(waitid(P_PID, static_cast<id_t>(process.pid()), &stopped, WSTOPPED), 0);
  }
  Process& node(int node) { return *nodes_[static_cast<size_t>(node)]; }
  const std::string& address(int node) const { return addresses_[static_cast<size_t>(node)]; }
  // All nodes, from `first` on.
  std::string endpoints(int first = 0) const {
    std::vector<std::string> all;
    all.reserve(kNodes);
    for (int i = 0; i < kNodes; ++i) all.push_back(address((first + i) % kNodes));
    return absl::StrJoin(all, ",");
  }

 private:
  const TemporaryDirectory directory_;
  std::vector<std::string> addresses_;
  std::vector<std::unique_ptr<Process>> nodes_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_HARNESS_STATIC_CLUSTER_H_

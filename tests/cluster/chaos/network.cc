#include "tests/cluster/chaos/network.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <future>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/testing/free_address.h"
#include "tests/support/process.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kScriptTimeout = absl::Seconds(30);
constexpr int kPort = 7400;
constexpr int kBeanstalkPort = 11300;
constexpr int kSqsPort = 9324;
constexpr int kLoopbackPortInNamespace = 8080;

std::string NameOf(int node) { return absl::StrCat("node", node); }
std::string HostOf(int node) { return absl::StrCat("10.77.0.", node + 1); }

// Adds a listener to `port`. If that has no number yet, it gets a free one.
absl::Status AddLoopbackListener(LoopbackPort* port) {
  const int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (listener < 0) return absl::ErrnoToStatus(errno, "could not open a socket");
  port->listeners.push_back(listener);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<uint16_t>(port->number));
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof(address);
  if (bind(listener, generic, size) != 0 || listen(listener, SOMAXCONN) != 0 ||
      getsockname(listener, generic, &size) != 0) {
    return absl::ErrnoToStatus(errno, "could not listen on 127.0.0.1");
  }
  port->number = ntohs(address.sin_port);
  return absl::OkStatus();
}

// Moves the calling thread into the node's namespace for good.
absl::Status EnterNamespaceOf(int node) {
  const std::string path = "/run/netns/" + NameOf(node);
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return absl::ErrnoToStatus(errno, path);
  const int error = setns(file, CLONE_NEWNET) == 0 ? 0 : errno;
  close(file);
  return error == 0 ? absl::OkStatus() : absl::ErrnoToStatus(error, path);
}

}  // namespace

absl::Status RunScript(const std::string& script) {
  const TemporaryDirectory directory;
  ASSIGN_OR_RETURN(const std::unique_ptr<Process> shell,
                   Process::Start({.command = {"/bin/sh", "-e", "-c", script},
                                   .environment = {{"PATH", "/usr/sbin:/usr/bin:/sbin:/bin"}},
                                   .log_path = directory.path() + "/log"}));
  ASSIGN_OR_RETURN(const Exit exit, shell->Wait(kScriptTimeout));
  if (!exit.signalled && exit.code == 0) return absl::OkStatus();
  return absl::InternalError(
      absl::StrCat("'", script, "' ended with ", exit.ToString(), ": ", shell->Log()));
}

Network::Network(NetworkKind kind, int nodes) : kind_(kind), nodes_(nodes) {
  const bool loopback = kind == NetworkKind::kLoopback;
  for (int node = 0; node < nodes; ++node) {
    const auto address = [&](int port) {
      return loopback ? FreeAddress() : absl::StrCat(HostOf(node), ":", port);
    };
    addresses_.push_back(address(kPort));
    beanstalk_addresses_.push_back(address(kBeanstalkPort));
    sqs_addresses_.push_back(address(kSqsPort));
  }
}

absl::StatusOr<std::unique_ptr<Network>> Network::Make(NetworkKind kind, int nodes) {
  CHECK(nodes >= 1 && nodes <= 9);
  std::unique_ptr<Network> network(new Network(kind, nodes));
  if (kind == NetworkKind::kLoopback) return network;
  CHECK_EQ(getpid(), 1);  // outside of the sandbox these would be somebody else's
  std::string script =
      "for veth in $(ip -o link show type veth | sed 's/^[0-9]*: //; s/@.*//'); do\n"
      "  ip link delete $veth\n"
      "done\n"
      "ip -all netns delete\n"
      "ip link delete hub 2> /dev/null || true\n"
      "ip link set lo up\n"
      "ip link add hub type bridge\n"
      "ip address add 10.77.0.254/24 dev hub\n"
      "ip link set hub up\n";
  for (int node = 0; node < nodes; ++node) {
    const std::string name = NameOf(node);
    absl::StrAppend(&script, "ip netns add ", name, "\n");
    absl::StrAppend(&script, "ip link add to-", name, " type veth peer name eth0 netns ", name,
                    "\n");
    absl::StrAppend(&script, "ip link set to-", name, " master hub up\n");
    absl::StrAppend(&script, "ip -n ", name, " address add ", HostOf(node), "/24 dev eth0\n");
    absl::StrAppend(&script, "ip -n ", name, " link set lo up\n");
    absl::StrAppend(&script, "ip -n ", name, " link set eth0 up\n");
  }
  RETURN_IF_ERROR(RunScript(script));
  // That cuts can be made is known from the start.
  RETURN_IF_ERROR(network->Heal());
  return network;
}

std::vector<std::string> Network::Prefix(int node) const {
  if (kind_ == NetworkKind::kLoopback) return {};
  return {"/sbin/ip", "netns", "exec", NameOf(node)};
}

absl::StatusOr<LoopbackPort> Network::ListenOnLoopback() const {
  LoopbackPort port;
  const auto listen_at_nodes = [&]() -> absl::Status {
    if (kind_ == NetworkKind::kLoopback) return AddLoopbackListener(&port);
    port.number = kLoopbackPortInNamespace;
    for (int node = 0; node < nodes_; ++node) {
      RETURN_IF_ERROR(EnterNamespaceOf(node));
      RETURN_IF_ERROR(AddLoopbackListener(&port));
    }
    return absl::OkStatus();
  };
  // A socket stays in its namespace after the thread that opened it has ended.
  const absl::Status status = std::async(std::launch::async, listen_at_nodes).get();
  if (status.ok()) return port;
  for (const int listener : port.listeners) close(listener);
  return status;
}

absl::Status Network::Add(const std::vector<Cut>& cuts) {
  CHECK(kind_ == NetworkKind::kNamespaces);
  std::string script;
  for (const Cut& cut : cuts) {
    absl::StrAppend(&script, "ip netns exec ", NameOf(cut.to), " iptables -A INPUT -s ",
                    HostOf(cut.from), " -j DROP\n");
  }
  return RunScript(script);
}

absl::Status Network::Silence(int node) {
  CHECK(kind_ == NetworkKind::kNamespaces);
  const std::string run = absl::StrCat("ip netns exec ", NameOf(node), " iptables -A ");
  return RunScript(absl::StrCat(run, "INPUT -j DROP\n", run, "OUTPUT -j DROP\n"));
}

absl::Status Network::Heal() {
  CHECK(kind_ == NetworkKind::kNamespaces);
  std::string script;
  for (int node = 0; node < nodes_; ++node) {
    absl::StrAppend(&script, "ip netns exec ", NameOf(node), " iptables -F\n");
  }
  return RunScript(script);
}

}  // namespace holdfast::testing

#include "server/daemon/port_addresses.h"

#include <arpa/inet.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/cluster/members/known_members.h"
#include "server/cluster/peers/wait_notice.h"
#include "server/config/address.h"
#include "server/daemon/cluster_entry.h"
#include "server/daemon/serve_notify.h"
#include "server/net/listener.h"

namespace holdfast {
namespace {

constexpr absl::Duration kResolveOwnNameEvery = absl::Seconds(1);

// The name in HOST:PORT, in lower case. Empty for a number, a unix socket, and the names that are
// meant for loopback, such as ip6-localhost.
std::string MachineNameIn(const std::string& address) {
  std::string host = absl::AsciiStrToLower(address.substr(0, address.rfind(':')));
  in_addr number = {};
  const bool is_name =
      !address.starts_with("unix:") && !host.starts_with('[') && !absl::StrContains(host, ':') &&
      inet_aton(host.c_str(), &number) == 0 && std::ranges::any_of(host, absl::ascii_isalpha) &&
      !absl::StrContains(host, "localhost") && !absl::StrContains(host, "loopback");
  return is_name ? host : "";
}

absl::Status AwaitPortNames(const PortAddresses& addresses, StopReasons* reasons) {
  WaitNotice notice([](const std::string& what) {
    spdlog::warn("{}", what);
    NotifyServiceManager("STATUS=" + Printable(what));
  });
  for (const std::string& address :
       {addresses.grpc, addresses.http, addresses.beanstalk, addresses.sqs}) {
    while (!MachineNameIn(address).empty()) {
      const absl::Status status = ResolveListenAddress(address).status();
      if (status.ok()) break;
      notice.WaitFor(absl::StrCat(
          status.message(),
          ". Waiting until the name can be resolved. Check its spelling, and the name server"));
      if (reasons->WaitFor(kResolveOwnNameEvery)) {
        return absl::CancelledError("asked to stop while it waited for its name");
      }
    }
  }
  return absl::OkStatus();
}

bool LeadsOnlyToLoopback(const std::string& address) {
  const absl::StatusOr<std::vector<std::string>> found = ResolveListenAddress(address);
  return found.ok() && std::ranges::all_of(*found, IsForLoopback);
}

// How the node that listens on an address relates to the other members.
struct PlaceAmongMembers {
  bool is_member_address = false;  // the others dial this very address
  std::vector<std::string> others;
};

PlaceAmongMembers PlaceOfListener(const std::string& listen, const ServeConfig& config,
                                  const MembersView& members) {
  PlaceAmongMembers place = {.is_member_address = config.advertise.empty()
                                                      ? !config.join.empty()
                                                      : config.advertise == listen,
                             .others = config.join};
  const auto add = [&](uint64_t node, const std::string& address) {
    if (node == config.node_id) {
      place.is_member_address |= address == listen;
    } else {
      place.others.push_back(address);
    }
  };
  for (const InitialNode& founder : config.initial_cluster) add(founder.node, founder.address);
  for (const auto& [node, member] : members.members) add(node.value(), member.address);
  std::erase(place.others, listen);
  return place;
}

// Returns what to log if the node's name leads to loopback, and adapts `addresses` to that.
std::string HandleLoopbackName(const ServeConfig& config, const MembersView& members,
                               const NodeTls& tls, PortAddresses* addresses) {
  const std::string name = MachineNameIn(addresses->grpc);
  if (name.empty()) return "";
  const std::vector<std::string> found =
      ResolveListenAddress(addresses->grpc).value_or(std::vector<std::string>());
  // The gRPC port listens on each address of its name.
  if (found.empty() || !std::ranges::all_of(found, IsForLoopback)) return "";
  const PlaceAmongMembers place = PlaceOfListener(addresses->grpc, config, members);
  // A proxy forwards to this node, or the whole cluster is on this machine.
  if (!place.others.empty() &&
      (!place.is_member_address || std::ranges::all_of(place.others, LeadsOnlyToLoopback))) {
    return "";
  }
  const std::string cause = absl::StrCat("the name ", name, " leads to the loopback address ",
                                         found[0].substr(0, found[0].rfind(':')));
  const bool is_secured = config.auth == "required" && tls.mode(kGrpcTls) == TlsMode::kRequire;
  if (place.is_member_address && is_secured) {
    for (const auto& [listener, address] :
         {std::pair(kGrpcTls, &addresses->grpc), std::pair(kHttpTls, &addresses->http),
          std::pair(kBeanstalkTls, &addresses->beanstalk), std::pair(kSqsTls, &addresses->sqs)}) {
      if (MachineNameIn(*address) != name || tls.mode(listener) != TlsMode::kRequire) continue;
      address->replace(0, address->rfind(':'), "[::]");
    }
    return cause + ", so the ports with this name that require TLS listen on all interfaces";
  }
  std::string warning = absl::StrCat(
      cause, ", so other machines cannot reach this node. If they should, ",
      is_secured ? "" : "first require TLS and tokens (docs/security.md). Then ",
      "map the name to this machine's network address in /etc/hosts, and restart the node");
  if (!place.others.empty()) addresses->warning = warning;
  return warning;
}

}  // namespace

PortAddresses ConfiguredAddresses(const ServeConfig& config, const Identity& identity) {
  return {.grpc = ListenAddress(config, identity),
          .http = config.listen_http,
          .beanstalk = config.listen_beanstalk,
          .sqs = config.serves_sqs() ? config.listen_sqs : "",
          .warning = ""};
}

absl::StatusOr<std::map<TlsListener, std::string>> PublicPorts(const PortAddresses& addresses) {
  std::map<TlsListener, std::string> ports;
  for (const auto& [listener, address] :
       {std::pair(kGrpcTls, addresses.grpc), std::pair(kHttpTls, addresses.http),
        std::pair(kBeanstalkTls, addresses.beanstalk), std::pair(kSqsTls, addresses.sqs)}) {
    if (address.empty() || address.starts_with("unix:")) continue;
    ASSIGN_OR_RETURN(const std::vector<std::string> found, ResolveListenAddress(address));
    if (!std::ranges::all_of(found, IsForLoopback)) ports[listener] = address;
  }
  return ports;
}

absl::Status ChoosePortAddresses(const ServeConfig& config, StopReasons* reasons,
                                 ServedData* data) {
  ASSIGN_OR_RETURN(const MembersView members, KnownMembers(*data->dir));
  PortAddresses addresses = ConfiguredAddresses(config, data->dir->identity());
  if (!data->is_new_alone) RETURN_IF_ERROR(AwaitPortNames(addresses, reasons));
  const std::string notice = HandleLoopbackName(config, members, *data->process.tls, &addresses);
  if (!notice.empty() && addresses != data->addresses) {
    spdlog::log(IsForAnyInterface(addresses.grpc) ? spdlog::level::info : spdlog::level::warn, "{}",
                notice);
  }
  data->addresses = std::move(addresses);
  return absl::OkStatus();
}

}  // namespace holdfast

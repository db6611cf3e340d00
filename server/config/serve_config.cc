#include "server/config/serve_config.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "server/config/address.h"
#include "server/config/member_address.h"
#include "server/config/push_proxy.h"
#include "server/config/serve_sources.h"
#include "server/config/unexpected_flag.h"

namespace holdfast {
namespace {

constexpr size_t kInitialNodesMax = 64;

// OK, or what no single flag can be blamed for.
absl::Status CheckTogether(const ServeConfig& config) {
  const auto wrong = [](const auto&... why) {
    return absl::InvalidArgumentError(absl::StrCat(why...));
  };
  const bool has_interval = config.sync_interval != absl::ZeroDuration();
  const bool has_others = config.names_others();
  RETURN_IF_ERROR(PlanTls(config).status());
  RETURN_IF_ERROR(CheckProxyFlags(config));
  if (!config.beanstalk_identity.empty() && !IsForThisMachine(config.listen_beanstalk)) {
    return wrong("--beanstalk-identity needs --listen-beanstalk on a unix socket or on loopback");
  }
  if (config.jwt_issuer.empty() && !config.jwt_keys.empty()) {
    return wrong("--jwt-keys needs --jwt-issuer");
  }
  if (config.jwt_issuer.empty() && !config.jwt_audience_claim.empty()) {
    return wrong("--jwt-audience-claim needs --jwt-issuer");
  }
  if (config.rejoin && config.initial_cluster.empty() && config.join.empty()) {
    return wrong("--rejoin needs the addresses of members: set --initial-cluster or --join");
  }
  if (config.test_clock && !(config.initial_cluster.empty() && config.join.empty())) {
    return wrong("--test-clock is for a single node: leave out --initial-cluster and --join");
  }
  if (!config.join.empty() && has_interval) {
    return wrong("--sync interval is for a single node, and cannot be combined with --join");
  }
  if (has_others && !config.advertise.empty()) {
    const absl::Status status = CheckMemberAddress(config.advertise);
    if (!status.ok()) return wrong("--advertise: ", status.message());
  }
  if (config.initial_cluster.empty()) return absl::OkStatus();
  const InitialNode* const self = config.founder();
  if (self == nullptr && config.advertise.empty() && config.join.empty()) {
    return wrong("--initial-cluster does not name this node: --node-id is ", config.node_id,
                 ". If the node is added later, set --advertise");
  }
  if (self != nullptr && !config.advertise.empty() && config.advertise != self->address) {
    return wrong("--advertise is ", config.advertise, ", but --initial-cluster has ", self->address,
                 " for this node: make them equal");
  }
  if (has_others && has_interval) {
    return wrong("--sync interval is for a single node: clusters require --sync always");
  }
  return absl::OkStatus();
}

void ClearUnusedListeners(ServeConfig* config) {
  if (config->listen_beanstalk == "none") config->listen_beanstalk.clear();
  if (config->listen_http == "none") config->listen_http.clear();
}

void HintAtClusterSet(const CLI::ParseError& error) {
  for (const char* flag : {"--repair-after", "--balance"}) {
    if (!IsUnexpectedFlag(error, flag)) continue;
    std::cerr << flag << " is a setting of the whole cluster: use holdfast cluster set " << flag
              << "\n";
  }
}

}  // namespace

absl::StatusOr<absl::Duration> ParseSync(const std::string& text) {
  if (text == "always") return absl::ZeroDuration();
  const std::string prefix = "interval:";
  if (text.starts_with(prefix)) {
    const std::string interval = text.substr(prefix.size());
    int milliseconds = 0;
    const absl::StatusOr<absl::Duration> parsed = absl::SimpleAtoi(interval, &milliseconds)
                                                      ? absl::Milliseconds(milliseconds)
                                                      : ParseDuration(interval);
    if (parsed.ok() && *parsed >= absl::Milliseconds(1) && *parsed <= absl::Minutes(1) &&
        *parsed % absl::Milliseconds(1) == absl::ZeroDuration()) {
      return parsed;
    }
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "'", Printable(text), "' is neither 'always' nor 'interval:MS' with MS in [1, 60000]"));
}

absl::StatusOr<std::vector<InitialNode>> ParseInitialCluster(const std::string& text) {
  const auto wrong = [&](const std::string& part, const char* why) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", Printable(part), "' ", why, "; the form is 1=HOST:PORT,2=HOST:PORT,3=HOST:PORT"));
  };
  std::vector<InitialNode> nodes;
  for (const absl::string_view piece : absl::StrSplit(text, ',')) {
    const std::string part(absl::StripAsciiWhitespace(piece));
    const size_t equals = part.find('=');
    InitialNode node;
    if (equals == std::string::npos || !absl::SimpleAtoi(part.substr(0, equals), &node.node) ||
        node.node < 1 || node.node > uint64_t{INT64_MAX}) {
      return wrong(part, "does not begin with a node id and '='");
    }
    node.address = part.substr(equals + 1);
    if (!IsHostAndPort(node.address, 1)) return wrong(part, "does not end with HOST:PORT");
    for (const InitialNode& other : nodes) {
      if (other.node == node.node) return wrong(part, "repeats a node id");
      if (other.address == node.address) return wrong(part, "repeats an address");
    }
    nodes.push_back(std::move(node));
  }
  for (const InitialNode& node : nodes) {
    // A single node may listen on all interfaces; others could not reach it there.
    if (nodes.size() > 1) RETURN_IF_ERROR(CheckMemberAddress(node.address));
  }
  if (nodes.size() > kInitialNodesMax) return wrong(text, "has more than 64 nodes");
  std::sort(nodes.begin(), nodes.end(),
            [](const InitialNode& a, const InitialNode& b) { return a.node < b.node; });
  return nodes;
}

std::string InitialClusterText(const std::vector<InitialNode>& nodes) {
  return absl::StrJoin(nodes, ",", [](std::string* out, const InitialNode& node) {
    absl::StrAppend(out, node.node, "=", node.address);
  });
}

ParsedServe ParseServe(int argc, const char* const* argv,
                       absl::Status (*check_files)(const ServeConfig&)) {
  ServeSources sources;
  try {
    sources.ParseFlags(argc, argv);
  } catch (const CLI::ParseError& error) {
    const int exit_code = sources.Exit(error);
    HintAtClusterSet(error);
    return {.config = std::nullopt, .exit_code = exit_code};
  }
  absl::StatusOr<ServeConfig> config = sources.Read();
  absl::Status status = config.ok() ? CheckTogether(*config) : config.status();
  if (status.ok() && sources.is_check() && check_files != nullptr) status = check_files(*config);
  if (!status.ok()) {
    std::cerr << "holdfast serve: " << status.message() << "\n";
    return {.config = std::nullopt, .exit_code = 2};
  }
  if (sources.is_check()) {
    std::cout << "the configuration is valid. It is equivalent to: " << sources.Command() << "\n";
    return {.config = std::nullopt, .exit_code = 0};
  }
  ClearUnusedListeners(&*config);
  config->arguments.assign(argv, argv + argc);
  config->config_file = sources.file();
  return {.config = *std::move(config), .exit_code = 0};
}

bool CanReadServeAgain(const ServeConfig& config) {
  std::error_code ignored;
  return !config.config_file.empty() && config.config_file != "-" &&
         !std::filesystem::is_other(config.config_file, ignored);
}

absl::StatusOr<ServeConfig> ReadServeAgain(const ServeConfig& config) {
  std::vector<const char*> argv(config.arguments.size());
  std::ranges::transform(config.arguments, argv.begin(),
                         [](const std::string& argument) { return argument.c_str(); });
  ServeSources sources;
  try {
    sources.ParseFlags(static_cast<int>(argv.size()), argv.data());
  } catch (const CLI::ParseError& error) {
    return absl::InvalidArgumentError(error.what());
  }
  ASSIGN_OR_RETURN(ServeConfig again, sources.Read());
  RETURN_IF_ERROR(CheckTogether(again));
  ClearUnusedListeners(&again);
  return again;
}

}  // namespace holdfast

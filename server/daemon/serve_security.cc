#include "server/daemon/serve_security.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "server/config/address.h"

namespace holdfast {

absl::Status OpenTls(const ServeConfig& config, ServedNode* node) {
  ASSIGN_OR_RETURN(const TlsPlan plan, PlanTls(config));
  ASSIGN_OR_RETURN(node->tls, NodeTls::Open(plan));
  return config.names_others() ? CheckClusterSecurity(config, *node->tls) : absl::OkStatus();
}

absl::Status CheckClusterSecurity(const ServeConfig& config, const NodeTls& tls) {
  if (config.auth == "required" && tls.dialer() == nullptr) {
    return absl::FailedPreconditionError(
        "a cluster with --auth required needs TLS, because nodes authenticate with certificates: "
        "set --tls-dir, with --tls-mode require or prefer");
  }
  return tls.CheckFitForCluster();
}

absl::Status StartAuth(const ServeConfig& config, ServedNode* node) {
  const auth::Auth::Options options = {
      .settings = {.mode =
                       config.auth == "required" ? auth::Mode::kRequired : auth::Mode::kOptional,
                   .jwt_keys = config.jwt_keys,
                   .jwt_issuer = config.jwt_issuer,
                   .jwt_audience = config.jwt_audience,
                   .jwt_claim = config.jwt_claim,
                   .audit_log = config.audit_log,
                   .beanstalk_identity = config.beanstalk_identity},
      .data_dir = node->data->path(),
      .engine = node->engine->router(),
      .client_engine = node->metered.get(),
      .has_other_nodes = [node] { return node->has_others(); }};
  ASSIGN_OR_RETURN(node->auth, auth::Auth::Create(options));
  node->auth->Start();
  return absl::OkStatus();
}

std::vector<std::string> PlaintextWarnings(const ServedNode& node) {
  std::vector<std::string> warnings;
  if (!node.has_open_ports) return warnings;
  const auto judge = [&](TlsListener listener, const char* protocol, const std::string& address) {
    if (node.tls->mode(listener) == TlsMode::kRequire || IsForThisMachine(address)) return;
    warnings.push_back(absl::StrCat(address, " (", protocol,
                                    ") accepts plaintext from other machines: see docs/tls.md"));
  };
  judge(kGrpcTls, "gRPC", node.grpc->address());
  if (node.beanstalk != nullptr) judge(kBeanstalkTls, "beanstalkd", node.beanstalk->address());
  if (node.http != nullptr) judge(kHttpTls, "HTTP", node.http->address());
  return warnings;
}

std::vector<std::string> SecurityWarnings(const ServedNode& node) {
  std::vector<std::string> warnings = PlaintextWarnings(node);
  for (std::string& warning : node.tls->Warnings()) warnings.push_back(std::move(warning));
  if (!node.has_open_ports) return warnings;
  for (std::string& warning : node.auth->Warnings()) warnings.push_back(std::move(warning));
  return warnings;
}

}  // namespace holdfast

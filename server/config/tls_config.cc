#include "server/config/tls_config.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "server/config/serve_config.h"

namespace holdfast {
namespace {

template <class... Parts>
absl::Status WrongTls(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}

TlsMode TlsModeOf(const std::string& text) {
  if (text == "off") return TlsMode::kOff;
  if (text == "allow") return TlsMode::kAllow;
  return text == "prefer" ? TlsMode::kPrefer : TlsMode::kRequire;
}

// `flag`: the beginning of the flags that set `files`.
absl::StatusOr<TlsFiles> InheritTlsFiles(TlsFiles files, const TlsFiles& from,
                                         const std::string& flag) {
  if (files.cert.empty() != files.key.empty()) {
    return WrongTls(flag, "cert and ", flag, "key belong together: set both");
  }
  if (files.cert.empty()) {
    files.cert = from.cert;
    files.key = from.key;
  }
  if (files.client_ca.empty()) files.client_ca = from.client_ca;
  return files;
}

TlsFiles FilesOfTlsDirectory(const ServeConfig& config) {
  const std::string& directory = config.tls.directory;
  if (directory.empty()) return {};
  const std::string node = absl::StrCat(directory, "/node-", config.node_id);
  return {.cert = node + ".pem", .key = node + ".key", .client_ca = directory + "/ca.pem"};
}

absl::StatusOr<TlsPlan::Listener> PlanTlsListener(const ServeConfig& config, TlsListener listener,
                                                  const TlsFiles& shared) {
  if (listener == kSqsTls && !config.serves_sqs()) return TlsPlan::Listener();
  const TlsConfig::Settings& own = config.tls.listeners[listener];
  const std::string flag = absl::StrCat("--", kTlsListenerNames[listener], "-tls-");
  ASSIGN_OR_RETURN(const TlsFiles files, InheritTlsFiles(own, shared, flag));
  TlsMode mode = TlsModeOf(own.mode.empty() ? config.tls.shared.mode : own.mode);
  if (mode == TlsMode::kOff) return TlsPlan::Listener();
  if (files.cert.empty()) {
    if (own.mode.empty() && own.client_ca.empty()) return TlsPlan::Listener();
    return WrongTls(flag, own.mode.empty() ? "client-ca" : "mode", " needs a certificate: set ",
                    flag, "cert and ", flag, "key");
  }
  if (config.tls.client_auth == "required" && files.client_ca.empty()) {
    return WrongTls("--tls-client-auth required needs --tls-client-ca or ", flag, "client-ca");
  }
  // File permissions protect a unix socket.
  const bool is_socket =
      (listener == kHttpTls && config.listen_http.starts_with("unix:")) ||
      (listener == kSqsTls && config.listen_sqs.starts_with("unix:")) ||
      (listener == kBeanstalkTls && config.listen_beanstalk.starts_with("unix:"));
  if (is_socket && own.mode.empty()) mode = TlsMode::kAllow;
  return TlsPlan::Listener{.mode = mode, .files = files};
}

}  // namespace

absl::StatusOr<TlsPlan> PlanTls(const ServeConfig& config) {
  const TlsConfig& tls = config.tls;
  ASSIGN_OR_RETURN(const TlsFiles shared,
                   InheritTlsFiles(tls.shared, FilesOfTlsDirectory(config), "--tls-"));
  TlsPlan plan;
  plan.node_id = config.node_id;
  ASSIGN_OR_RETURN(
      plan.push_client,
      InheritTlsFiles({.cert = config.push_cert, .key = config.push_key, .client_ca = ""}, {},
                      "--push-"));
  plan.requires_client_certificates = tls.client_auth == "required";
  TlsMode strictest = TlsMode::kOff;
  for (const TlsListener listener : kTlsListeners) {
    ASSIGN_OR_RETURN(plan.listeners[listener], PlanTlsListener(config, listener, shared));
    strictest = std::max(strictest, plan.listeners[listener].mode);
  }
  if (strictest == TlsMode::kOff) {
    const bool expects_tls = !tls.shared.mode.empty() || !tls.shared.client_ca.empty() ||
                             plan.requires_client_certificates;
    if (!expects_tls || tls.shared.mode == "off") return plan;
    return WrongTls(
        "--tls-mode, --tls-client-ca and --tls-client-auth need a certificate: set --tls-dir, or "
        "--tls-cert and --tls-key");
  }
  const std::string& peer_mode = tls.listeners[kPeerTls].mode;
  TlsMode& peers = plan.listeners[kPeerTls].mode;
  peers = TlsModeOf(peer_mode.empty() ? tls.shared.mode : peer_mode);
  if (peers == TlsMode::kOff) {
    return WrongTls("nodes use TLS as soon as any listener does: --peer-tls-mode cannot be off");
  }
  if (plan.listeners[kGrpcTls].mode == TlsMode::kRequire && peers != TlsMode::kRequire) {
    return WrongTls(
        "nodes share the port of gRPC, which requires TLS: set --peer-tls-mode require, or "
        "--grpc-tls-mode allow");
  }
  return plan;
}

}  // namespace holdfast

#include "server/config/safeguards.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "server/config/address.h"
#include "server/config/serve_config.h"

namespace holdfast {
namespace {

// Empty: the port is closed.
std::string AddressOfListener(const ServeConfig& config, TlsListener listener) {
  if (listener == kBeanstalkTls) return config.listen_beanstalk;
  if (listener == kHttpTls) return config.listen_http;
  if (listener == kSqsTls) return config.serves_sqs() ? config.listen_sqs : "";
  return config.listen;
}

bool ServesOnlyThisMachine(const ServeConfig& config) {
  return config.listen_is_explicit && std::ranges::all_of(kTlsListeners, [&](TlsListener listener) {
           const std::string address = AddressOfListener(config, listener);
           return address.empty() || IsForThisMachine(address);
         });
}

bool PlanUsesTls(const TlsPlan& plan) { return plan.listeners[kPeerTls].mode != TlsMode::kOff; }

void AddTlsStance(const ServeConfig& config, const TlsPlan& plan, SecurityStance* stance) {
  const auto is_strict = [&plan](TlsListener listener) {
    return plan.listeners[listener].mode == TlsMode::kRequire &&
           !plan.listeners[listener].files.cert.empty();
  };
  for (const TlsListener listener : kTlsListeners) {
    const std::string address = AddressOfListener(config, listener);
    const std::string& own = config.tls.listeners[listener].mode;
    const std::string& mode = own.empty() ? config.tls.shared.mode : own;
    if (address.empty() || address.starts_with("unix:")) {
      // One member's closed port must not keep the others from remembering theirs.
      (is_strict(kGrpcTls) ? stance->enforced : stance->moot) |= TlsGuard(listener);
    } else if (is_strict(listener)) {
      stance->enforced |= TlsGuard(listener);
    } else if (!mode.empty() && mode != "require") {
      stance->waived |= TlsGuard(listener);
    }
  }
  if (plan.requires_client_certificates && PlanUsesTls(plan)) {
    stance->enforced |= kClientCertificatesGuard;
  } else if (config.tls_client_auth_is_explicit || config.tls.shared.mode == "off") {
    stance->waived |= kClientCertificatesGuard;
  }
}

std::string FlagsToWaive(Safeguards guards, const TlsPlan& plan) {
  if (!PlanUsesTls(plan)) return " --tls-mode off";
  std::string flags = (guards & kClientCertificatesGuard) != 0 ? " --tls-client-auth optional" : "";
  // Only the shared mode may be set for peers without a certificate.
  if ((guards & TlsGuard(kPeerTls)) != 0) return flags + " --tls-mode allow";
  for (const TlsListener listener : kTlsListeners) {
    if ((guards & TlsGuard(listener)) == 0) continue;
    absl::StrAppend(&flags, " --", kTlsListenerNames[listener], "-tls-mode off");
  }
  return flags;
}

// A public address that admits clients without a certificate. Empty: there is none.
std::string UnguardedAddress(const TlsPlan& plan, const Exposure& exposure) {
  for (const auto& [listener, address] : exposure.public_ports) {
    if (!plan.requires_client_certificates || plan.listeners[listener].mode != TlsMode::kRequire) {
      return address;
    }
  }
  return "";
}

// For a node without an `auth` setting. Errors: FAILED_PRECONDITION if it must not start.
absl::Status AddAuthDefault(const ServeConfig& config, const TlsPlan& plan,
                            const Exposure& exposure, Safeguards needed, SecurityStance* stance) {
  if (!config.tokens_dir.empty() || !config.jwt_issuer.empty()) {
    if (exposure.is_open_only_on_request) {
      stance->enforced |= kTokensGuard;
      stance->by_default = kTokensGuard & ~needed;
    } else {
      stance->coming_change =
          absl::StrCat("requires tokens, because it has ",
                       config.tokens_dir.empty() ? "--jwt-issuer" : "--tokens-dir");
    }
    return absl::OkStatus();
  }
  const std::string address = UnguardedAddress(plan, exposure);
  if (address.empty()) return absl::OkStatus();
  if (!exposure.is_open_only_on_request) {
    stance->coming_change = absl::StrCat("does not start, because it listens on ", address);
    return absl::OkStatus();
  }
  if ((needed & kTokensGuard) != 0) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "anyone who can reach ", address,
      " could read and delete all jobs. To require tokens, set --auth required or "
      "HOLDFAST_AUTH=required (docs/security.md). To open this node on purpose, set --auth "
      "optional or HOLDFAST_AUTH=optional"));
}

}  // namespace

absl::StatusOr<SecurityStance> StanceOf(const ServeConfig& config, Safeguards needed,
                                        DataOrigin origin, const Exposure& exposure) {
  ASSIGN_OR_RETURN(const TlsPlan plan, PlanTls(config));
  SecurityStance stance;
  AddTlsStance(config, plan, &stance);
  if (config.auth == "required") {
    stance.enforced |= kTokensGuard;
  } else if (config.auth_is_explicit) {
    stance.waived |= kTokensGuard;
  } else {
    RETURN_IF_ERROR(AddAuthDefault(config, plan, exposure, needed, &stance));
  }
  // A start with certificates is meant for real clients.
  stance.is_drill = origin == DataOrigin::kCopy && stance.Forgotten(needed) != 0 &&
                    !PlanUsesTls(plan) && ServesOnlyThisMachine(config);
  stance.enforced |= stance.Forgotten(needed) & kTokensGuard;
  const Safeguards forgotten = stance.Forgotten(needed);
  if (forgotten == 0) return stance;
  return absl::FailedPreconditionError(absl::StrCat(
      "the cluster of ", config.data_dir, " requires ", SafeguardsText(forgotten),
      ", but this node's settings do not. Start it with its --config, or add",
      SafeguardFlags(forgotten, ""), ". To open this node on purpose, add",
      FlagsToWaive(forgotten, plan),
      origin == DataOrigin::kCopy ? ". For a drill, set --listen and all other ports to loopback"
                                  : ""));
}

std::string SafeguardsText(Safeguards guards) {
  std::vector<std::string> parts;
  if ((guards & kTokensGuard) != 0) parts.emplace_back("tokens");
  std::vector<std::string> listeners;
  for (const TlsListener listener : kTlsListeners) {
    if ((guards & TlsGuard(listener)) != 0) listeners.emplace_back(kTlsListenerNames[listener]);
  }
  if ((guards & TlsGuard(kGrpcTls)) != 0) {
    parts.emplace_back("TLS");
  } else if (!listeners.empty()) {
    parts.push_back(absl::StrCat("TLS for ", absl::StrJoin(listeners, ", "), " connections"));
  }
  if ((guards & kClientCertificatesGuard) != 0) parts.emplace_back("client certificates");
  return absl::StrJoin(parts, " and ");
}

std::string SafeguardFlags(Safeguards guards, const std::string& quoted_tls_dir) {
  std::string flags = (guards & kTokensGuard) != 0 ? " --auth required" : "";
  if ((guards & kTlsGuards) != 0) {
    absl::StrAppend(&flags, " --tls-dir ", quoted_tls_dir.empty() ? "CERTS_DIR" : quoted_tls_dir);
  }
  if ((guards & kClientCertificatesGuard) != 0) flags += " --tls-client-auth required";
  return flags;
}

}  // namespace holdfast

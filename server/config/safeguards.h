// What a cluster can require of its clients, and what one start's settings make of each of these.
//
// A node is open only on request. If `auth` is not set and the cluster does not require tokens,
//
//   with --tokens-dir or --jwt-issuer                the node requires tokens
//   otherwise, if other machines can reach a port    it does not start
//   without a client certificate
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_CONFIG_SAFEGUARDS_H_
#define HOLDFAST_SERVER_CONFIG_SAFEGUARDS_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/config/tls_config.h"

namespace holdfast {

// A set of the bits below. Backups store them (server/cluster/FORMAT.md).
using Safeguards = uint32_t;

inline constexpr Safeguards kTokensGuard = 1;
inline constexpr Safeguards kClientCertificatesGuard = 2;
constexpr Safeguards TlsGuard(TlsListener listener) { return 4u << listener; }
inline constexpr Safeguards kTlsGuards = (4u << kTlsListeners.size()) - 4u;
inline constexpr Safeguards kAllGuards = kTokensGuard | kClientCertificatesGuard | kTlsGuards;

// The first three sets do not overlap.
struct SecurityStance {
  Safeguards enforced = 0;
  Safeguards waived = 0;  // by an explicit setting
  Safeguards moot = 0;    // TLS for a port that is closed, or is a unix socket
  bool is_drill = false;  // a copy that serves only this machine, and inherits nothing
  // Those of `enforced` that only a default has turned on. The data does not remember them.
  Safeguards by_default = 0;
  // What the next start does differently once the node is open only on request, as the end of a
  // sentence. Empty: nothing. It disregards inherited tokens, because a cluster can still drop
  // them.
  std::string coming_change = {};

  Safeguards Chosen() const { return enforced & ~by_default; }
  // Those of `needed` that the settings have merely left out.
  Safeguards Forgotten(Safeguards needed) const {
    return is_drill ? 0 : needed & ~(enforced | waived | moot);
  }
};

enum class DataOrigin : uint8_t {
  kOwn,
  kCopy,  // restored, or recovered without a fence, and since then started only for drills
};

// What decides about a node without an `auth` setting.
struct Exposure {
  bool is_open_only_on_request = false;  // false below kLevelOfClosedNodes
  // The addresses that other machines can reach.
  std::map<TlsListener, std::string> public_ports = {};
};

// How a node with these settings runs on data that needs these safeguards. It inherits the need for
// tokens. Errors: those of PlanTls; FAILED_PRECONDITION, with the flags to set, if the settings
// have forgotten another safeguard, or would open the node without a request.
absl::StatusOr<SecurityStance> StanceOf(const ServeConfig& config, Safeguards needed,
                                        DataOrigin origin, const Exposure& exposure = {});

// Such as "tokens and TLS".
std::string SafeguardsText(Safeguards guards);

// The flags of `holdfast serve` that enforce them, each after a space. An empty directory becomes
// CERTS_DIR.
std::string SafeguardFlags(Safeguards guards, const std::string& quoted_tls_dir);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CONFIG_SAFEGUARDS_H_

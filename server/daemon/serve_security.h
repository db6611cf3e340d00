// Wires TLS and authentication into `holdfast serve`.
//
// Thread-safety: from the main thread, unless a function says otherwise.

#ifndef HOLDFAST_SERVER_DAEMON_SERVE_SECURITY_H_
#define HOLDFAST_SERVER_DAEMON_SERVE_SECURITY_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/auth/auth_options.h"
#include "server/config/serve_config.h"
#include "server/daemon/serve_parts.h"

namespace holdfast {

// Loads the certificates. Call it before the node listens or dials. Errors: those of NodeTls::Open,
// and of CheckClusterSecurity if the settings name other nodes.
absl::Status OpenTls(const ServeConfig& config, ServedProcess* process);

// Errors: FAILED_PRECONDITION if these settings would keep the members from talking to each other.
absl::Status CheckClusterSecurity(const ServeConfig& config, const NodeTls& tls);

// Reads the JWT rules and the SQS keys. Also checks the token files and the settings for fetching
// keys, without any traffic.
// Errors: INVALID_ARGUMENT.
absl::StatusOr<auth::AuthOptions> ReadAuthFiles(const ServeConfig& config);
// Logs the rules that users might exploit.
void WarnOfJwtRules(const auth::AuthOptions& settings);

// Errors: those of Auth::Create. REQUIRES: the engine runs, and the process has its auth_settings.
absl::Status StartAuth(const ServeConfig& config, ServedMember* member);

// Whether any port listens beyond loopback. Any thread.
bool ServesOtherMachines(const ListeningPorts& ports);
// One sentence for each port that accepts plaintext from other machines. Any thread.
std::vector<std::string> PlaintextWarnings(const NodeTls& tls, const ListeningPorts& ports);
// Those, and the warnings about certificates, token files and JWT keys. Any thread.
std::vector<std::string> SecurityWarnings(const ServedProcess& process,
                                          const ListeningPorts& ports);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_SERVE_SECURITY_H_

// Explains why the command's TLS connections fail. gRPC logs each attempt, but never says which
// certificate is at fault, or that it has expired.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_CLI_FLAGS_TLS_FAILURE_H_
#define HOLDFAST_CLI_FLAGS_TLS_FAILURE_H_

#include <string>

#include "absl/status/status.h"
#include "client/client.h"

namespace holdfast {

// Keeps gRPC's lines about failed handshakes for WhyTlsFails. They are printed only if
// GRPC_VERBOSITY is set. Call it before the first connection.
void CollectTlsErrors();

// The cause and its remedy, for a call that failed with `status` and had no response. Empty: TLS is
// not known to be the cause. After a failed verification, it fetches the certificates of up to four
// endpoints, which can take 2 s each.
std::string WhyTlsFails(const absl::Status& status, const Client::Options& options);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_TLS_FAILURE_H_

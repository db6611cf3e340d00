// Decides who gave an error that has no details: a node's transport, this process's gRPC, or
// something foreign, such as a proxy. gRPC does not say, so only the message can show it.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLIENT_FOREIGN_RESPONSE_H_
#define HOLDFAST_CLIENT_FOREIGN_RESPONSE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"

namespace holdfast {

// A short, printable description, such as "HTTP 404". nullopt: the error is not foreign.
std::optional<std::string> DescribeForeignResponse(const absl::Status& bare);

// Whether the peer accepted a connection and then closed it, as a TCP proxy without a backend does.
bool IsClosedByPeer(const absl::Status& status);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_FOREIGN_RESPONSE_H_

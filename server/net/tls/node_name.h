// The name of a cluster member in its certificate: the URI holdfast://CLUSTER/node/ID.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_NET_TLS_NODE_NAME_H_
#define HOLDFAST_SERVER_NET_TLS_NODE_NAME_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast {

// The server name (SNI) with which a node asks for another's node certificate. Clients on the same
// port may get a different certificate.
inline constexpr char kNodeServerName[] = "node.holdfast.invalid";

struct NodeName {
  std::string cluster;
  uint64_t node_id = 0;  // [1, 2^63)

  std::string Uri() const;
  // Accepts only what Uri() returns.
  static std::optional<NodeName> Parse(std::string_view uri);
};

// 1 to 64 letters, digits, '-', '_' and '.'. Such a name is safe in a URI and in a file name.
bool IsPlainCertificateName(std::string_view name);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_NODE_NAME_H_

// How a node is spoken to besides the streams of replication/transport: by single calls.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_NODE_CHANNEL_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_NODE_CHANNEL_H_

#include <grpcpp/channel.h>
#include <grpcpp/support/status.h>

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "replication/transport/address_book.h"

namespace holdfast {

// For the node at `address` (HOST:PORT), which may not run yet: it is looked for twice a second
// while there is a call. A connection on which nothing arrives any more is broken after 2 s.
// `target`: where the name in the address leads; "": gRPC finds out. `dialer`: nullptr for
// plaintext.
std::shared_ptr<grpc::Channel> MakeNodeChannel(const std::string& address,
                                               const std::string& target = "",
                                               const SecureDialer* dialer = nullptr);

// A channel that follows the node's name, and this node's certificates.
// Thread-safety: thread-compatible.
class NodeLine {
 public:
  // `names` outlives it; nullptr: gRPC finds out where the name leads.
  NodeLine(std::string address, AddressBook* names) : address_(std::move(address)), names_(names) {}

  const std::string& address() const { return address_; }

  // UNAVAILABLE: it is not known yet where the name leads. Ask again.
  absl::StatusOr<std::shared_ptr<grpc::Channel>> Channel();
  // How a call on it ended. If the node was not reached, its name is looked up again.
  void Ended(const grpc::Status& status);

 private:
  std::string address_;
  AddressBook* names_;
  std::string target_;
  uint64_t generation_ = 0;                 // of the certificates in channel_
  std::shared_ptr<grpc::Channel> channel_;  // to target_
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_NODE_CHANNEL_H_

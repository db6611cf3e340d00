// What a node says about the leader of a queue, and a call that asks for it. proto/README.md has
// the protocol.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLIENT_LEADER_HINT_H_
#define HOLDFAST_CLIENT_LEADER_HINT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/synchronization/notification.h"
#include "client/nodes.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

struct HintOfLeader {
  std::string address = {};  // HOST:PORT. Empty: the client should stay where it is
  std::string cluster = {};
  uint32_t shards = 1;
};

// Asks for the hint of `queue` in the response. Does nothing if the name cannot be valid.
void AskForHint(const std::string& queue, grpc::ClientContext* context);
// nullopt: the node gave none, or a malformed one. REQUIRES: a response has arrived.
std::optional<HintOfLeader> ReadHint(const grpc::ClientContext& context);

// Asks a node in the background, for at most 5 s. It must not be destroyed on a thread of gRPC's.
class HintProbe {
 public:
  HintProbe(const Node& node, const std::string& queue);
  // Cancels the call, and waits for its end.
  ~HintProbe();

  bool is_done() const { return done_.HasBeenNotified(); }
  // REQUIRES: hint() has a value.
  const v1::NodeInfo& info() const { return info_; }
  // nullopt: the call failed, or the node gives no hints. REQUIRES: is_done().
  std::optional<HintOfLeader> hint() const;

 private:
  grpc::ClientContext context_;
  v1::GetNodeInfoRequest request_;
  v1::NodeInfo info_;
  bool ok_ = false;
  absl::Notification done_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_LEADER_HINT_H_

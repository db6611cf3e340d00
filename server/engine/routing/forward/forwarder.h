// Passes requests to other nodes.
//
// Thread-safety: called on the shard's loop. Calls `done` there, exactly once, and not before the
// call has returned.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARDER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARDER_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "base/types.h"

namespace holdfast {

class Forwarder {
 public:
  enum class Result : uint8_t {
    kReplied,
    kNotSent,  // certainly not executed
    kUnknown,  // it may have been executed
  };
  using Done = absl::AnyInvocable<void(Result, std::shared_ptr<const std::string>) &&>;

  virtual ~Forwarder() = default;
  // To the node that has the replica.
  virtual void Forward(ReplicaId to, ShardId shard, std::shared_ptr<const std::string> request,
                       Done done) = 0;
  // The replica that the node is in every group. 0: it is no member.
  virtual ReplicaId ReplicaOfNode(NodeId) const { return {}; }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARDER_H_

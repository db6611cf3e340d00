// Decides whether a forwarded command is in turn. A sender pipelines its commands in a chain, and
// the leader takes one only if it took all earlier ones. After a loss or a refusal, the sender
// starts a new chain with its oldest undecided command. So no retry is overtaken.
//
// Bounds: one chain for each of kSendersMax senders. Beyond that all are forgotten, and each sender
// starts a new one.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_CHAINS_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_CHAINS_H_

#include <cstddef>
#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "server/engine/routing/forward/forward_codec.h"

namespace holdfast {

class ForwardChains {
 public:
  static constexpr size_t kSendersMax = 1024;

  enum class Turn : uint8_t {
    kOutOfTurn,
    kInTurn,
    // An earlier command was refused for good. Its sender may lose that reply and send it again, so
    // no later enqueue may run in this chain. Workers go on.
    kInTurnUnlessEnqueue,
  };

  // Call it once for each request, in the order of arrival.
  Turn Arrive(const ChainLink& link);
  // The command was not executed, or its outcome is unknown.
  void Failed(const ChainLink& link, const absl::Status& why);

 private:
  struct Chain {
    uint64_t number = 0;
    uint64_t next = 0;
    uint64_t end = UINT64_MAX;  // no position from here on is in turn
    bool has_refusal = false;
  };

  absl::flat_hash_map<uint64_t, Chain> chains_;  // the newest of each sender
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_CHAINS_H_

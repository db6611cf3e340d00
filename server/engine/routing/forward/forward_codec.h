// A command on its way to the node that leads its shard, and its answer on the way back, as bytes.
// Layout: FORMAT.md. What carries them: replication/transport (PeerTransport::Forward).
//
// Decoding is total and strict, as server/engine/codec/command_codec.h says. Thread-safety:
// functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_CODEC_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "server/engine/engine.h"

namespace holdfast {

// A request's place among those of its sender (forward_chains.h).
struct ChainLink {
  uint64_t sender = 0;    // differs between nodes, and between the runs of one node
  uint64_t chain = 0;     // rises, from 1 on; 0: the request is in no chain
  uint64_t position = 0;  // in the chain, from 0 on
};

struct ForwardRequest {
  // It may have been executed before, under the same identity.
  bool repeated = false;
  std::string_view command;  // server/engine/codec/command_codec, in the bytes that were decoded
  ChainLink link = {};
  // Set in a placed cluster: the reply is to have ShardFacts for this node. Then the command may be
  // empty, to ask for nothing else.
  NodeId asker = {};
};

// What a replica would tell the asker, if it had one.
struct ShardFacts {
  FeatureLevel level = {};        // 0: the reply has no facts
  uint64_t lost_incarnation = 0;  // of the asker
};

// `session`: that of the sender; used if it has one and the command no identity of its own.
std::string EncodeForwardRequest(bool repeated, std::string_view command,
                                 const RequestIdentity& session, const ChainLink& link = {},
                                 NodeId asker = {});
// DataLoss if the bytes are not a request of a known version. The command is not looked at.
absl::StatusOr<ForwardRequest> DecodeForwardRequest(std::string_view bytes);

// A status that no Engine answers (engine.h) is told as UNKNOWN. REQUIRES: as many payloads as
// grants. Only a reply with facts carries `result.now`.
std::string EncodeForwardReply(const ExecuteResult& result, const ShardFacts& facts = {});
// The payloads point into `bytes`, which they keep. DataLoss if the bytes are not exactly one
// reply of a known version. `facts` may be nullptr.
absl::StatusOr<ExecuteResult> DecodeForwardReply(std::shared_ptr<const std::string> bytes,
                                                 ShardFacts* facts = nullptr);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_FORWARD_CODEC_H_

// What one node sends to another through a third, as bytes: server/cluster/FORMAT.md.
//
// Decoders return nullopt for anything that the encoders do not write. Their views point into the
// input. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_DETOURS_DETOUR_CODEC_H_
#define HOLDFAST_SERVER_CLUSTER_DETOURS_DETOUR_CODEC_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "replication/transport/peer_types.h"

namespace holdfast {

// The numbers are on the wire.
enum class DetourCargo : uint8_t {
  kProbe = 0,
  kMessages = 1,
  kRequest = 2,
  kSnapshotPart = 3,
  kSnapshotAnswer = 4,
};

struct DetourRequest {
  NodeId from = {};
  ReplicaId from_replica = {};
  NodeId to = {};
  ReplicaId to_replica = {};
  uint8_t detours_left = 0;  // how many more nodes may pass it on through yet another one
  DetourCargo cargo = DetourCargo::kProbe;
  std::string_view bytes = {};

  bool operator==(const DetourRequest&) const = default;
};
std::string EncodeDetourRequest(const DetourRequest& request);
std::optional<DetourRequest> DecodeDetourRequest(std::string_view bytes);

struct DetourReply {
  ForwardOutcome outcome = ForwardOutcome::kNotSent;
  std::string_view bytes = {};  // the reply to a kRequest

  bool operator==(const DetourReply&) const = default;
};
std::string EncodeDetourReply(const DetourReply& reply);
std::optional<DetourReply> DecodeDetourReply(std::string_view bytes);

// The bytes of kMessages. All are of one shard.
void AppendRelayedMessage(const PeerEnvelope& envelope, std::string* bytes);
std::optional<std::vector<PeerEnvelope>> DecodeRelayedMessages(ShardId shard,
                                                               std::string_view bytes);

// The bytes of kSnapshotPart.
std::string EncodeRelayedPart(const SnapshotPart& part);
std::optional<SnapshotPart> DecodeRelayedPart(ShardId shard, std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DETOURS_DETOUR_CODEC_H_

#include "server/cluster/detours/detour_codec.h"

#include <memory>
#include <utility>

#include "base/coding.h"
#include "replication/transport/message_codec.h"
#include "replication/transport/record.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

static_assert(static_cast<int>(ForwardOutcome::kReplied) == 0 &&
              static_cast<int>(ForwardOutcome::kNotSent) == 1 &&
              static_cast<int>(ForwardOutcome::kUnknown) == 2);

bool ReadDetourKind(ByteReader* in) {
  uint8_t kind = 0;
  return in->Fixed8(&kind) && kind == static_cast<uint8_t>(RequestKind::kDetour);
}

template <class Id>
bool ReadDetourId(ByteReader* in, Id* id) {
  uint64_t value = 0;
  if (!in->Varint(&value) || value == 0) return false;
  *id = Id(value);
  return true;
}

template <class Enum>
bool ReadDetourEnum(ByteReader* in, Enum last, Enum* value) {
  uint8_t byte = 0;
  if (!in->Fixed8(&byte) || byte > static_cast<uint8_t>(last)) return false;
  *value = static_cast<Enum>(byte);
  return true;
}

}  // namespace

std::string EncodeDetourRequest(const DetourRequest& request) {
  std::string out;
  PutFixed8(&out, static_cast<uint8_t>(RequestKind::kDetour));
  PutVarint(&out, request.from.value());
  PutVarint(&out, request.from_replica.value());
  PutVarint(&out, request.to.value());
  PutVarint(&out, request.to_replica.value());
  PutFixed8(&out, request.detours_left);
  PutFixed8(&out, static_cast<uint8_t>(request.cargo));
  out.append(request.bytes);
  return out;
}

std::optional<DetourRequest> DecodeDetourRequest(std::string_view bytes) {
  ByteReader in(bytes);
  DetourRequest request;
  const bool is_whole = ReadDetourKind(&in) && ReadDetourId(&in, &request.from) &&
                        ReadDetourId(&in, &request.from_replica) &&
                        ReadDetourId(&in, &request.to) && ReadDetourId(&in, &request.to_replica) &&
                        in.Fixed8(&request.detours_left) &&
                        ReadDetourEnum(&in, DetourCargo::kSnapshotAnswer, &request.cargo) &&
                        in.Skip(in.remaining(), &request.bytes);
  return is_whole ? std::optional(request) : std::nullopt;
}

std::string EncodeDetourReply(const DetourReply& reply) {
  std::string out;
  PutFixed8(&out, static_cast<uint8_t>(RequestKind::kDetour));
  PutFixed8(&out, static_cast<uint8_t>(reply.outcome));
  out.append(reply.bytes);
  return out;
}

std::optional<DetourReply> DecodeDetourReply(std::string_view bytes) {
  ByteReader in(bytes);
  DetourReply reply;
  const bool is_whole = ReadDetourKind(&in) &&
                        ReadDetourEnum(&in, ForwardOutcome::kUnknown, &reply.outcome) &&
                        in.Skip(in.remaining(), &reply.bytes);
  return is_whole ? std::optional(reply) : std::nullopt;
}

void AppendRelayedMessage(const PeerEnvelope& envelope, std::string* bytes) {
  const Record record = EncodeEnvelope(envelope, ReplicaId());
  PutBytes(bytes, record.header);
  PutVarint(bytes, record.parts.size());
  for (const SharedBytes& part : record.parts) PutBytes(bytes, *part);
}

std::optional<std::vector<PeerEnvelope>> DecodeRelayedMessages(ShardId shard,
                                                               std::string_view bytes) {
  ByteReader in(bytes);
  std::vector<PeerEnvelope> messages;
  while (!in.Done()) {
    std::string_view view;
    uint64_t parts = 0;
    if (!in.Bytes(&view) || !in.Varint(&parts) || parts > kRecordPartsMax) return std::nullopt;
    Record record = {.shard = shard, .header = std::string(view), .parts = {}};
    while (record.parts.size() < parts) {
      if (!in.Bytes(&view)) return std::nullopt;
      record.parts.push_back(std::make_shared<const std::string>(view));
    }
    absl::StatusOr<PeerEnvelope> envelope = DecodeEnvelope(std::move(record), ReplicaId());
    if (!envelope.ok()) return std::nullopt;
    messages.push_back(*std::move(envelope));
  }
  return messages;
}

std::string EncodeRelayedPart(const SnapshotPart& part) {
  std::string out;
  PutBytes(&out, part.header);
  if (part.data != nullptr) PutBytes(&out, *part.data);
  return out;
}

std::optional<SnapshotPart> DecodeRelayedPart(ShardId shard, std::string_view bytes) {
  ByteReader in(bytes);
  std::string_view view;
  if (!in.Bytes(&view)) return std::nullopt;
  SnapshotPart part = {.shard = shard, .header = std::string(view), .data = nullptr};
  if (in.Done()) return part;
  if (!in.Bytes(&view) || !in.Done()) return std::nullopt;
  part.data = std::make_shared<const std::string>(view);
  return part;
}

}  // namespace holdfast

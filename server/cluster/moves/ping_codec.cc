#include "server/cluster/moves/ping_codec.h"

#include "base/coding.h"
#include "server/cluster/placement/node_list_codec.h"
#include "server/cluster/placement/placement_table.h"
#include "server/engine/routing/forward/request_kind.h"

namespace holdfast {
namespace {

// The first argument is bit 0.
template <class... Flags>
void PutPingFlags(std::string* out, Flags... flags) {
  unsigned bits = 0;
  unsigned bit = 0;
  ((bits |= (flags ? 1U : 0U) << bit++), ...);
  PutFixed8(out, static_cast<uint8_t>(bits));
}

template <class... Flags>
bool ReadPingFlags(ByteReader* in, Flags*... flags) {
  uint8_t bits = 0;
  if (!in->Fixed8(&bits)) return false;
  ((*flags = (bits & 1) != 0, bits >>= 1), ...);
  return bits == 0;
}

template <class Number>
bool ReadPingNumber(ByteReader* in, Number* number) {
  uint64_t value = 0;
  if (!in->Varint(&value)) return false;
  *number = Number(value);
  return true;
}

bool ReadPingText(ByteReader* in, size_t bytes_max, std::string* text) {
  std::string_view view;
  if (!in->Bytes(&view) || view.size() > bytes_max) return false;
  *text = view;
  return true;
}

bool ReadPingKind(ByteReader* in, RequestKind kind) {
  uint8_t byte = 0;
  return in->Fixed8(&byte) && byte == static_cast<uint8_t>(kind);
}

// Reads a count, and then items that begin with ascending shards.
template <class Item, class ReadRest>
bool ReadPingItems(ByteReader* in, uint32_t shards, std::vector<Item>* items,
                   const ReadRest& read_rest) {
  uint32_t count = 0;
  if (!in->Varint32(&count) || count > shards || count > in->remaining()) return false;
  items->resize(count);
  uint32_t lowest = 0;
  for (Item& item : *items) {
    uint32_t shard = 0;
    if (!in->Varint32(&shard) || shard < lowest || shard >= shards) return false;
    lowest = shard + 1;
    item.shard = ShardId(shard);
    if (!read_rest(in, &item)) return false;
  }
  return true;
}

void PutReplicaFacts(std::string* out, const ReplicaFacts& replica) {
  PutVarint(out, replica.shard.value());
  PutPingFlags(out, replica.leading, replica.is_joint, replica.is_changing, replica.is_stalled);
  PutVarint(out, replica.term.value());
  PutVarint(out, replica.applied_term.value());
  PutVarint(out, replica.applied.value());
  PutNodeList(out, replica.voters);
  PutNodeList(out, replica.learners);
  PutNodeList(out, replica.caught_up);
  PutVarint(out, replica.bytes);
  PutVarint(out, replica.commands_per_second);
}

bool ReadReplicaFacts(ByteReader* in, ReplicaFacts* replica) {
  return ReadPingFlags(in, &replica->leading, &replica->is_joint, &replica->is_changing,
                       &replica->is_stalled) &&
         ReadPingNumber(in, &replica->term) && ReadPingNumber(in, &replica->applied_term) &&
         ReadPingNumber(in, &replica->applied) && ReadNodeList(in, &replica->voters) &&
         ReadNodeList(in, &replica->learners) && ReadNodeList(in, &replica->caught_up) &&
         in->Varint(&replica->bytes) && in->Varint(&replica->commands_per_second);
}

bool ReadLedShard(ByteReader* in, LedShard* led) { return ReadPingNumber(in, &led->term); }

}  // namespace

std::string EncodePing(const Ping& ping) {
  std::string out;
  PutFixed8(&out, static_cast<uint8_t>(RequestKind::kPing));
  PutPingFlags(&out, ping.plans, ping.surveys, ping.report.has_value());
  PutVarint(&out, ping.incarnation);
  PutVarint(&out, ping.sequence);
  PutBytes(&out, ping.zone);
  PutBytes(&out, ping.client_address);
  PutVarint(&out, ping.disk.bytes);
  PutVarint(&out, ping.disk.free_bytes);
  PutVarint(&out, ping.disk.reserve_bytes);
  PutVarint(&out, ping.placement_version);
  PutVarint(&out, ping.members_version);
  PutVarint(&out, ping.leads.size());
  for (const LedShard& led : ping.leads) {
    PutVarint(&out, led.shard.value());
    PutVarint(&out, led.term.value());
  }
  if (!ping.report.has_value()) return out;
  PutVarint(&out, ping.report->version);
  PutVarint(&out, ping.report->replicas.size());
  for (const ReplicaFacts& replica : ping.report->replicas) PutReplicaFacts(&out, replica);
  return out;
}

std::optional<Ping> DecodePing(std::string_view bytes, uint32_t shards) {
  ByteReader in(bytes);
  Ping ping;
  bool has_report = false;
  if (!ReadPingKind(&in, RequestKind::kPing) ||
      !ReadPingFlags(&in, &ping.plans, &ping.surveys, &has_report) ||
      !in.Varint(&ping.incarnation) || !in.Varint(&ping.sequence) ||
      !ReadPingText(&in, kZoneBytesMax, &ping.zone) ||
      !ReadPingText(&in, kClientAddressBytesMax, &ping.client_address) ||
      !in.Varint(&ping.disk.bytes) || !in.Varint(&ping.disk.free_bytes) ||
      !in.Varint(&ping.disk.reserve_bytes) || !in.Varint(&ping.placement_version) ||
      !in.Varint(&ping.members_version) || !ReadPingItems(&in, shards, &ping.leads, ReadLedShard)) {
    return std::nullopt;
  }
  if (has_report) {
    ReplicaReport& report = ping.report.emplace();
    if (!in.Varint(&report.version) ||
        !ReadPingItems(&in, shards, &report.replicas, ReadReplicaFacts)) {
      return std::nullopt;
    }
  }
  if (!in.Done()) return std::nullopt;
  return ping;
}

std::string EncodeTablesRequest(const TablesRequest& request) {
  std::string out;
  PutFixed8(&out, static_cast<uint8_t>(RequestKind::kTables));
  PutVarint(&out, request.placement_version);
  PutVarint(&out, request.members_version);
  return out;
}

std::optional<TablesRequest> DecodeTablesRequest(std::string_view bytes) {
  ByteReader in(bytes);
  TablesRequest request;
  if (!ReadPingKind(&in, RequestKind::kTables) || !in.Varint(&request.placement_version) ||
      !in.Varint(&request.members_version) || !in.Done()) {
    return std::nullopt;
  }
  return request;
}

std::string EncodeTablesReply(const TablesReply& reply) {
  std::string out;
  PutFixed8(&out, static_cast<uint8_t>(RequestKind::kTables));
  PutBytes(&out, reply.placement);
  PutBytes(&out, reply.members);
  return out;
}

std::optional<TablesReply> DecodeTablesReply(std::string_view bytes) {
  ByteReader in(bytes);
  TablesReply reply;
  if (!ReadPingKind(&in, RequestKind::kTables) || !in.Bytes(&reply.placement) ||
      !in.Bytes(&reply.members) || !in.Done()) {
    return std::nullopt;
  }
  return reply;
}

}  // namespace holdfast

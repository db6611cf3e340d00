// What nodes tell each other about themselves, as bytes: server/cluster/FORMAT.md.
//
// Decoders return nullopt for anything that the encoders do not write.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_PING_CODEC_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_PING_CODEC_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "server/cluster/placement/cluster_facts.h"

namespace holdfast {

inline constexpr size_t kClientAddressBytesMax = 512;

struct LedShard {
  ShardId shard = {};
  Term term = {};

  bool operator==(const LedShard&) const = default;
};

struct ReplicaReport {
  uint64_t version = 0;                     // NodeFacts::replicas_version
  std::vector<ReplicaFacts> replicas = {};  // ascending

  bool operator==(const ReplicaReport&) const = default;
};

// A request and its reply have the same form.
struct Ping {
  uint64_t incarnation = 0;
  uint64_t sequence = 0;  // rises with each ping of the incarnation
  bool plans = false;     // the sender wants a report with every ping
  bool surveys = false;   // the sender wants a new report in the reply
  std::string zone = {};
  std::string client_address = {};
  DiskFacts disk = {};
  uint64_t placement_version = 0;
  uint64_t members_version = 0;
  std::vector<LedShard> leads = {};  // ascending; empty unless the cluster is placed
  std::optional<ReplicaReport> report = std::nullopt;

  bool operator==(const Ping&) const = default;
};
std::string EncodePing(const Ping& ping);
// Also refuses a shard that is not below `shards`.
std::optional<Ping> DecodePing(std::string_view bytes, uint32_t shards);

// Asks for the tables that are later than these.
struct TablesRequest {
  uint64_t placement_version = 0;
  uint64_t members_version = 0;

  bool operator==(const TablesRequest&) const = default;
};
std::string EncodeTablesRequest(const TablesRequest& request);
std::optional<TablesRequest> DecodeTablesRequest(std::string_view bytes);

// Each table is encoded, or empty if it is not later. Decoded views point into the input.
struct TablesReply {
  std::string_view placement = {};
  std::string_view members = {};

  bool operator==(const TablesReply&) const = default;
};
std::string EncodeTablesReply(const TablesReply& reply);
std::optional<TablesReply> DecodeTablesReply(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_PING_CODEC_H_

// Which nodes are to keep each shard. A row is the goal; the shard's Raft configuration is the
// fact.
//
//   closed ──the planner or an operator changes its voters──▶ open
//      ▲                                                       │ the shard's leader moves it
//      └──────a majority of the voters has applied that────────┘
//
// Only a closed row lets a node drop its replica. The table is agreed on in shard 0's catalog,
// spreads with the pings, and is kept in each data directory. Stored form: placement_codec.h.
//
// Plain values. Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_TABLE_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_TABLE_H_

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "replication/raft/generation.h"

namespace holdfast {

inline constexpr uint32_t kAllReplicas = 0;
inline constexpr size_t kZoneBytesMax = 63;

struct PlacementSettings {
  uint32_t replicas = kAllReplicas;  // or 3 or 5
  int64_t repair_after_micros = 600'000'000;
  bool balances = true;

  bool operator==(const PlacementSettings&) const = default;
};

// Why a row was opened. The numbers are stored.
enum class MoveCause : uint8_t {
  kNone = 0,    // the row is closed
  kResize = 1,  // the number of replicas has changed, or the table is new
  kRepair = 2,
  kDrain = 3,
  kZones = 4,
  kDisk = 5,
  kBalance = 6,
  kPin = 7,
  kCancel = 8,  // it returns to the voters that it had
};

// All lists are ascending.
struct PlacementRow {
  std::vector<NodeId> voters = {};  // not empty
  NodeId leader = {};               // the preferred one among the voters; 0: any
  MoveCause cause = MoveCause::kNone;
  std::vector<NodeId> incoming = {};  // while it is open: the voters that were none before
  std::vector<NodeId> outgoing = {};  // while it is open: the former voters that are none now
  std::vector<NodeId> pinned = {};    // where an operator wants the shard; empty: anywhere
  uint64_t version = 0;               // of the table in which the voters last changed
  // When the row last closed, the shard had its voters as of this entry. Replicas that have applied
  // less say nothing about a later move.
  LogIndex closed_at = {};
  // Forced recoveries of this shard. A replica is dropped if its last applied entry is of an
  // earlier generation.
  uint32_t generation = 0;

  bool is_open() const { return cause != MoveCause::kNone; }
  bool HasVoter(NodeId node) const { return std::ranges::binary_search(voters, node); }
  bool Names(NodeId node) const {
    return HasVoter(node) || std::ranges::binary_search(outgoing, node);
  }
  // The voters before the row opened, ascending. They commit until the move has ended.
  std::vector<NodeId> FormerVoters() const {
    std::vector<NodeId> former = outgoing;
    std::ranges::set_difference(voters, incoming, std::back_inserter(former));
    std::ranges::sort(former);
    return former;
  }
  bool operator==(const PlacementRow&) const = default;
};

// What the table remembers of a member, also while that is down.
struct PlacedNode {
  std::string zone = {};  // empty: none
  bool drains = false;

  bool operator==(const PlacedNode&) const = default;
};

struct PlacementTable {
  // Rises with each change. 0: none was agreed on, and the settings are a founder's wish.
  uint64_t version = 0;
  PlacementSettings settings = {};
  std::map<NodeId, PlacedNode> nodes = {};
  // By shard. Empty: every member keeps every shard, and the table of members alone says who votes.
  std::vector<PlacementRow> rows = {};

  bool is_placed() const { return !rows.empty(); }
  // Whom the shard's leader hands over to for balance. 0: nobody. nullopt: the members take turns.
  std::optional<NodeId> LeaderForBalance(ShardId shard) const {
    if (!settings.balances) return NodeId();
    if (!is_placed()) return std::nullopt;
    return rows[shard.value()].leader;
  }
  bool operator==(const PlacementTable&) const = default;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_TABLE_H_

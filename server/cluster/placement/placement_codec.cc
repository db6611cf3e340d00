#include "server/cluster/placement/placement_codec.h"

#include <algorithm>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/node_list_codec.h"

namespace holdfast {
namespace {

constexpr uint8_t kPlacementFormat = 1;
// Includes former members that the planner has not taken out yet.
constexpr size_t kPlacedNodesMax = 2 * kMembersMax;

absl::Status DamagedPlacement(const std::string& what) {
  return absl::DataLossError(absl::StrCat("the placement table is damaged: ", what));
}

void PutPlacementRow(std::string* out, const PlacementRow& row) {
  PutNodeList(out, row.voters);
  PutVarint(out, row.leader.value());
  PutFixed8(out, static_cast<uint8_t>(row.cause));
  PutNodeList(out, row.incoming);
  PutNodeList(out, row.outgoing);
  PutNodeList(out, row.pinned);
  PutVarint(out, row.version);
  PutVarint(out, row.closed_at.value());
  PutVarint(out, row.generation);
}

bool ReadPlacementRow(ByteReader* in, PlacementRow* row) {
  uint64_t leader = 0;
  uint8_t cause = 0;
  uint64_t closed_at = 0;
  if (!ReadNodeList(in, &row->voters) || !in->Varint(&leader) || !in->Fixed8(&cause) ||
      cause > static_cast<uint8_t>(MoveCause::kCancel) || !ReadNodeList(in, &row->incoming) ||
      !ReadNodeList(in, &row->outgoing) || !ReadNodeList(in, &row->pinned) ||
      !in->Varint(&row->version) || !in->Varint(&closed_at) || !in->Varint32(&row->generation)) {
    return false;
  }
  row->leader = NodeId(leader);
  row->cause = static_cast<MoveCause>(cause);
  row->closed_at = LogIndex(closed_at);
  return true;
}

// nullptr: the row keeps its invariants.
const char* FaultOfPlacementRow(const PlacementRow& row, uint64_t table_version) {
  for (const auto* nodes : {&row.voters, &row.incoming, &row.outgoing, &row.pinned}) {
    if (!nodes->empty() && nodes->front() == NodeId()) return "names node 0";
    if (std::ranges::adjacent_find(*nodes) != nodes->end()) return "names a node twice";
  }
  const auto votes = [&row](NodeId node) { return row.HasVoter(node); };
  if (row.voters.empty()) return "has no voter";
  if (row.leader != NodeId() && !votes(row.leader)) return "prefers a leader that is no voter";
  if (!row.is_open() && !(row.incoming.empty() && row.outgoing.empty())) {
    return "is closed but has a move";
  }
  if (!std::ranges::all_of(row.incoming, votes)) return "has an incoming node that is no voter";
  if (std::ranges::any_of(row.outgoing, votes)) return "has an outgoing node that is a voter";
  if (row.version > table_version) return "is of a later version than the table";
  if (row.generation > GenerationOf(Term(UINT64_MAX))) return "has too high a generation";
  return nullptr;
}

bool ReadPlacementSettings(ByteReader* in, PlacementSettings* settings) {
  uint64_t repair_after = 0;
  uint8_t balances = 0;
  if (!in->Varint32(&settings->replicas) || !in->Varint(&repair_after) || !in->Fixed8(&balances)) {
    return false;
  }
  settings->repair_after_micros = static_cast<int64_t>(repair_after);
  settings->balances = balances != 0;
  const uint32_t replicas = settings->replicas;
  return settings->repair_after_micros >= 0 &&
         (replicas == kAllReplicas || replicas == 3 || replicas == 5);
}

bool ReadPlacedNodes(ByteReader* in, std::map<NodeId, PlacedNode>* nodes) {
  uint64_t count = 0;
  if (!in->Varint(&count) || count > kPlacedNodesMax) return false;
  for (; count > 0; --count) {
    uint64_t node = 0;
    std::string_view zone;
    uint8_t drains = 0;
    if (!in->Varint(&node) || node == 0 || !in->Bytes(&zone) || zone.size() > kZoneBytesMax ||
        !in->Fixed8(&drains)) {
      return false;
    }
    (*nodes)[NodeId(node)] = {.zone = std::string(zone), .drains = drains != 0};
  }
  return true;
}

}  // namespace

std::string EncodePlacement(const PlacementTable& table) {
  std::string out;
  PutFixed8(&out, kPlacementFormat);
  PutVarint(&out, table.version);
  PutVarint(&out, table.settings.replicas);
  PutVarint(&out, static_cast<uint64_t>(table.settings.repair_after_micros));
  PutFixed8(&out, table.settings.balances ? 1 : 0);
  PutVarint(&out, table.nodes.size());
  for (const auto& [node, placed] : table.nodes) {
    PutVarint(&out, node.value());
    PutBytes(&out, placed.zone);
    PutFixed8(&out, placed.drains ? 1 : 0);
  }
  PutVarint(&out, table.rows.size());
  for (const PlacementRow& row : table.rows) PutPlacementRow(&out, row);
  PutFixed32(&out, Crc32c(out));
  return out;
}

absl::StatusOr<PlacementTable> DecodePlacement(std::string_view bytes) {
  uint32_t checksum = 0;
  if (bytes.size() <= sizeof(checksum)) return DamagedPlacement("it is too short");
  const std::string_view body = bytes.substr(0, bytes.size() - sizeof(checksum));
  ByteReader(bytes.substr(body.size())).Fixed32(&checksum);
  if (checksum != Crc32c(body)) return DamagedPlacement("its checksum is wrong");
  ByteReader in(body);
  uint8_t format = 0;
  in.Fixed8(&format);
  if (format > kPlacementFormat) {
    return absl::UnimplementedError(absl::StrCat("the placement table has format ", format,
                                                 ", which needs a later version of holdfast"));
  }
  PlacementTable table;
  if (!in.Varint(&table.version) || !ReadPlacementSettings(&in, &table.settings)) {
    return DamagedPlacement("its settings are invalid");
  }
  if (!ReadPlacedNodes(&in, &table.nodes)) return DamagedPlacement("its nodes are invalid");
  uint32_t rows = 0;
  if (!in.Varint32(&rows) || rows > kPlacementRowsMax || (rows > 0 && table.version == 0)) {
    return DamagedPlacement("its number of rows is invalid");
  }
  for (uint32_t shard = 0; shard < rows; ++shard) {
    PlacementRow& row = table.rows.emplace_back();
    const char* const fault =
        ReadPlacementRow(&in, &row) ? FaultOfPlacementRow(row, table.version) : "is malformed";
    if (fault != nullptr) {
      return DamagedPlacement(absl::StrCat("the row of shard ", shard, " ", fault));
    }
  }
  // This refuses trailing bytes, padded varints, flags above 1 and nodes out of order.
  if (EncodePlacement(table) != bytes) return DamagedPlacement("it is not in its canonical form");
  return table;
}

}  // namespace holdfast

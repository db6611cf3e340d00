// An ascending list of nodes as bytes: the count, then each id less the one before it.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_NODE_LIST_CODEC_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_NODE_LIST_CODEC_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"

namespace holdfast {

// A group may have each member with its old and its new disk.
inline constexpr size_t kListedNodesMax = 2 * kMembersMax;

inline void PutNodeList(std::string* out, const std::vector<NodeId>& nodes) {
  PutVarint(out, nodes.size());
  uint64_t last = 0;
  for (const NodeId node : nodes) {
    PutVarint(out, node.value() - last);
    last = node.value();
  }
}

// Accepts node 0 and repeats. False: the list is malformed, too long or not ascending.
inline bool ReadNodeList(ByteReader* in, std::vector<NodeId>* nodes) {
  uint64_t count = 0;
  if (!in->Varint(&count) || count > kListedNodesMax || count > in->remaining()) return false;
  nodes->reserve(count);
  for (uint64_t last = 0; count > 0; --count) {
    uint64_t step = 0;
    if (!in->Varint(&step) || step > UINT64_MAX - last) return false;
    last += step;
    nodes->emplace_back(last);
  }
  return true;
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_NODE_LIST_CODEC_H_

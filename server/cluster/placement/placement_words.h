// Pieces of the sentences that operators read.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_WORDS_H_
#define HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_WORDS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace holdfast {

// "node 3"
std::string NodeInWords(NodeId node);
// "node 3", "nodes 3 and 7", "shards 1, 2, 3, 4, 5, 6 and 20 more". REQUIRES: not empty.
std::string NodesInWords(const std::vector<NodeId>& nodes);
std::string ShardsInWords(const std::vector<ShardId>& shards);
// The form that suits `count` things.
std::string OneOrMany(size_t count, std::string_view one, std::string_view many);
// Rounded up to seconds: "9m30s".
std::string MicrosInWords(int64_t micros);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PLACEMENT_PLACEMENT_WORDS_H_

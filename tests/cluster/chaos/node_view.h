// What a node knows, as text for the message of a failed run. Functions without state.

#ifndef HOLDFAST_TESTS_CLUSTER_CHAOS_NODE_VIEW_H_
#define HOLDFAST_TESTS_CLUSTER_CHAOS_NODE_VIEW_H_

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast::testing {

// A line for each member, and one for each of the answering node's own replicas of `shards`.
std::string DescribeView(const v1::ClusterView& view, const std::set<uint32_t>& shards);

// The last 20 lines, indented.
std::string LastLogLines(std::string_view log);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CLUSTER_CHAOS_NODE_VIEW_H_

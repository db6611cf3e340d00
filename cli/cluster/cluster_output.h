// How the cluster is, as text for people and JSON for programs. JSON keys are the proto's field
// names; a member also has `leads`, how many shards it leads, and `lag`, the greatest of its
// shards.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_CLUSTER_CLUSTER_OUTPUT_H_
#define HOLDFAST_CLI_CLUSTER_CLUSTER_OUTPUT_H_

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "proto/holdfast/manage/v1/manage.pb.h"
#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

// "shard 1", or "shards 1, 4 and 20 more".
std::string NumberedText(const char* noun, const std::vector<uint64_t>& numbers);

// "notice", "warning" or "critical".
std::string ProblemSeverityWord(const manage::v1::Problem& problem);
nlohmann::json ProblemJson(const manage::v1::Problem& problem);

nlohmann::json ClusterJson(const v1::ClusterView& view);
// A table of the members, then what is wrong with them, with the shards and with the clocks.
std::string ClusterText(const v1::ClusterView& view);
// A line that says how to start an invited node. It is no command, because only the operator knows
// the paths on that machine. REQUIRES: the response to GetCluster.
std::string JoinHintText(const v1::ClusterView& view, const v1::Member& invited);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_CLUSTER_CLUSTER_OUTPUT_H_

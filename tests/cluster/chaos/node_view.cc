#include "tests/cluster/chaos/node_view.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace holdfast::testing {
namespace {

constexpr size_t kLogLinesShown = 20;

const char* RoleInShard(const v1::ReplicaStatus& replica) {
  if (replica.leading()) return "leader";
  return replica.votes() ? "voter" : "no vote";
}

std::string DescribeOwnReplica(const v1::ClusterView& view, uint32_t shard) {
  for (const v1::Member& member : view.members()) {
    if (member.node_id() != view.node_id()) continue;
    for (const v1::ReplicaStatus& replica : member.status().replicas()) {
      if (replica.shard() != shard) continue;
      return absl::StrCat(RoleInShard(replica), ", term ", replica.term(), ", applied ",
                          replica.applied_index(), ", committed ", replica.commit_index(),
                          ", stored ", replica.last_index(), ", led by node ",
                          view.leaders(static_cast<int>(shard)));
    }
  }
  return "not started";
}

}  // namespace

std::string DescribeView(const v1::ClusterView& view, const std::set<uint32_t>& shards) {
  std::string text;
  for (const uint32_t shard : shards) {
    absl::StrAppend(&text, "shard ", shard, ": ", DescribeOwnReplica(view, shard), "\n");
  }
  absl::StrAppend(&text, "members, version ", view.version(), ":\n");
  for (const v1::Member& member : view.members()) {
    absl::StrAppend(&text, "  node ", member.node_id(), ": ", v1::MemberState_Name(member.state()),
                    ", disk ", absl::Hex(member.disk_id()),
                    member.connected() ? ", connected" : ", not connected",
                    member.problem().empty() ? "" : ": ", member.problem(), "\n");
  }
  return text;
}

std::string LastLogLines(std::string_view log) {
  const std::vector<std::string> lines = absl::StrSplit(std::string(log), '\n', absl::SkipEmpty());
  std::string text = "log:\n";
  for (size_t i = lines.size() - std::min(lines.size(), kLogLinesShown); i < lines.size(); ++i) {
    absl::StrAppend(&text, "  ", lines[i], "\n");
  }
  return text;
}

}  // namespace holdfast::testing

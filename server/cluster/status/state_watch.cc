#include "server/cluster/status/state_watch.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/mutant.h"

namespace holdfast {
namespace {

// State hashes by the index of the entry.
std::map<uint64_t, uint64_t> StatesOf(const v1::ReplicaStatus& replica) {
  std::map<uint64_t, uint64_t> states;
  // 0: an older build, which does not tell.
  if (replica.state_hash() != 0) states[replica.applied_index()] = replica.state_hash();
  if (replica.marked_index() != 0) states[replica.marked_index()] = replica.marked_hash();
  return states;
}

const v1::ReplicaStatus* Find(const v1::NodeStatus& node, uint32_t shard) {
  const auto& replicas = node.replicas();
  const auto found = std::find_if(replicas.begin(), replicas.end(),
                                  [&](const auto& replica) { return replica.shard() == shard; });
  return found == replicas.end() ? nullptr : &*found;
}

}  // namespace

std::string DifferenceFromMajority(const v1::NodeStatus& own,
                                   const std::vector<v1::NodeStatus>& others, size_t members,
                                   const PlacementTable& table) {
  for (const v1::ReplicaStatus& replica : own.replicas()) {
    size_t keepers = members;
    if (replica.shard() < table.rows.size() && !MutantIs(Mutant::kMajorityOfAllMembers)) {
      const PlacementRow& row = table.rows[replica.shard()];
      // A forced recovery gives entries of the same number another content.
      if (row.is_open() || GenerationOf(Term(replica.term())) != row.generation) continue;
      // One learner does not outvote a lone voter.
      keepers = std::max<size_t>(row.voters.size(), 2);
    }
    for (const auto& [index, hash] : StatesOf(replica)) {
      std::map<uint64_t, size_t> votes;
      for (const v1::NodeStatus& other : others) {
        const v1::ReplicaStatus* const theirs = Find(other, replica.shard());
        if (theirs == nullptr ||
            GenerationOf(Term(theirs->term())) != GenerationOf(Term(replica.term())))
          continue;
        const std::map<uint64_t, uint64_t> states = StatesOf(*theirs);
        if (const auto state = states.find(index); state != states.end()) ++votes[state->second];
      }
      for (const auto& [other_hash, count] : votes) {
        if (other_hash == hash || 2 * count <= keepers) continue;
        return absl::StrCat("shard ", replica.shard(), ": after entry ", index,
                            " this copy has state ", absl::Hex(hash, absl::kZeroPad16), ", and ",
                            count, " of ", keepers, " members have ",
                            absl::Hex(other_hash, absl::kZeroPad16));
      }
    }
  }
  return "";
}

}  // namespace holdfast

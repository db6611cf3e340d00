#include "server/cluster/moves/replica_role.h"

#include <algorithm>
#include <utility>

#include "base/mutant.h"

namespace holdfast {

ReplicaRole RoleOfReplica(const ReplicaCase& now) {
  const PlacementRow& row = now.row;
  std::vector<NodeId> copies;
  for (const NodeId voter : row.voters) {
    if (!std::ranges::binary_search(row.incoming, voter)) copies.push_back(voter);
  }
  // Learners come last, because they may be standbys in another region.
  copies.insert(copies.end(), now.learners.begin(), now.learners.end());
  const bool keeps_copy = std::erase(copies, now.self) > 0;
  const bool drops_early = MutantIs(Mutant::kDropBeforeRowCloses);
  const bool is_welcome =
      keeps_copy || now.was_learner || (drops_early ? row.HasVoter(now.self) : row.Names(now.self));
  const uint32_t generation = now.generation.value_or(row.generation);
  // A forced recovery has made this replica the shard's only voter, and the row does not know yet.
  const bool is_recovered = generation > row.generation;
  const bool is_unwanted = !is_welcome && (!row.is_open() || drops_early);
  const bool drops = !is_recovered && (is_unwanted || generation < row.generation);
  return {.role = {.is_placed = true,
                   .has_copy = (keeps_copy || is_recovered) && now.is_in_group && !drops,
                   .others = std::move(copies)},
          .is_welcome = is_welcome,
          .drops = drops};
}

}  // namespace holdfast

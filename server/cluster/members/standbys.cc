#include "server/cluster/members/standbys.h"

#include "base/mutant.h"

namespace holdfast {

std::vector<NodeId> StandbysOf(const MembersView& members) {
  std::vector<NodeId> standbys;
  for (const auto& [node, member] : members.members) {
    if (member.is_standby && member.disk != DiskId()) standbys.push_back(node);
  }
  return standbys;
}

bool IsFence(const PeerChange& change, const MembersView& members) {
  if (change.kind != PeerChange::Kind::kRefused) return false;
  if (MutantIs(Mutant::kAnyRefusalFences)) return true;
  return change.superseded_by != ReplicaId() &&
         change.superseded_by == members.ReplicaOf(change.node);
}

}  // namespace holdfast

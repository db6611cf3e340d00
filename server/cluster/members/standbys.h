// The standbys of a cluster, and the fence that one of them raises when it takes over.
//
// `cluster recover --fence` makes a standby reject its old cluster's greetings as SUPERSEDED. A
// node of that cluster then stores a mark, and never starts again on its data. So that a region
// which regains power runs no old jobs first, a starting node waits for its standbys before it
// campaigns.
//
// Pure. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_MEMBERS_STANDBYS_H_
#define HOLDFAST_SERVER_CLUSTER_MEMBERS_STANDBYS_H_

#include <cstdint>
#include <vector>

#include "base/types.h"
#include "replication/transport/peer_types.h"
#include "server/cluster/members/membership.h"

namespace holdfast {

// How long a starting node waits for standbys that do not respond.
inline constexpr int64_t kAwaitStandbysMicros = 10'000'000;

// The standbys that have joined, ascending.
std::vector<NodeId> StandbysOf(const MembersView& members);

// Whether the change says that a standby of this cluster has taken over from it. Only a node that
// took itself for a standby says so. Its role in `members` does not matter, because the link may
// have broken just after a promotion or a demotion.
bool IsFence(const PeerChange& change, const MembersView& members);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MEMBERS_STANDBYS_H_

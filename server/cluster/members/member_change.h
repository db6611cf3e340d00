// What an operator's command, or a node that joins, makes of the table of members.
//
// Pure. Each change that is there already changes nothing, so all may be repeated.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_CLUSTER_MEMBERS_MEMBER_CHANGE_H_
#define HOLDFAST_SERVER_CLUSTER_MEMBERS_MEMBER_CHANGE_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"

namespace holdfast {

// A payload of the status of a refusal that is about one field of the request: its name.
inline constexpr char kRefusedField[] = "holdfast/refused-field";

struct MemberChange {
  enum class Kind : uint8_t {
    kAdd,      // invites the node to come with an empty disk: a voter once it has caught up
    kRemove,   // takes it out of all groups
    kReplace,  // its disk is lost: invites it to come with another one
    kPromote,  // a learner is to vote
    kMove,     // it is reached at another address
    kJoin,     // an invited node has come with this disk
    kForget,   // it has left all groups
    kLevel,    // every member supports the feature level; of no node
    kDemote,   // a voter or a learner is to be a standby
  };
  Kind kind = Kind::kAdd;
  NodeId node = {};
  std::string address = {};              // kAdd, kMove, kJoin; kReplace: "" as it was
  DiskId disk = {};                      // kJoin, kForget; kReplace: 0, or only this one
  MemberState as = MemberState::kVoter;  // kAdd: kVoter or kLearner
  FeatureLevel level = kFirstLevel;      // kLevel; kJoin: the highest that the node supports
  // The shards have placement rows. Then a majority of all members means nothing, and each shard's
  // leader waits until its own step is safe.
  bool is_placed = false;
  bool as_standby = false;  // kAdd. It is then a learner, whatever `as` says
  bool is_forced = false;   // kMove: even if it costs a majority
};

// The table after the change: of the next version, or equal to `now` if it is there already.
// `up`: the nodes that are reached now. FAILED_PRECONDITION, with what to do, if it would leave
// voters of which no majority is up, or does not fit what is there; INVALID_ARGUMENT: the address
// is none.
absl::StatusOr<MembersView> Changed(const MembersView& now, const MemberChange& change,
                                    const std::set<NodeId>& up);

// A running node is cut off from its move until it restarts at the new address. FAILED_PRECONDITION
// if that costs `voters` their majority because one of them is down. Two voters that are both up
// pass, because they have no other way to move. Changed checks this unless the shards are placed.
absl::Status CheckMoveKeepsMajority(NodeId node, const std::vector<NodeId>& voters,
                                    const std::set<NodeId>& up);

// A forced recovery of shard 0 may lose changes that some nodes still have. `generation` counts
// such recoveries. A change begins with the later of the recorded table and the one that this node
// knows, and its version passes all that were given before the recovery.
const MembersView& MembersToChange(const MembersView& recorded, const MembersView& known,
                                   uint32_t generation);
uint64_t VersionPastLostMembers(uint64_t version, uint32_t generation);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MEMBERS_MEMBER_CHANGE_H_

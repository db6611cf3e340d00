// How far a switch-over is, judged by one view of the cluster.
//
// Thread-safety: immutable. Ownership: the view and the targets must outlive it.

#ifndef HOLDFAST_CLI_PLACEMENT_SWITCHOVER_STATE_H_
#define HOLDFAST_CLI_PLACEMENT_SWITCHOVER_STATE_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "proto/holdfast/placement/v1/placement.pb.h"
#include "proto/holdfast/v1/admin.pb.h"

namespace holdfast {

class SwitchoverState {
 public:
  // `view` is the response to GetCluster. `targets` are the nodes that are to vote.
  SwitchoverState(const v1::ClusterView* view, const std::set<uint64_t>* targets)
      : view_(*view), targets_(*targets) {}

  // FAILED_PRECONDITION: the switch-over is impossible, and waiting does not help.
  absl::Status CheckPossible() const;
  // Why it should not begin now, though that may pass. Empty: it can begin.
  std::string Obstacle() const;
  // What the operator may not have intended.
  std::vector<std::string> Warnings() const;

  // The targets that are still standbys.
  std::vector<uint64_t> ToPromote() const;
  // The other voters. Those that are down come first, or the rest might have no majority.
  std::vector<uint64_t> ToDemote() const;

  // What is missing until each target votes in every shard, to follow "waiting for". Empty:
  // nothing.
  std::string AwaitedPromotion() const;
  // The same, until only targets vote and lead. `placement` speaks for the nodes that are down.
  std::string AwaitedDemotion(const placement::v1::PlacementView& placement) const;

  // The targets' addresses for clients, as --endpoint takes them.
  std::string Endpoints(const placement::v1::PlacementView& placement) const;

 private:
  bool IsTarget(const v1::Member& member) const { return targets_.contains(member.node_id()); }
  bool VotesEverywhere(const v1::Member& member) const;

  const v1::ClusterView& view_;
  const std::set<uint64_t>& targets_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PLACEMENT_SWITCHOVER_STATE_H_

// The service holdfast.v1.Cluster (proto/holdfast/v1/admin.proto).
//
// Thread-safety: thread-safe. Ownership: what Parts points to outlives it.

#ifndef HOLDFAST_SERVER_CLUSTER_CLUSTER_SERVICE_H_
#define HOLDFAST_SERVER_CLUSTER_CLUSTER_SERVICE_H_

#include <functional>
#include <map>
#include <string>

#include "proto/holdfast/v1/admin.pb.h"
#include "rpc/service.h"
#include "server/cluster/cluster_admin.h"
#include "server/cluster/feature_upgrade.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/moves/placement_agent.h"
#include "server/cluster/node_report.h"
#include "server/cluster/status/cluster_monitor.h"
#include "server/engine/node/node_engine.h"

namespace holdfast {

class ClusterService final : public rpc::Service {
 public:
  struct Parts {
    ClusterAdmin* admin = nullptr;
    NodeEngine* engine = nullptr;
    NodeReporter* reporter = nullptr;
    ClusterMonitor* monitor = nullptr;
    FeatureUpgrade* upgrade = nullptr;
    PlacementAgent* placement = nullptr;
    std::string why_not_grow = {};  // empty: AddMember works
  };
  explicit ClusterService(const Parts& parts);

  void GetCluster(rpc::Call*, const v1::GetClusterRequest*, v1::ClusterView*);
  void AddMember(rpc::Call*, const v1::AddMemberRequest*, v1::ClusterView*);
  void RemoveMember(rpc::Call*, const v1::RemoveMemberRequest*, v1::ClusterView*);
  void ReplaceMember(rpc::Call*, const v1::ReplaceMemberRequest*, v1::ClusterView*);
  void PromoteMember(rpc::Call*, const v1::PromoteMemberRequest*, v1::ClusterView*);
  void DemoteMember(rpc::Call* call, const v1::DemoteMemberRequest* request,
                    v1::ClusterView* response);
  void UpdateMemberAddress(rpc::Call*, const v1::UpdateMemberAddressRequest*, v1::ClusterView*);
  void RaiseFeatureLevel(rpc::Call*, const v1::RaiseFeatureLevelRequest*, v1::ClusterView*);
  void TransferLeadership(rpc::Call*, const v1::TransferLeadershipRequest*, v1::ClusterView*);

  // Asks every node whether it would start again, and passes on the reasons of those that would
  // not. `done` is called once, on an engine thread, and must not block.
  void AskStartObstacles(std::function<void(std::map<NodeId, std::string>)> done) const;

 private:
  struct Inquiry;

  void Answer(const Inquiry& inquiry) const;
  void Change(rpc::Call* call, const MemberChange& change, v1::ClusterView* response);
  void Fill(const MembersView& members, v1::ClusterView* out) const;

  const Parts parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_CLUSTER_SERVICE_H_

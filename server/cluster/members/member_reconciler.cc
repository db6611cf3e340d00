#include "server/cluster/members/member_reconciler.h"

#include <algorithm>
#include <optional>

#include "server/cluster/members/reconciler.h"

namespace holdfast {
namespace {

// A proposed change may take so long before it is proposed again.
constexpr int64_t kChangeApartMicros = 1'000'000;

}  // namespace

bool MemberReconciler::Reconcile(ShardId shard, Group* group, const raft::Status& status,
                                 const MembersView& members, const std::set<NodeId>& up,
                                 int64_t now_micros) {
  const GroupStep step = NextStep(status, members, up, group->standbys()->CommittedASecondAgo());
  if (step == GroupStep()) return false;
  // This paces hand-overs too, because the shard accepts nothing during one.
  int64_t& changed_at = (step.change.has_value() ? changed_at_ : handed_over_at_)[shard];
  if (changed_at != 0 && now_micros - changed_at < kChangeApartMicros) return true;
  changed_at = now_micros;
  if (step.change.has_value()) {
    raft::ConfigChange change;
    change.steps.push_back(*step.change);
    group->ProposeConfigChange(change);
  } else {
    group->TransferLeadership(step.hand_over_to);
  }
  return true;
}

void MemberReconciler::ReportLeft(const std::map<ShardId, const Group*>& groups,
                                  const MembersView& members, int64_t now_micros) {
  const auto is_leaving = [](const auto& member) {
    return member.second.state == MemberState::kLeaving;
  };
  if (std::none_of(members.members.begin(), members.members.end(), is_leaving)) return;
  std::set<ReplicaId> in_use;
  for (const auto& [shard, group] : groups) {
    const std::optional<raft::Status> status = group->GetStatus();
    if (!status.has_value()) return;
    in_use.merge(ReplicasIn(status->configuration));
  }
  in_use_->Set(loop_, std::move(in_use));
  // The leader of shard 0 reports for the whole cluster: it has the table.
  const auto first = groups.find(ShardId(0));
  if (first == groups.end() || !first->second->leading()) return;
  if (now_micros - reported_at_ < kChangeApartMicros || !on_left_) return;
  for (const auto& [node, member] : members.members) {
    if (member.state != MemberState::kLeaving) continue;
    if (in_use_->MayContain(members.ReplicaOf(node))) continue;
    reported_at_ = now_micros;
    on_left_(member);
  }
}

}  // namespace holdfast

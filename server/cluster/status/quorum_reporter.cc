#include "server/cluster/status/quorum_reporter.h"

#include <algorithm>
#include <optional>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

// Voters without a leader ask one another for votes every second or two. A voter that has said
// nothing for so long is not reached.
constexpr int64_t kSilentAfterMicros = 3'000'000;

}  // namespace

QuorumWatch::View QuorumReporter::Look(const Group& group, const MembersView& members) const {
  QuorumWatch::View view = {.has_leader = false, .voters = 0, .unreached = {}};
  const std::optional<raft::Status> status = group.GetStatus();
  if (!status.has_value()) return view;
  view.voters = status->configuration.voters.size();
  for (const ReplicaId voter : status->configuration.voters) {
    const NodeId node = members.NodeOf(voter);
    const bool is_heard =
        peers_->IsConnected(node) && peers_->SilentFor(node, 0) < kSilentAfterMicros;
    if (voter != status->id && !is_heard) view.unreached.push_back(node);
  }
  std::sort(view.unreached.begin(), view.unreached.end());
  return view;
}

void QuorumReporter::Observe(ShardId shard, Group* group, LeaderClient* leader_client,
                             bool has_leader, const MembersView& members, int64_t now_micros) {
  if (has_leader && !watches_.contains(shard)) return;
  QuorumWatch::View view = {.has_leader = true, .voters = 0, .unreached = {}};
  if (!has_leader) view = Look(*group, members);
  QuorumWatch& watch = watches_[shard];
  const QuorumWatch::Change change = watch.Observe(view, now_micros);
  leader_client->SetObstacle(watch.loss());
  if (!watch.loss().empty()) {
    group->RefuseReads(absl::UnavailableError(
        absl::StrCat("shard ", shard.value(), " has no leader: ", watch.loss())));
  }
  if (shard == ShardId(0) && change != QuorumWatch::Change::kNone && on_quorum_) {
    on_quorum_({.change = change,
                .loss = watch.loss(),
                .lasted_micros = watch.lasted_micros(),
                .since_wall_micros = executor_->WallMicros() - watch.lasted_micros()});
  }
  if (has_leader) watches_.erase(shard);
}

}  // namespace holdfast

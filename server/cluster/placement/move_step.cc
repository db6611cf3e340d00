#include "server/cluster/placement/move_step.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/mutant.h"
#include "server/cluster/members/leader_balancer.h"

namespace holdfast {
namespace {

class GroupMover {
 public:
  explicit GroupMover(const MoveCase& now)
      : now_(now),
        voters_(now.status.configuration.voters.begin(), now.status.configuration.voters.end()),
        learners_(now.status.configuration.learners.begin(),
                  now.status.configuration.learners.end()) {
    // A voter without a disk is ReplicaId(). It never catches up, so the move waits for it.
    for (const NodeId node : now.row.voters) wanted_voters_.insert(now.members.ReplicaOf(node));
    for (const auto& [node, member] : now.members.members) {
      if (member.state == MemberState::kLearner && member.disk != DiskId() &&
          !now.row.HasVoter(node)) {
        wanted_learners_.insert(now.members.ReplicaOf(node));
      }
    }
  }

  MoveStep Next() const {
    const raft::Configuration& configuration = now_.status.configuration;
    if (now_.status.transferee != ReplicaId()) return {};
    // After a forced recovery, the group waits until its row has the new generation.
    if (GenerationOf(now_.status.hard_state.term) != now_.row.generation) return {};
    if (!configuration.voters_outgoing.empty()) {
      return configuration.auto_leave ? MoveStep() : LeaveJoint();
    }
    if (const std::optional<raft::ConfigStep> step = LearnerStep()) {
      if (!KnowsLatestRow()) return {};
      raft::ConfigChange change;
      change.steps.push_back(*step);
      return {.change = std::move(change)};
    }
    if (voters_ == wanted_voters_) return {.is_settled = true};
    return KnowsLatestRow() && MaySwap() ? Swap() : MoveStep();
  }

 private:
  using Kind = raft::ConfigStep::Kind;

  // nullopt: the replica's node is not heard.
  std::optional<uint64_t> VersionAt(ReplicaId replica) const {
    const auto it = now_.versions.find(now_.members.NodeOf(replica));
    return it == now_.versions.end() ? std::nullopt : std::optional(it->second);
  }
  bool FollowsRow(ReplicaId replica) const { return VersionAt(replica) >= now_.row.version; }

  template <class Counts>
  static bool IsMajority(const std::set<ReplicaId>& voters, const Counts& counts) {
    return 2 * static_cast<size_t>(std::ranges::count_if(voters, counts)) > voters.size();
  }

  // A row closes only after a majority of its voters has stored it. So a leader with an outdated
  // row hears of a later table before it can undo a finished move.
  bool KnowsLatestRow() const {
    const std::optional<uint64_t> own = VersionAt(now_.status.id);
    if (!own.has_value()) return false;
    for (const auto& [node, version] : now_.versions) {
      if (version > *own) return false;
    }
    return IsMajority(voters_, [this](ReplicaId voter) { return VersionAt(voter).has_value(); });
  }

  // 0: the replica is not heard, or not caught up.
  LogIndex HealthyMatch(ReplicaId replica) const {
    LogIndex last;
    const raft::Progress* found = nullptr;
    for (const auto& [id, progress] : now_.status.progress) {
      last = std::max(last, progress.match);
      if (id == replica) found = &progress;
    }
    if (replica == now_.status.id) return last;
    const bool is_healthy =
        found != nullptr && IsCaughtUp(*found, last, now_.recent) && VersionAt(replica).has_value();
    return is_healthy ? found->match : LogIndex();
  }

  std::optional<raft::ConfigStep> LearnerStep() const {
    for (const ReplicaId replica : learners_) {
      if (!wanted_voters_.contains(replica) && !wanted_learners_.contains(replica)) {
        return raft::ConfigStep{Kind::kRemove, replica};
      }
    }
    const auto is_missing = [this](ReplicaId replica) {
      return replica != ReplicaId() && !voters_.contains(replica) && !learners_.contains(replica);
    };
    for (const ReplicaId replica : wanted_voters_) {
      if (is_missing(replica) && (FollowsRow(replica) || MutantIs(Mutant::kTargetAddedUnaware))) {
        return raft::ConfigStep{Kind::kAddLearner, replica};
      }
    }
    for (const ReplicaId replica : wanted_learners_) {
      if (is_missing(replica) && VersionAt(replica).has_value()) {
        return raft::ConfigStep{Kind::kAddLearner, replica};
      }
    }
    return std::nullopt;
  }

  bool MaySwap() const {
    const auto is_healthy = [this](ReplicaId replica) {
      return HealthyMatch(replica) != LogIndex();
    };
    for (const ReplicaId replica : wanted_voters_) {
      if (voters_.contains(replica)) continue;
      if (!is_healthy(replica) || HealthyMatch(replica) < now_.changed_at) return false;
      // A former learner member is in the group before it knows the row.
      if (!FollowsRow(replica) && !MutantIs(Mutant::kTargetAddedUnaware)) return false;
    }
    return IsMajority(voters_, is_healthy) && IsMajority(wanted_voters_, is_healthy);
  }

  // The healthy voter that follows the row and stays: the preferred leader, or else the one with
  // the most entries. 0: there is none.
  ReplicaId NextLeader() const {
    ReplicaId best;
    LogIndex best_match;
    for (const ReplicaId replica : voters_) {
      const LogIndex match = HealthyMatch(replica);
      if (match == LogIndex() || !wanted_voters_.contains(replica) || !FollowsRow(replica))
        continue;
      if (replica == now_.members.ReplicaOf(now_.row.leader)) return replica;
      if (match <= best_match) continue;
      best = replica;
      best_match = match;
    }
    return best;
  }

  MoveStep Swap() const {
    raft::ConfigChange change;
    if (!wanted_voters_.contains(now_.status.id)) {
      if (const ReplicaId next = NextLeader(); next != ReplicaId()) return {.hand_over_to = next};
      change.transition = raft::ConfigChange::Transition::kExplicit;
    }
    for (const ReplicaId replica : wanted_voters_) {
      if (!voters_.contains(replica)) change.steps.push_back({Kind::kAddVoter, replica});
    }
    if (MutantIs(Mutant::kSwapInTwoChanges) && !change.steps.empty()) return {.change = change};
    for (const ReplicaId replica : voters_) {
      if (wanted_voters_.contains(replica)) continue;
      const bool learns = wanted_learners_.contains(replica);
      change.steps.push_back({learns ? Kind::kAddLearner : Kind::kRemove, replica});
    }
    return {.change = std::move(change)};
  }

  // If nobody can take over, the leader leaves anyway, and the new voters hold an election.
  MoveStep LeaveJoint() const {
    const ReplicaId next = voters_.contains(now_.status.id) ? ReplicaId() : NextLeader();
    if (next != ReplicaId()) return {.hand_over_to = next};
    return {.change = raft::ConfigChange()};
  }

  const MoveCase& now_;
  const std::set<ReplicaId> voters_;
  const std::set<ReplicaId> learners_;
  std::set<ReplicaId> wanted_voters_;
  std::set<ReplicaId> wanted_learners_;
};

}  // namespace

MoveStep NextMoveStep(const MoveCase& now) { return GroupMover(now).Next(); }

}  // namespace holdfast

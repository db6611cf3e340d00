#include "server/engine/routing/leader_facts.h"

#include <algorithm>
#include <memory>
#include <string>

#include "server/engine/shard/state_notices.h"

namespace holdfast {

void LeaderFacts::OnLeader(ReplicaId leader) {
  if (std::exchange(leader_, leader) == leader) return;
  ++leader_changes_;
  if (leader != ReplicaId() && parts_.holders->HasOpenHolders()) Ask();
}

void LeaderFacts::Learn(const ShardFacts& facts) {
  level_ = std::max(level_, facts.level);
  HearOfOwnLoss(parts_.holders, facts.lost_incarnation, parts_.on_lost);
}

void LeaderFacts::Ask() {
  auto request = std::make_shared<const std::string>(
      EncodeForwardRequest(false, "", {}, {}, parts_.holders->node()));
  parts_.forwarder->Forward(
      leader_, shard_, std::move(request),
      [this, changes = leader_changes_](Forwarder::Result result,
                                        std::shared_ptr<const std::string> bytes) {
        if (result == Forwarder::Result::kReplied) {
          ShardFacts facts;
          const absl::StatusOr<ExecuteResult> reply = DecodeForwardReply(std::move(bytes), &facts);
          if (reply.ok() && reply->status.ok()) return Learn(facts);
        }
        parts_.executor->RunAt(parts_.executor->MonotonicMicros() + kAskAgainMicros,
                               [this, changes] {
                                 if (changes == leader_changes_) Ask();
                               });
      });
}

}  // namespace holdfast

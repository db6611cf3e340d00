#include "server/engine/routing/leader_finder.h"

#include <algorithm>

namespace holdfast {

void LeaderFinder::OnOwnView(const Leader& leader) {
  own_ = leader;
  if (leader.replica != ReplicaId()) own_led_term_ = std::max(own_led_term_, leader.term);
  Decide();
}

void LeaderFinder::OnClaim(const Leader& leader) {
  if (leader.term < claimed_term_) return;
  claimed_ = leader;
  claimed_term_ = leader.term;
  Decide();
}

void LeaderFinder::OnDisclaim(NodeId node) {
  if (claimed_.node != node) return;
  claimed_ = {};
  Decide();
}

void LeaderFinder::Decide() {
  Leader next = own_;
  if (claimed_.node != NodeId() && claimed_.term >= own_led_term_) {
    next = claimed_;
  } else if (own_.term < claimed_term_) {
    next = {.term = claimed_term_};
  }
  if (std::exchange(leader_, next) != next) on_change_(next);
}

}  // namespace holdfast

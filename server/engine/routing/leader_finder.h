// Which node leads one shard, by this node's own replica and by what the others claim in their
// pings. The highest term that has a leader wins. A term without one hides no claim, since a
// removed or cut-off replica may stay in it. Until the first claim, the leader is exactly the own
// view.
//
// Thread-safety: loop-bound with its shard.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_LEADER_FINDER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_LEADER_FINDER_H_

#include <functional>
#include <utility>

#include "base/types.h"

namespace holdfast {

class LeaderFinder {
 public:
  struct Leader {
    Term term = {};
    NodeId node = {};  // 0: none that is known
    ReplicaId replica = {};

    bool operator==(const Leader&) const = default;
  };
  // Called when leader() has changed.
  using OnChange = std::function<void(const Leader&)>;

  explicit LeaderFinder(OnChange on_change) : on_change_(std::move(on_change)) {}

  // As the replica here knows it. Leader(): it is vacant.
  void OnOwnView(const Leader& leader);
  // Another node says that it leads.
  void OnClaim(const Leader& leader);
  // The node no longer says so, or cannot be reached.
  void OnDisclaim(NodeId node);

  const Leader& leader() const { return leader_; }

 private:
  void Decide();

  const OnChange on_change_;
  Leader own_;
  Leader claimed_;
  Leader leader_;
  // The highest terms in which each source has named a leader. Earlier leaders are deposed.
  Term own_led_term_;
  Term claimed_term_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_LEADER_FINDER_H_

// Which other nodes are connected to one loop, and for how long each has been silent.
//
// Silence counts only while this loop could have heard the node. A loop that was held up, or whose
// process was stopped, does not take the others for dead.
//
// A node has something to say, several times a second, while it leads a shard here or follows one
// that is led here. Its silence counts from then on, whichever shard it is about: a leader that has
// just taken over need not listen for the whole time once more.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_PEER_LIVENESS_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_PEER_LIVENESS_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>

#include "base/types.h"

namespace holdfast {

class PeerLiveness {
 public:
  // Tick() will be called so often; what lies further apart counts as `tick_micros`.
  explicit PeerLiveness(int64_t tick_micros) : tick_micros_(tick_micros) {}

  // --- Connections. `now_micros`: monotonic.
  void Connected(NodeId node, int64_t now_micros) { connected_at_[node] = now_micros; }
  void Disconnected(NodeId node) { connected_at_.erase(node); }
  // The node has been silent for a while, so it counts as newly connected.
  void Stumbled(NodeId node, int64_t now_micros) {
    if (IsConnected(node)) Connected(node, now_micros);
  }
  bool IsConnected(NodeId node) const { return connected_at_.contains(node); }
  // True if the node has been connected for at least `micros`.
  bool IsConnectedFor(NodeId node, int64_t micros, int64_t now_micros) const {
    const auto at = connected_at_.find(node);
    return at != connected_at_.end() && now_micros - at->second >= micros;
  }
  std::set<NodeId> ConnectedNodes() const {
    std::set<NodeId> nodes;
    for (const auto& [node, at] : connected_at_) nodes.insert(node);
    return nodes;
  }

  // --- Silence.
  void Tick(int64_t now_micros) {
    if (ticked_at_ != 0) awake_micros_ += std::min(now_micros - ticked_at_, tick_micros_);
    ticked_at_ = now_micros;
  }
  void Heard(NodeId node) { heard_at_[node] = awake_micros_; }
  // The node has something to say at present. To be called for each such node after each Tick.
  void Expect(NodeId node) {
    Expected& expected = expected_[node];
    // An election may lie between its time as a leader and that as a follower.
    if (expected.last < 0 || awake_micros_ - expected.last > kGapMicros) {
      expected.since = awake_micros_;
    }
    expected.last = awake_micros_;
  }

  // The time that counts, so far.
  int64_t now() const { return awake_micros_; }
  // For how long nothing was heard of the node; at most since `since`, a now() of before, or since
  // it is expected to say something.
  int64_t SilentFor(NodeId node, int64_t since) const {
    const auto expected = expected_.find(node);
    if (expected != expected_.end() && awake_micros_ - expected->second.last <= kGapMicros) {
      since = std::min(since, expected->second.since);
    }
    const auto heard = heard_at_.find(node);
    const int64_t from = heard == heard_at_.end() ? since : std::max(heard->second, since);
    return awake_micros_ - from;
  }

 private:
  static constexpr int64_t kGapMicros = 3'000'000;
  struct Expected {
    int64_t since = 0;
    int64_t last = -1;  // -1: never
  };

  const int64_t tick_micros_;
  std::map<NodeId, int64_t> connected_at_;
  int64_t ticked_at_ = 0;
  int64_t awake_micros_ = 0;
  // A row for each node that ever was heard, or expected.
  std::map<NodeId, int64_t> heard_at_;
  std::map<NodeId, Expected> expected_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_PEER_LIVENESS_H_

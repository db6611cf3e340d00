// The connections between the nodes, as PeerTransport has them: each node dials each other one.
//
// A stream delivers in order and at most once. Across a cut, data waits, and the connection breaks
// if the cut lasts. Only Raft messages are also lost, reordered and repeated one by one. Between
// regions, each shard has its own streams.
//
// Thread-safety: thread-compatible. Ownership: the cluster owns it.

#ifndef HOLDFAST_TESTS_SIM_SCALE_LINKS_H_
#define HOLDFAST_TESTS_SIM_SCALE_LINKS_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/prng.h"
#include "base/types.h"
#include "replication/transport/peer_types.h"

namespace holdfast::sim::scale {

class Cluster;

enum class Stream : uint8_t { kRaft, kForward, kReplies, kSnapshot, kSnapshotAnswers };

// One connection in its lifetime.
struct Connection {
  NodeId from = {};  // has dialed
  NodeId to = {};
  uint64_t number = 0;  // 0: there is none
};

class Links {
 public:
  // Until when each kind of bad weather lasts.
  struct Weather {
    int64_t loss_until = 0;
    int64_t delay_until = 0;
    int64_t echo_until = 0;
    bool has_old_nodes = false;  // they know neither detours nor checks of disks
  };

  // Holds up one shard's Raft messages to a node from the other region.
  struct Jam {
    int64_t stalled_until = 0;
    int64_t slow_until = 0;
    int64_t slow_by = 0;
  };

  explicit Links(Cluster* cluster);

  Connection Find(NodeId from, NodeId to) const;
  // Runs `arrive` on the receiver's loop of `shard`, unless the connection breaks first. Replies
  // and answers travel towards the node that has dialed.
  void Carry(const Connection& connection, Stream stream, ShardId shard, Task arrive);
  // All messages are for shards of one loop. False: there is no connection.
  bool SendRaft(NodeId from, NodeId to, std::vector<PeerEnvelope> messages);
  // The node's replica begins again. If messages echo, some of its former life now arrive.
  void Haunt(NodeId node, ShardId shard);

  // The node has started, or knows other members: it dials and hangs up to match them.
  void Redial(NodeId node);
  enum class Exit : uint8_t { kNoticed, kSilent };
  void OnExit(NodeId node, Exit exit);
  // Nothing passes between the two for `span`.
  void Cut(NodeId one, NodeId other, int64_t span);
  void Break(NodeId from, NodeId to);
  // Breaks the connection, and lets every later dial fail.
  void Refuse(NodeId from, NodeId to);
  // From now on, a node of another cluster has this node's address, and rejects every handshake.
  // `superseded_by`: as in PeerChange. REQUIRES: the node is down for good.
  void PutStranger(NodeId node, ReplicaId superseded_by) { strangers_[node] = superseded_by; }
  Weather& weather() { return weather_; }
  Jam& jam(NodeId to, ShardId shard) { return jams_[{to, shard}]; }

  // Whether the two could talk at all times from `since` on.
  bool WereConnected(NodeId one, NodeId other, int64_t since) const;
  // Frames that the node has sent.
  uint64_t sent(NodeId node) const { return sent_[node.value()]; }

 private:
  struct Link {
    uint64_t number = 0;
    bool is_dialing = false;
    bool is_orphan = false;  // the other end is gone, and has not said so
    bool is_doomed = false;  // a timeout is running
    bool is_refused = false;
    int64_t cut_until = 0;
    int64_t sound_since = 0;
    std::array<int64_t, 5> busy_until = {};  // by Stream
    std::map<std::pair<Stream, ShardId>, int64_t> far_busy_until = {};
  };
  struct Past {
    NodeId from;
    PeerEnvelope envelope;
  };

  Link& At(NodeId from, NodeId to) { return links_[from.value() * width_ + to.value()]; }
  const Link& At(NodeId from, NodeId to) const {
    return links_[from.value() * width_ + to.value()];
  }
  bool AreFarApart(NodeId one, NodeId other) const;
  void Dial(NodeId from, NodeId to, int64_t pause);
  bool Greet(NodeId from, NodeId to);
  void TimeOut(const Connection& connection, int64_t span);
  void Remember(NodeId from, NodeId to, const PeerEnvelope& envelope);
  void DeliverLate(NodeId to, Past past, int64_t span);

  Cluster* const cluster_;
  const size_t width_;
  Prng random_;
  std::vector<Link> links_;
  std::vector<uint64_t> sent_;
  uint64_t connections_ = 0;
  Weather weather_;
  std::map<std::pair<NodeId, ShardId>, Jam> jams_;
  std::map<NodeId, ReplicaId> strangers_;
  // A sample of what was sent to each replica.
  std::map<std::pair<NodeId, ShardId>, std::vector<Past>> past_;
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_LINKS_H_

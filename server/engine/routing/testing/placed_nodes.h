// Nodes of a placed cluster with one shard, joined by a network that takes a millisecond.
//
// No log is replicated: each node has a state of its own, and only that of the leader counts. So
// every other node is as one without a replica. Node n is also replica n. Node 1 leads at first.
//
// Thread-safety: thread-compatible. No call is made from within a task.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_TESTING_PLACED_NODES_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_TESTING_PLACED_NODES_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/engine/routing/forward/forward_server.h"
#include "server/engine/routing/forward/forwarder.h"
#include "server/engine/routing/forward/request_kind.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {

class PlacedNodes {
 public:
  explicit PlacedNodes(uint64_t nodes);
  ~PlacedNodes();

  // From 1.
  TestNode& node(uint64_t n) { return *at(n).node; }
  // The watches that the node keeps for others.
  std::atomic<size_t>& watches(uint64_t n) { return at(n).watches; }
  // How often the node has learned of its loss.
  int losses(uint64_t n) { return at(n).losses; }
  // How many requests of that kind were sent so far.
  size_t sent(RequestKind kind) { return sent_[kind]; }

  void RunFor(int64_t millis);
  // The leader stops, node n leads, and all are told.
  void Lead(uint64_t n);
  // While a node is cut off, its open requests and those to it end with kUnknown, and new ones with
  // kNotSent.
  void CutOff(uint64_t n) { at(n).is_cut_off = true; }
  void Reconnect(uint64_t n) { at(n).is_cut_off = false; }

 private:
  struct Member final : Forwarder {
    void Forward(ReplicaId to, ShardId shard, std::shared_ptr<const std::string> request,
                 Done done) override;
    ReplicaId ReplicaOfNode(NodeId id) const override { return ReplicaId(id.value()); }

    PlacedNodes* owner = nullptr;
    uint64_t number = 0;
    bool is_cut_off = false;
    int losses = 0;
    std::atomic<size_t> watches{0};
    std::unique_ptr<TestNode> node;
    std::optional<ForwardServer> server;
  };
  struct Call {
    Member* from = nullptr;
    Member* to = nullptr;
    std::shared_ptr<const std::string> request = nullptr;  // nullptr: delivered
    std::shared_ptr<const std::string> reply = nullptr;
    Forwarder::Done done = nullptr;
  };

  Member& at(uint64_t n) { return *members_[n - 1]; }
  // True if the call has ended.
  static bool Carry(const std::shared_ptr<Call>& call);

  std::vector<std::unique_ptr<Member>> members_;
  std::list<std::shared_ptr<Call>> calls_;
  std::map<RequestKind, size_t> sent_;
  uint64_t leader_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_TESTING_PLACED_NODES_H_

// Hides a broken link from one loop: what cannot go directly goes through another node.
//
//   PeerLoop ◀──▶ Detours ◀──▶ PeerTransport ──▶ relay's Detours ──▶ target's Detours ──▶ PeerLoop
//
// Raft messages, requests and snapshots all travel as forwarded requests then. A relay may use a
// detour itself. A node of an older version refuses them, and so is no relay and no target.
//
//   direct ──breaks──▶ lost ──a relay passes a probe──▶ detour ──a probe fails──▶ lost
//      │                                                  ▲
//      └──silent for a second, while a relay answers──────┘
//
// The transport keeps dialing, and the direct link takes over as soon as it is up. A target that is
// slow on every way never loses its link. While the route changes, requests end as kUnknown.
//
// Bounds: kMessageBytesMax of Raft messages in flight for each target. Those with entries may take
// half of it. Three probes at a time look for a detour, up to 8 s apart.
// Thread-safety: loop-bound. Ownership: Parts outlive it, and it outlives the tasks of the loop.

#ifndef HOLDFAST_SERVER_CLUSTER_DETOURS_DETOURS_H_
#define HOLDFAST_SERVER_CLUSTER_DETOURS_DETOURS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "replication/transport/peer_transport.h"
#include "server/cluster/detours/detour_codec.h"
#include "server/cluster/members/membership.h"

namespace holdfast {

class Detours final : public PeerLinks, public PeerHandler {
 public:
  static constexpr size_t kMessageBytesMax = 16 << 20;

  struct Parts {
    NodeId self = {};
    ShardId shard = {};  // any of this loop, for the probes
    Executor* executor = nullptr;
    PeerHandler* handler = nullptr;
    // A link has been broken for two seconds while a detour works, or that has ended: then `via` is
    // 0. May be empty.
    std::function<void(NodeId node, NodeId via)> on_broken_link = nullptr;
  };

  explicit Detours(Parts parts) : parts_(std::move(parts)) {}

  // Before anything else.
  void Attach(PeerLinks* direct) { direct_ = direct; }
  void SetMembers(const MembersView& members);
  // To be called four times a second.
  void Tick();

  // --- PeerLinks, for the handler.
  void Send(NodeId to, std::vector<PeerEnvelope> messages) override;
  void Forward(NodeId to, ShardId shard, std::shared_ptr<const std::string> request,
               ForwardDone done) override;
  SnapshotSend SendSnapshot(NodeId to, SnapshotPart part) override;
  void AnswerSnapshot(NodeId to, ShardId shard, std::string answer) override;
  void HangUp(NodeId to, const std::string& why) override { direct_->HangUp(to, why); }

  // --- PeerHandler, for the transport.
  void OnMessages(NodeId from, std::vector<PeerEnvelope> messages) override;
  void OnUnreachable(ShardId shard, ReplicaId replica) override;
  void OnPeerChange(const PeerChange& change) override;
  void OnForward(NodeId from, ShardId shard, std::shared_ptr<const std::string> request,
                 ForwardReply reply) override;
  void OnSnapshotPart(NodeId from, SnapshotPart part, std::shared_ptr<void> credit) override;
  void OnSnapshotAnswer(NodeId from, ShardId shard, std::string answer) override;
  void OnSnapshotStream(NodeId to, SnapshotStream event) override;

 private:
  // Times are in ticks, so that a loop that was held up concludes nothing.
  struct Route {
    NodeId node = {};
    ReplicaId replica = {};  // 0: it is no member
    bool is_direct = false;
    NodeId via = {};  // while it is direct: a relay that stands by
    int via_ticks = 0;
    bool is_reported = false;  // by on_broken_link
    int silent_ticks = -1;     // since the first direct request without a response. -1: none
    int probe_ticks = -1;      // since the probe of `via` was sent. -1: it is back
    int searches = 0;
    int rest_ticks = 0;
    NodeId last_tried = {};
    bool sends_parts_by_detour = false;
    size_t message_bytes = 0;
    std::map<uint64_t, ForwardDone> asked = {};  // through `via`

    bool is_detour() const { return !is_direct && via != NodeId(); }
  };

  Route& RouteTo(NodeId node);
  void Heard(Route* route);
  void Reroute(Route* route, NodeId via);
  void WatchDirect(Route* route);
  void WatchDetour(Route* route);
  void Search(Route* route);
  void TryRelay(Route* route, NodeId via);

  std::shared_ptr<const std::string> Wrap(const Route& route, DetourCargo cargo,
                                          std::string_view bytes) const;
  // Sends it by the present route. The result is the target's.
  void Carry(Route* route, ShardId shard, std::shared_ptr<const std::string> wrapped,
             ForwardDone done);
  void SendByDetour(Route* route, const std::vector<PeerEnvelope>& messages);
  void Relay(DetourRequest request, ShardId shard, std::shared_ptr<const std::string> wrapped,
             ForwardReply reply);
  void Unload(const DetourRequest& request, ShardId shard, ForwardReply reply);

  const Parts parts_;
  PeerLinks* direct_ = nullptr;
  ReplicaId own_replica_;
  std::map<NodeId, Route> routes_;  // one for each node that ever was a member
  uint64_t requests_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_DETOURS_DETOURS_H_

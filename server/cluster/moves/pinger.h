// Exchanges pings with the other members, and keeps what they last said.
//
// Each pair makes one exchange a second. The node with the lower id begins it, and the other one
// steps in after 1.5 s. A node is up while it is connected and was heard within 3 s. Time in which
// this loop was held up does not count.
//
// Bounds: one ping in flight per peer, besides a survey's. Prompt pings go out in rounds, at most
// about 330 pings a second.
// Thread-safety: loop-bound. Ownership: Parts outlive it, and it outlives the tasks of the loop.

#ifndef HOLDFAST_SERVER_CLUSTER_MOVES_PINGER_H_
#define HOLDFAST_SERVER_CLUSTER_MOVES_PINGER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/executor.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/moves/paced_task.h"
#include "server/cluster/moves/ping_codec.h"
#include "server/cluster/placement/cluster_facts.h"
#include "server/engine/routing/forward/forwarder.h"

namespace holdfast {

class Pinger {
 public:
  static constexpr int64_t kTickMicros = 250'000;
  static constexpr int64_t kSilentMicros = 3'000'000;

  struct Options {
    NodeId self = {};
    uint64_t incarnation = 0;
    std::string zone = {};
    std::string client_address = {};
    uint32_t shards = 0;
  };
  struct Parts {
    Executor* loop = nullptr;
    Forwarder* forwarder = nullptr;
    std::function<void(NodeId)> on_heard = nullptr;
    // The node's liveness, versions, leads or wish for reports have changed, or it has left.
    std::function<void(NodeId)> on_change = nullptr;
    std::function<void()> on_report = nullptr;
  };
  // What a peer last said, besides its NodeFacts.
  struct Said {
    ReplicaId replica = {};  // 0: its disk is being replaced
    uint64_t placement_version = 0;
    uint64_t members_version = 0;
    bool plans = false;
    std::vector<LedShard> leads = {};

    bool operator==(const Said&) const = default;
  };

  Pinger(const Options& options, Parts parts);

  // --- What this node says. Below kLevelOfPlacement it only replies.
  void SetMembers(const MembersView& members);
  void SetDisk(const DiskFacts& disk);
  void SetPlacementVersion(uint64_t version);
  // A change prompts all peers.
  void SetLeads(std::vector<LedShard> leads);
  // Planners get it for the next two seconds.
  void SetReport(ReplicaReport report);
  // Forgets all reports, and asks for one with every ping from now on.
  void BeginPlanning();
  void EndPlanning() { own_.plans = false; }

  // --- Sending.
  // To be called every kTickMicros.
  void Tick();
  // Pings the node soon.
  void Prompt(NodeId node);
  void PromptAll();
  void PromptPlanners();
  // Asks each peer that may answer for a new report, and returns their number. `done` is called for
  // each as the transport answers, with NodeId() if no report came.
  size_t AskForReports(const std::function<void(NodeId)>& done);
  void Stop() { stopped_ = true; }

  // --- Receiving.
  void OnConnected(NodeId node);
  void OnDisconnected(NodeId node);
  void OnRequest(NodeId from, Ping ping);
  enum class Occasion : uint8_t { kRoutine, kSurvey };
  std::shared_ptr<const std::string> ReplyTo(NodeId node, Occasion occasion);

  // --- What is known.
  // Of any member, this one included.
  void SetAilments(NodeId node, const Ailments& ailments);
  // With the replicas as they were last reported. The reference stays valid.
  const ClusterFacts& Facts();
  // nullptr: the node is not up, or it is this one.
  const Said* SaidBy(NodeId node) const;
  std::vector<NodeId> PeersUp() const;
  bool HasPlanner() const;
  // Whether every member has reported since BeginPlanning, or has been down for kSilentMicros.
  bool HasAllReports() const;

 private:
  struct Peer {
    Said said = {};
    bool is_up = false;
    bool is_prompted = false;
    bool has_reported = false;
    // Of the latest ping and report that were taken.
    uint64_t incarnation = 0;
    uint64_t sequence = 0;
    uint64_t report_sequence = 0;
    // By awake_micros_.
    int64_t changed_at = 0;
    std::optional<int64_t> heard_at = std::nullopt;
    // By the monotonic clock.
    int64_t exchanged_at = 0;
    int64_t sent_at = 0;
    uint64_t in_flight = 0;  // the request's sequence; 0: none
  };

  std::shared_ptr<const std::string> Encode(Peer* peer, Occasion occasion);
  void Replace(NodeId node, ReplicaId replica);
  bool MaySend(NodeId node, const Peer& peer) const;
  void Send(NodeId node, Peer* peer);
  void SendPrompted();
  // False: the reply is no ping, or the node has another disk by now.
  bool OnReply(NodeId node, ReplicaId replica, const std::shared_ptr<const std::string>& reply);
  void Take(NodeId node, Peer* peer, Ping ping);
  // True if the node has come up or gone down.
  bool Judge(NodeId node, Peer* peer);

  const Options options_;
  const Parts parts_;
  PacedTask prompts_;
  Ping own_;  // without a report
  std::optional<int64_t> reported_at_;
  bool may_send_ = false;
  bool stopped_ = false;

  int64_t ticked_at_ = 0;
  int64_t awake_micros_ = 0;
  int64_t own_changed_at_ = 0;              // as Peer::changed_at
  std::map<NodeId, int64_t> connected_at_;  // by awake_micros_
  std::map<NodeId, Peer> peers_;            // the other members that have joined
  ClusterFacts facts_;                      // of peers_ and this node
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_MOVES_PINGER_H_

// One shard's commands, wherever it leads: executes them here if this node leads the shard, passes
// them to the node that does otherwise, and keeps each until its outcome is known.
//
//                             ┌─ this node leads ──▶ Shard
//   Router ──▶ LeaderClient ──┤                        │ given back: leads no more
//                   ▲         └─ another ──▶ Forwarder ─▶ its ForwardServer
//                   └── not executed, or nobody knows: again ──┘
//
// Exactly once. What may have been executed is sent again under the same identity: the caller's own
// request id, or a number in a session that this client opens in the shard when it first needs one.
// So a change of the leader is seen as latency. Only what is not decided within
// Options::wait_micros is answered: UNAVAILABLE if it was certainly not executed, else UNKNOWN.
// While this node leads, commands go to the shard as they are, without a session.
//
// In order. Commands are executed in the order of Submit, apart from what the shard's bulk
// scheduler lets pass. When one must be tried again, nothing more is sent until all that are in
// flight have an answer; then the client goes on from the oldest. Those in flight cannot overtake
// it: the local shard gives them back too, and another leader finds them out of turn
// (forward/forward_chains.h).
//
// A reserve that finds nothing waits on this node for an offer; then it asks the leader again. The
// offer comes from the local replica, which learns of every job.
//
// In a placed cluster the local replica may be vacant or behind, and counts only while it leads.
// Offers then come from QueueWatcher, the shard's level and this node's loss from LeaderFacts, and
// ended leases from the leader's LeaseNotifier. The same goes for a replica on a failing disk.
//
// A shard that has stalled (stall_watch.h) for as long as a command would wait gets no new ones.
//
// Bounds: Options. What waits is further bounded by its permits (Admission).
// Thread-safety: loop-bound with its shard. Ownership: Parts outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_LEADER_CLIENT_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_LEADER_CLIENT_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/engine/hand_out.h"
#include "server/engine/routing/forward/forward_codec.h"
#include "server/engine/routing/forward/forwarder.h"
#include "server/engine/routing/leader_facts.h"
#include "server/engine/routing/lease_notifier.h"
#include "server/engine/routing/queue_watcher.h"
#include "server/engine/routing/shard_reader.h"
#include "server/engine/routing/shard_role.h"
#include "server/engine/routing/stall_watch.h"
#include "server/engine/shard/command_source.h"
#include "server/engine/shard/holder_registry.h"
#include "server/engine/shard/shard.h"

namespace holdfast {

class LeaderClient final : public CommandSource {
 public:
  struct Options {
    ShardId shard;
    ReplicaId self;
    int64_t wait_micros = 10'000'000;  // for an outcome, while leaders change
    int64_t retry_micros = 20'000;     // the pause after a refusal
    // Commands that are sent and not answered. Below Settings::session_outcomes_max.
    size_t in_flight_max = 1024;
    size_t reserves_max = 100'000;  // that wait for an offer or an answer of the leader
  };
  struct Parts {
    Executor* executor = nullptr;
    Shard* shard = nullptr;
    HolderRegistry* holders = nullptr;
    Forwarder* forwarder = nullptr;           // nullptr: there are no other nodes
    std::function<void()> on_lost = nullptr;  // as Shard::Parts::on_lost
  };

  LeaderClient(const Options& options, const Parts& parts);

  Shard* shard() const { return parts_.shard; }
  ReplicaId leader() const { return leader_; }
  // The shard's feature level, as far as this node knows. At least kOldestServedLevel, because a
  // leader below that accepts no client's command.
  FeatureLevel level() const;
  ShardReader* reader() { return &reader_; }
  StallWatch* stalls() { return &stalls_; }
  // How many reserves of this node wait for the queue. At the leader, a watch counts as one.
  size_t WaitersFor(std::string_view queue);

  // What this node has of the shard. Told when it changes.
  void SetRole(const ShardRole& role);
  const ShardRole& role() const { return given_role_; }
  // The nodes whose replicas may be far behind because of their disks. If this node is among them,
  // it serves as if it had no replica. To be called regularly while there are any.
  void SetFailingNodes(const std::set<NodeId>& nodes);
  // Whether reserves wait for offers in the QueueWatcher, and not in the shard.
  bool IsRemote() const { return role_.is_placed && leader_ != options_.self; }

  void Submit(Submission submission);
  void Reserve(WaiterPtr waiter);
  // Answers an offer_only waiter with kOk once a job of its queues may be ready, also if one is
  // now.
  void WaitForOffer(WaiterPtr waiter);
  void CancelReserve(ReserveId id);
  // Reserves do not wait any more. Tell the shard, too.
  void Drain();
  // The node ends: answers everything, what is not known with UNKNOWN. Before the shard's Stop.
  void Stop();

  // The replica that leads the shard, as far as this node knows; ReplicaId(): none. Told when it
  // changes.
  void OnLeader(ReplicaId leader);
  // Why no node can lead the shard at present, such as "2 of 3 members cannot be reached"; "":
  // nothing is known. Meanwhile commands that were certainly not executed are refused with it, and
  // so are waiting reserves.
  void SetObstacle(const std::string& why);
  bool has_obstacle() const { return !obstacle_.empty(); }

  // Whether a command of SubmitReturn has no outcome yet. From any thread.
  bool is_returning() const { return returns_in_flight_ > 0; }
  // How many commands have gone to another node, without their repeats. From any thread.
  uint64_t forwarded() const { return forwarded_.load(std::memory_order_relaxed); }

  // --- CommandSource.
  void SubmitReturn(const Command& command) override;
  void OnLeading() override;
  void Return(Submission submission) override;
  void Return(WaiterPtr waiter) override;
  void OnLeaseEnded(const EndedLease& lease) override;

 private:
  // Numbered as they come. A call keeps its number when the shard gives it back.
  struct Call {
    std::string command;
    ExecuteDone done;
    Admission::Permit permit;
    int64_t deadline_micros = 0;
    uint64_t session = 0;  // which of this client's sessions; 0: none (yet)
    uint64_t sequence = 0;
    uint64_t attempt = 0;
    int64_t sent_micros = 0;  // of the latest attempt
    int64_t first_sent_micros = 0;
    ReplicaId sent_to;
    bool is_sent = false;         // the latest attempt is under way
    bool maybe_executed = false;  // by an earlier one
  };
  using Calls = std::map<uint64_t, Call>;

  void FollowRole();
  void FollowLeader(bool was_remote);
  void Probe(StallWatch::ProbeDone done);

  void Begin(Submission submission);
  void Keep(Submission submission);
  void Pump();
  void PumpLater();
  bool MaySend();
  ChainLink NextLink();
  bool Send(Calls::iterator it);
  void SendTo(std::string request, ExecuteDone done);
  void NoteSetback(std::string why);
  ExecuteResult ReadReply(std::shared_ptr<const std::string> bytes);
  bool IsInSession(const Call& call) const;
  bool Identify(Call* call);
  void OpenSession();
  void Answered(uint64_t number, uint64_t attempt, ExecuteResult result);
  void Retry(uint64_t number);
  void Interrupt();
  void LeaveSession(Call* call);
  void Finish(Calls::iterator it, ExecuteResult result);
  absl::Status Undecided(const Call& call) const;
  void WatchDeadlines();

  // --- Reserves while another node leads.
  void TryReserve(ReserveId id);
  void OnLoop(ReserveId id, ExecuteResult result);
  void Reserved(ReserveId id, ExecuteResult result);
  void ReserveAnew(ReserveId id, ExecuteResult refusal);
  void WaitForOffer(ReserveId id);
  void OfferCame(ReserveId id, ExecuteResult result);
  void FinishReserve(ReserveId id, ExecuteResult result);

  const Options options_;
  const Parts parts_;
  ShardRole given_role_;
  std::set<NodeId> failing_;
  ShardRole role_;  // as it is used
  ReplicaId leader_;
  std::string obstacle_;
  std::string setback_;  // why a request to the leader last failed. Only for messages
  int64_t setback_micros_ = 0;
  bool draining_ = false;
  bool stopped_ = false;

  Calls calls_;
  uint64_t calls_made_ = 0;
  absl::btree_set<uint64_t> unsent_;  // numbers of calls
  size_t in_flight_ = 0;
  bool pumping_ = false;
  bool pump_later_ = false;
  bool watching_ = false;

  ChainLink link_ = {.chain = 1};  // of the next command that is forwarded
  bool interrupted_ = false;       // the chain has ended, and the next has not begun
  bool paused_ = false;            // until the timer of PumpLater, or the next leader

  SessionId session_;  // open; SessionId(): none
  uint64_t sessions_made_ = 0;
  int64_t session_used_micros_ = 0;  // when the leader last answered in it
  uint64_t openings_ = 0;
  bool opening_ = false;
  // Of the present session.
  uint64_t sequences_made_ = 0;
  absl::btree_set<uint64_t> undecided_;  // without an answer

  absl::flat_hash_map<ReserveId, WaiterPtr> reserves_;
  std::vector<ReserveId> returned_;  // of reserves_; to be tried with the next Pump()
  ReturnPath return_path_;           // for the jobs of cancelled reserves
  std::atomic<int> returns_in_flight_{0};
  std::atomic<uint64_t> forwarded_{0};

  StallWatch stalls_;
  ShardReader reader_;
  QueueWatcher watcher_;
  LeaderFacts facts_;
  LeaseNotifier notifier_;
};

// A leader client and the executor that it is bound to.
struct LeaderClientOnLoop {
  Executor* loop = nullptr;
  LeaderClient* leader_client = nullptr;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_LEADER_CLIENT_H_

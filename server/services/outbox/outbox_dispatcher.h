// Takes a shard's outbox entries to their targets while this node leads it (queue/tables/outbox.h).
//
//   for each target shard:  read outbox entries ─▶ Deliver there ─▶ Acknowledge here ─▶ again
//
// If the cluster has standbys, Acknowledge waits until they have the delivery too
// (replication/node/standby_watch.h). A Deliver with children or cancels first waits until they
// have the source's commands.
//
// Correctness does not depend on the dispatcher's memory: the transfer's number is in the log, so a
// repeat, or a command of a former leader, changes nothing. It reaches a target only through
// Engine::Execute, so the target's shard needs no replica on this node.
//
// An outbox entry that a full queue has rejected is not sent again until a read shows room for it,
// so a wait writes nothing. Dead letters that wait for the outbox come from its LetterSender.
//
// Bounds: one transfer for each target shard, of 1000 outbox entries and about 1 MiB, or one larger
// outbox entry. Without outbox entries it never sets a timer.
// Thread-safety: loop-bound with its shard, except for the constructor.
// Ownership: the engine and the loop must have run or dropped all callbacks and tasks before the
// dispatcher is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_OUTBOX_OUTBOX_DISPATCHER_H_
#define HOLDFAST_SERVER_SERVICES_OUTBOX_OUTBOX_DISPATCHER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "base/earliest_timer.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/tables/outbox.h"
#include "server/engine/engine.h"
#include "server/engine/shard/leader_work.h"
#include "server/services/outbox/letter_sender.h"

namespace holdfast {

class OutboxDispatcher final : private LeaderWork {
 public:
  // `engine` reads the lanes of the host's shard, and sends the transfers. `cluster_id` goes into
  // the receipts of pushed jobs.
  OutboxDispatcher(LeaderWorkHost* host, Engine* engine, std::string cluster_id = {})
      : host_(host),
        loop_(host->loop()),
        engine_(engine),
        cluster_id_(std::move(cluster_id)),
        letters_(host, engine) {}

  void Start() {
    host_->Add(this);
    letters_.Start();
  }
  // No further transfer begins. REQUIRES: Start was called.
  void Stop() {
    host_->Remove(this);
    letters_.Stop();
  }

 private:
  // After a refusal, a target queue rests, and then gets few outbox entries at first. Otherwise a
  // full queue would fill its shard's log with bodies that it refuses.
  struct Backoff {
    int64_t rest_micros = 0;
    int64_t until_micros = 0;  // monotonic
    uint32_t entries_max = 1;
    // While others take the room that the target frees, it is read without a longer rest.
    uint64_t target_enqueued = 0;  // its total_enqueued at the last read; 0 after a delivery
    int64_t contended_until_micros = 0;
    // The target tries nothing after a refusal, so the lanes after this one come first next time.
    std::string refused_lane;
  };
  // The outbox entry of a lane that was rejected last.
  struct Rejected {
    uint64_t payload_bytes = 0;
    BatchId batch = {};
  };
  struct Channel {
    bool is_busy = false;
    // After a failure, every other transfer has only results and cancels, which pass a full disk.
    bool only_ends = false;
    int64_t rest_micros = 0;                              // after a transfer has failed as a whole
    int64_t until_micros = 0;                             // monotonic
    std::string last_lane;                                // the lanes take turns
    absl::flat_hash_map<std::string, Backoff> backoffs;   // by target queue
    absl::flat_hash_map<std::string, Rejected> rejected;  // by lane
    // Set while the transfer waits patiently for the standbys. Repeats that wait as an urgent one.
    std::function<void()> hurry;
  };
  struct Transfer;
  using TransferPtr = std::shared_ptr<Transfer>;

  void OnLeaderStart() override;
  void OnApplied() override;
  void OnLeaderStop() override { outbox_ = nullptr; }

  bool IsCurrent(const Transfer& transfer) const;
  // A callback for any thread. It calls `then` on the loop, unless the transfer's term has ended.
  template <class Then>
  auto OnLoop(const TransferPtr& transfer, Then then);

  void LookIn(int64_t micros);
  void Look();
  void Begin(ShardId to, Channel* channel);
  void ReadNextLane(const TransferPtr& transfer);
  // nullptr unless the lane's first outbox entry can only enter once its target has room.
  const Rejected* FindWaitForRoom(const Channel& channel, const std::string& lane) const;
  void ReadLaneIfRoom(const TransferPtr& transfer, const JobListQuery& query,
                      uint64_t payload_bytes);
  void ReadLane(const TransferPtr& transfer, const JobListQuery& query);
  void Send(const TransferPtr& transfer);
  void Deliver(const TransferPtr& transfer);
  // Calls `then` once the standbys have what `shard` has committed. Otherwise ends the transfer.
  void AfterStandbys(const TransferPtr& transfer, ShardId shard, std::function<void()> then);
  void Acknowledge(const TransferPtr& transfer, const Outcome& delivered);
  void NoteRefusals(const Transfer& transfer, const Outcome& delivered);
  void End(const Transfer& transfer, bool has_failed);

  LeaderWorkHost* const host_;
  Executor* const loop_;
  Engine* const engine_;
  const std::string cluster_id_;
  LetterSender letters_;

  uint64_t terms_ = 0;
  const Outbox* outbox_ = nullptr;  // nullptr: it does not lead
  LogTime last_departure_;          // after the last entry
  EarliestTimer timer_;
  std::map<ShardId, Channel> channels_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_OUTBOX_OUTBOX_DISPATCHER_H_

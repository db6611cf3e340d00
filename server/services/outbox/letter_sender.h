// Sends the dead letters that have waited for room in the outbox, for their turn in their group
// (queue/commands/letter_order.h) or for their push statuses (queue/model/push.h), while this node
// leads their shard.
//
// They wait among their queue's buried jobs (Job::awaits_outbox). The machine only counts them, so
// the sender pages through the buried jobs. Its command ignores any job that no longer waits.
//
// Bounds: one page of 1000 jobs at a time. A *pass* through a queue ends when it has seen all
// letters. The queue then rests, the longer the more of them must go on waiting. Without waiting
// letters the sender never sets a timer.
// Thread-safety: loop-bound with its shard, except for the constructor.
// Ownership: the engine and the loop must have run or dropped all callbacks and tasks before the
// sender is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_OUTBOX_LETTER_SENDER_H_
#define HOLDFAST_SERVER_SERVICES_OUTBOX_LETTER_SENDER_H_

#include <cstdint>
#include <map>

#include "absl/container/btree_set.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "server/engine/engine.h"
#include "server/engine/shard/leader_work.h"

namespace holdfast {

class LetterSender final : private LeaderWork {
 public:
  LetterSender(LeaderWorkHost* host, Engine* engine)
      : host_(host), loop_(host->loop()), engine_(engine) {}

  void Start() { host_->Add(this); }
  // REQUIRES: Start was called.
  void Stop() { host_->Remove(this); }

 private:
  struct Pass {
    SetKey after = {};
    uint64_t held = 0;  // letters up to there whose turn has not come
    int64_t rests_until_micros = 0;
  };

  void OnLeaderStart() override;
  void OnApplied() override { LookIn(0); }
  void OnLeaderStop() override { queues_ = nullptr; }

  // Does nothing during a round.
  void LookIn(int64_t micros);
  void EndRound(int64_t rest_micros);
  // The next queue that does not rest and whose letters have room; nullptr if there is none.
  const QueueRecord* NextQueue();
  void ReadPage();
  void Send(QueueId queue, const JobListResult& page);
  // Ends a round that has dealt with the buried jobs up to `last`, and has left `held` letters.
  void Advance(QueueId queue, SetKey last, uint64_t held, bool is_at_end);

  LeaderWorkHost* const host_;
  Executor* const loop_;
  Engine* const engine_;
  const absl::btree_set<QueueId>* queues_ = nullptr;  // nullptr: it does not lead
  bool is_in_round_ = false;                          // from its timer until its last response
  QueueId last_queue_;
  std::map<QueueId, Pass> passes_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_OUTBOX_LETTER_SENDER_H_

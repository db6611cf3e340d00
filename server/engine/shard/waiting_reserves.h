// The reserves that wait for a job at one shard: decides which may wait, and wakes them.
//
// Reserves that another node leads wait here, too, for an offer: they learn that a job is ready and
// then ask the leader.
//
// Only as many are woken as jobs can be handed out, so a wake-up that takes no job must be passed
// on. A reserve that was proposed here does so by its outcome. An offer has no outcome here: while
// its jobs are still available, it is repeated to other reserves every kOfferAgainMicros.
//
// In a placed cluster the other nodes keep watches at the leader, which are waiters for an offer.
// Watches and the leader's own reserves take turns, in order of arrival.
//
// Bounds: waiters_max reserves, shared between queues as fair_share.h says.
// Thread-safety: loop-bound with its shard. Pure: time is given.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_WAITING_RESERVES_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_WAITING_RESERVES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "queue/machine.h"
#include "server/engine/shard/proposer.h"
#include "server/engine/shard/waiter_table.h"

namespace holdfast {

class WaitingReserves {
 public:
  static constexpr int64_t kOfferAgainMicros = 10'000;
  // Offers beyond the number of jobs: a reserve over several queues may take a job elsewhere. The
  // number doubles with each repeat.
  static constexpr size_t kSpareOffers = 2;

  explicit WaitingReserves(size_t waiters_max) : waiters_max_(waiters_max) {}

  WaiterTable* table() { return &table_; }

  // Whether this reserve wants to wait, and new ones still may.
  bool MayWait(const Waiter& waiter) const;
  bool HasRoom() const { return table_.size() < waiters_max_; }
  // RESOURCE_EXHAUSTED: the table is full, or the waiter's queue or client has had its share.
  absl::Status CheckRoom(const Waiter& waiter) const;
  // Answers RESOURCE_EXHAUSTED if there is no room for it.
  void Park(WaiterPtr waiter);
  // False: this reserve does not wait here.
  bool Cancel(ReserveId id);

  // A reserve was applied. If it was woken for jobs that it may have left, the next Wake passes
  // them on.
  void Tried(const Waiter& waiter, const Outcome& outcome);
  // Wakes reserves of the queues in which jobs became available: they are proposed again, or get
  // their offer. `log_now`: the leader's log time, which is ahead of the machine's by a commit.
  // Rate tokens have accrued in between.
  void Wake(Machine* machine, Proposer* proposer, int64_t now_micros, LogTime log_now = LogTime());
  // Repeats the offers that are due.
  void OfferAgain(const Machine& machine, int64_t now_micros);
  // Makes an offer to all that wait for one, whatever is ready: they are to ask the leader again.
  void OfferToAll();
  // Answers those whose deadline has come.
  void EndLate(int64_t now_micros);
  // When to call EndLate and OfferAgain.
  int64_t NextDeadlineMicros() const {
    return std::min(table_.NextDeadlineMicros(), offer_again_micros_);
  }

  // No more reserves may wait. Those that do stay.
  void Close() { closed_ = true; }
  // Answers all of them: OK stands for "nothing is ready".
  void EndAll(const absl::Status& status);

 private:
  struct Offers {
    uint64_t jobs = 0;
    size_t spare = 0;
  };
  void MakeOffers(const std::string& queue, Offers offers, int64_t now_micros);
  void WakeForSetAside(const std::string& queue, uint64_t jobs, Proposer* proposer);
  void WakeInTurn(const std::string& queue, Offers offers, int64_t now_micros);

  const size_t waiters_max_;
  WaiterTable table_;
  std::set<std::string> passed_on_;                  // queues for the next Wake
  std::map<std::string, size_t> to_repeat_;          // by queue: the spare offers of its last round
  std::map<std::string, size_t> to_repeat_in_turn_;  // the same for WakeInTurn
  Proposer* proposer_ = nullptr;                     // of the Wake that began those rounds
  int64_t offer_again_micros_ = INT64_MAX;
  bool closed_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_WAITING_RESERVES_H_

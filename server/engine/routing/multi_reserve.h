// One reserve that takes several steps: over queues of several shards, or with a request id.
//
//   ask each shard ──remembers the id──▶ fetch its jobs ──▶ confirm them ──▶ done (replayed)
//     ▲   │  └───something is ready────▶ reserve the best ──got some──▶ done
//     │   │ nothing                            │ lost the race
//     │   ▼                                    │
//     │  wait at every shard ──deadline, drain─┼──▶ done (nothing ready)
//     └───────────┴────────────────────────────┘
//
// Waiting at several shards is for offers, not leases, so no attempt is burnt on a grant that
// nobody takes. With one shard the reserve goes there at once, and waits there.
//
// In a placed cluster, a shard that is unavailable is passed over, and watched for its return. If
// the others have no job in time, the reserve fails, since that shard may have one. A reserve with
// a request id fails at once, since that shard may remember the id.
//
// Order over shards: smallest priority, then the earliest enqueue. Each shard's jobs keep their own
// order, by priority and id. Times of enqueues are log times, so those of different shards are as
// exact as the clocks of their leaders.
//
// Thread-safety: Start and Cancel from any thread; the rest runs on the home loop, the one of
// its first shard. Ownership: shared by its own callbacks; the shards outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_MULTI_RESERVE_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_MULTI_RESERVE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/engine/engine.h"
#include "server/engine/routing/leader_client.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {

class MultiReserve : public std::enable_shared_from_this<MultiReserve> {
 public:
  // The part of the reserve that one shard is asked for.
  struct Part {
    LeaderClientOnLoop at;
    std::vector<std::string> queues;
  };
  // Gives leases back that nobody takes.
  using Return = std::function<void(const Outcome&)>;

  MultiReserve(ReserveId id, ReserveRequest request, std::vector<Part> parts, Return give_back,
               ExecuteDone done);

  void Start();
  void Cancel();

 private:
  template <class Step>
  void OnHome(Step step);
  void Ask();
  void ProspectCame(size_t part, bool is_remote, absl::StatusOr<Prospect> prospect);
  void Asked();
  // How many jobs to ask each part for; all 0 if there is nothing to be had.
  std::vector<uint32_t> Shares() const;
  // Reserves, and waits, at the only shard.
  void ReserveFromOne();
  void WaitForOffers();
  void OfferCame(uint64_t round, const ExecuteResult& result);
  void WaitNoMore();
  void EndWaiting();
  void Reserve(const std::vector<uint32_t>& shares);
  void ReserveFrom(size_t part, uint32_t max, absl::Duration wait);
  void Reserved();
  // Whether these are the jobs that an earlier call with this request id was given.
  bool IsReplay(const ExecuteResult& answer) const;
  void Confirm();
  void SendConfirmation(size_t part, const Command& command);
  void Confirmed(size_t part, ExecuteResult confirmation);
  void FinishReplayed();
  void Finish(ExecuteResult result);

  const ReserveId id_;
  const ReserveRequest request_;
  const std::vector<Part> parts_;
  const Return give_back_;
  Executor* const home_;

  // The home loop's own.
  ExecuteDone done_;
  bool cancelled_ = false;
  int64_t deadline_micros_ = 0;
  uint64_t round_ = 0;  // of waiting for offers
  bool waiting_ = false;
  // Of the present step.
  size_t left_ = 0;                     // answers that are still to come
  absl::Status status_;                 // the first failure to ask
  size_t passed_over_ = 0;              // failures to ask that the reserve can do without
  absl::Status why_passed_over_;        // the first of those, which status_ leaves out
  ExecuteResult refusal_;               // the first refusal to wait or to confirm
  std::vector<Prospect> prospects_;     // by part
  std::vector<ExecuteResult> answers_;  // by part
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_MULTI_RESERVE_H_

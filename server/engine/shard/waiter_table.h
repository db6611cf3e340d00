// The reserves of one shard that have found nothing and wait for a job, first come first served
// in each queue. A pusher's reserve goes before all others.
//
//            Park                TakeForGrant
//   (new) ─────────▶ parked ─────────────────────────▶ (the shard proposes its reserve)
//                      │  ▲                                 │ nothing was ready
//           Remove,    │  └─────────── Park ────────────────┘
//           TakeLate   ▼
//                    (gone)
//
// Bounds: waiters_max waiters; a waiter is listed under each of its queues (1..1000).
// Thread-safety: loop-bound with its shard. Pure: time is given.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_WAITER_TABLE_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_WAITER_TABLE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "base/string_hash.h"
#include "server/engine/engine.h"

namespace holdfast {

// One reserve, waiting or in an entry that is on its way. REQUIRES: its queues are distinct.
struct Waiter {
  ReserveId id;
  ReserveRequest request;
  int64_t deadline_micros = 0;  // monotonic; when to answer kNothingReady
  ExecuteDone done;
  bool cancelled = false;
  // Offer instead of grant: `done` is called with kOk and no grants once something is ready.
  bool offer_only = false;
  // Another node's: as Submission::from_peer. With offer_only, it is that node's watch.
  bool from_peer = false;

  // The table's own: where it stands in each of its queues' lists, and its age there.
  uint64_t turn = 0;
  bool parked = false;
};
using WaiterPtr = std::unique_ptr<Waiter>;

class WaiterTable {
 public:
  // Takes a waiter in. A waiter that was taken out to try and found nothing keeps its turn.
  void Park(WaiterPtr waiter);

  // Takes out the queue's longest waiter of that kind; nullptr if there is none.
  // While the table has watches, a grant must also be next in turn: a reserve of this node would
  // otherwise always be faster than the other nodes.
  WaiterPtr TakeForGrant(std::string_view queue) {
    return watches_ > 0 && IsOfferNext(queue) ? nullptr : TakeFirst(for_grants_, queue);
  }
  // Takes out a waiter with for_push; nullptr if the queue has none.
  WaiterPtr TakeForPush(std::string_view queue);
  WaiterPtr TakeForOffer(std::string_view queue) { return TakeFirst(for_offers_, queue); }
  // The same, of either kind.
  WaiterPtr TakeNext(std::string_view queue) {
    return TakeFirst(IsOfferNext(queue) ? for_offers_ : for_grants_, queue);
  }
  // Those with knows_waits: all that wait for an offer, and others until they want `jobs` jobs.
  std::vector<WaiterPtr> TakeForSetAside(std::string_view queue, uint64_t jobs);
  // That one by its id; nullptr if it is not parked.
  WaiterPtr Remove(ReserveId id);
  // One whose deadline has come; nullptr if there is none.
  WaiterPtr TakeLate(int64_t now_micros);
  WaiterPtr TakeAny();
  // All of that kind, in order of their deadlines.
  std::vector<WaiterPtr> TakeAllForGrant() { return TakeAll(/*offer_only=*/false); }
  std::vector<WaiterPtr> TakeAllForOffer() { return TakeAll(/*offer_only=*/true); }

  // INT64_MAX if none waits.
  int64_t NextDeadlineMicros() const;
  // How many wait for this queue.
  size_t CountFor(std::string_view queue) const;
  // How many of this client wait. 0 for no client.
  size_t CountFor(ClientKey client) const;
  size_t size() const { return waiters_.size(); }
  bool has_watches() const { return watches_ > 0; }
  bool any_knows_waits() const { return knowing_waits_ > 0; }

 private:
  struct Deadline {
    int64_t at_micros;
    ReserveId id;
    auto operator<=>(const Deadline&) const = default;
  };
  struct Turn {
    uint64_t turn;
    ReserveId id;
    auto operator<=>(const Turn&) const = default;
  };
  using Lists = absl::flat_hash_map<std::string, absl::btree_set<Turn>, StringHash, StringEqual>;

  static Turn TurnOf(const Waiter& waiter) {
    return {waiter.request.for_push ? 0 : waiter.turn, waiter.id};
  }
  Lists& ListsOf(const Waiter& waiter) { return waiter.offer_only ? for_offers_ : for_grants_; }
  bool IsOfferNext(std::string_view queue) const;
  std::vector<WaiterPtr> TakeAll(bool offer_only);
  WaiterPtr TakeFirst(const Lists& lists, std::string_view queue);
  WaiterPtr Take(absl::flat_hash_map<ReserveId, WaiterPtr>::iterator it);

  absl::flat_hash_map<ReserveId, WaiterPtr> waiters_;
  absl::flat_hash_map<ClientKey, size_t> by_client_;  // none is 0
  Lists for_grants_;
  Lists for_offers_;
  absl::btree_set<Deadline> deadlines_;
  uint64_t turns_ = 0;
  size_t watches_ = 0;
  size_t knowing_waits_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_WAITER_TABLE_H_

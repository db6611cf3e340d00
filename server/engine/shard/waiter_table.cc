#include "server/engine/shard/waiter_table.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/shrink.h"

namespace holdfast {

void WaiterTable::Park(WaiterPtr waiter) {
  CHECK(!waiter->parked);
  if (waiter->turn == 0) waiter->turn = ++turns_;
  waiter->parked = true;
  if (waiter->from_peer && waiter->offer_only) ++watches_;
  if (waiter->request.knows_waits) ++knowing_waits_;
  for (const std::string& queue : waiter->request.queues) {
    ListsOf(*waiter)[queue].insert(TurnOf(*waiter));
  }
  if (waiter->request.client != ClientKey()) ++by_client_[waiter->request.client];
  deadlines_.insert({waiter->deadline_micros, waiter->id});
  const ReserveId id = waiter->id;
  CHECK(waiters_.emplace(id, std::move(waiter)).second);
}

WaiterPtr WaiterTable::Take(absl::flat_hash_map<ReserveId, WaiterPtr>::iterator it) {
  WaiterPtr waiter = std::move(it->second);
  waiters_.erase(it);
  ShrinkIfSparse(&waiters_);
  deadlines_.erase({waiter->deadline_micros, waiter->id});
  if (const auto own = by_client_.find(waiter->request.client);
      own != by_client_.end() && --own->second == 0) {
    by_client_.erase(own);
    ShrinkIfSparse(&by_client_);
  }
  Lists& lists = ListsOf(*waiter);
  for (const std::string& queue : waiter->request.queues) {
    const auto list = lists.find(queue);
    CHECK(list != lists.end());
    list->second.erase(TurnOf(*waiter));
    if (list->second.empty()) lists.erase(list);
  }
  waiter->parked = false;
  if (waiter->from_peer && waiter->offer_only) --watches_;
  if (waiter->request.knows_waits) --knowing_waits_;
  return waiter;
}

bool WaiterTable::IsOfferNext(std::string_view queue) const {
  const auto offers = for_offers_.find(queue);
  if (offers == for_offers_.end()) return false;
  const auto grants = for_grants_.find(queue);
  return grants == for_grants_.end() || *offers->second.begin() < *grants->second.begin();
}

WaiterPtr WaiterTable::TakeFirst(const Lists& lists, std::string_view queue) {
  const auto list = lists.find(queue);
  if (list == lists.end()) return nullptr;
  return Take(waiters_.find(list->second.begin()->id));
}

WaiterPtr WaiterTable::TakeForPush(std::string_view queue) {
  const auto list = for_grants_.find(queue);
  if (list == for_grants_.end()) return nullptr;
  const auto first = waiters_.find(list->second.begin()->id);
  return first->second->request.for_push ? Take(first) : nullptr;
}

std::vector<WaiterPtr> WaiterTable::TakeForSetAside(std::string_view queue, uint64_t jobs) {
  std::vector<ReserveId> ids;
  for (const Lists* lists : {&for_offers_, &for_grants_}) {
    const auto list = lists->find(queue);
    if (list == lists->end()) continue;
    for (auto turn = list->second.begin(); turn != list->second.end() && jobs > 0; ++turn) {
      const Waiter& waiter = *waiters_.find(turn->id)->second;
      if (!waiter.request.knows_waits) continue;
      ids.push_back(turn->id);
      if (!waiter.offer_only) jobs -= std::min<uint64_t>(jobs, waiter.request.max);
    }
  }
  std::vector<WaiterPtr> taken;
  taken.reserve(ids.size());
  for (const ReserveId id : ids) taken.push_back(Remove(id));
  return taken;
}

size_t WaiterTable::CountFor(std::string_view queue) const {
  size_t count = 0;
  for (const Lists* lists : {&for_grants_, &for_offers_}) {
    if (const auto list = lists->find(queue); list != lists->end()) count += list->second.size();
  }
  return count;
}

size_t WaiterTable::CountFor(ClientKey client) const {
  const auto own = by_client_.find(client);
  return own == by_client_.end() ? 0 : own->second;
}

WaiterPtr WaiterTable::Remove(ReserveId id) {
  const auto it = waiters_.find(id);
  return it == waiters_.end() ? nullptr : Take(it);
}

WaiterPtr WaiterTable::TakeLate(int64_t now_micros) {
  if (deadlines_.empty() || deadlines_.begin()->at_micros > now_micros) return nullptr;
  return Take(waiters_.find(deadlines_.begin()->id));
}

WaiterPtr WaiterTable::TakeAny() { return TakeLate(INT64_MAX); }

std::vector<WaiterPtr> WaiterTable::TakeAll(bool offer_only) {
  std::vector<ReserveId> ids;
  for (const Deadline& deadline : deadlines_) {
    if (waiters_.find(deadline.id)->second->offer_only == offer_only) ids.push_back(deadline.id);
  }
  std::vector<WaiterPtr> taken;
  taken.reserve(ids.size());
  for (const ReserveId id : ids) taken.push_back(Remove(id));
  return taken;
}

int64_t WaiterTable::NextDeadlineMicros() const {
  return deadlines_.empty() ? INT64_MAX : deadlines_.begin()->at_micros;
}

}  // namespace holdfast

#include "server/engine/shard/waiting_reserves.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "server/engine/engine.h"
#include "server/engine/shard/answers.h"
#include "server/engine/shard/offer.h"
#include "server/engine/shard/pacing/fair_share.h"
#include "server/engine/shard/topics.h"

namespace holdfast {

bool WaitingReserves::MayWait(const Waiter& waiter) const {
  return waiter.request.wait > absl::ZeroDuration() && !closed_;
}

absl::Status WaitingReserves::CheckRoom(const Waiter& waiter) const {
  if (!HasRoom()) {
    return absl::ResourceExhaustedError(
        absl::StrCat(table_.size(), " reserves are waiting at this shard, which is the limit"));
  }
  const auto is_fair = [this](size_t own) {
    return IsFairShare(
        {.total = static_cast<int64_t>(table_.size()) + 1, .own = static_cast<int64_t>(own) + 1},
        static_cast<int64_t>(waiters_max_));
  };
  // One that has waited before keeps its place. No share matters while even the largest is fair.
  if (waiter.turn != 0 || is_fair(table_.size())) return absl::OkStatus();
  for (const std::string& queue : waiter.request.queues) {
    if (const size_t own = table_.CountFor(queue); !is_fair(own)) {
      return absl::ResourceExhaustedError(
          absl::StrCat(own, " reserves are waiting for queue ", queue,
                       "; the remaining room is kept for other queues"));
    }
  }
  const size_t own = table_.CountFor(waiter.request.client);
  if (is_fair(own)) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat(own,
                   " reserves of this connection are waiting at this shard; the remaining "
                   "room is kept for other clients"));
}

void WaitingReserves::Park(WaiterPtr waiter) {
  if (absl::Status room = CheckRoom(*waiter); !room.ok()) {
    return std::move(waiter->done)(FailedResult(std::move(room)));
  }
  table_.Park(std::move(waiter));
}

bool WaitingReserves::Cancel(ReserveId id) {
  WaiterPtr waiter = table_.Remove(id);
  if (waiter == nullptr) return false;
  std::move(waiter->done)(NothingReady());
  return true;
}

void WaitingReserves::Tried(const Waiter& waiter, const Outcome& outcome) {
  if (waiter.turn == 0 || table_.size() == 0) return;
  const std::vector<std::string>& queues = waiter.request.queues;
  const bool took_what_it_could = outcome.code == OutcomeCode::kNothingReady ||
                                  (outcome.code == OutcomeCode::kOk && queues.size() == 1);
  if (outcome.replayed || !took_what_it_could) passed_on_.insert(queues.begin(), queues.end());
}

void WaitingReserves::Wake(Machine* machine, Proposer* proposer, int64_t now_micros,
                           LogTime log_now) {
  std::vector<std::string> queues = machine->TakeWakeups();
  if (table_.size() == 0) return passed_on_.clear();
  for (const std::string& queue : queues) passed_on_.erase(queue);
  queues.insert(queues.end(), passed_on_.begin(), passed_on_.end());
  passed_on_.clear();
  for (const std::string& queue : queues) {
    if (IsClosedTopic(*machine, queue)) {
      if (PushableJobs(*machine, queue, log_now) == 0) continue;
      while (WaiterPtr waiter = table_.TakeForPush(queue)) proposer->Try(std::move(waiter));
      continue;
    }
    if (table_.any_knows_waits()) {
      WakeForSetAside(queue, SetAsideJobs(*machine, queue, log_now), proposer);
    }
    uint64_t jobs = AvailableJobs(*machine, queue, log_now);
    if (table_.has_watches()) {
      proposer_ = proposer;
      WakeInTurn(queue, {.jobs = jobs, .spare = 0}, now_micros);
      continue;
    }
    MakeOffers(queue, {.jobs = jobs, .spare = kSpareOffers}, now_micros);
    while (jobs > 0) {
      WaiterPtr waiter = table_.TakeForGrant(queue);
      if (waiter == nullptr) break;
      jobs -= std::min<uint64_t>(jobs, waiter->request.max);
      proposer->Try(std::move(waiter));
    }
  }
}

// Such jobs are rare. So all waiters get the offer at once, and it needs no repeat.
void WaitingReserves::WakeForSetAside(const std::string& queue, uint64_t jobs, Proposer* proposer) {
  if (jobs == 0) return;
  for (WaiterPtr& waiter : table_.TakeForSetAside(queue, jobs)) {
    if (waiter->offer_only) {
      std::move(waiter->done)(ExecuteResult());
    } else {
      proposer->Try(std::move(waiter));
    }
  }
}

void WaitingReserves::MakeOffers(const std::string& queue, Offers offers, int64_t now_micros) {
  if (offers.jobs == 0) return;
  for (uint64_t made = 0; made < offers.jobs + offers.spare; ++made) {
    const WaiterPtr waiter = table_.TakeForOffer(queue);
    if (waiter == nullptr) return;
    std::move(waiter->done)(ExecuteResult());
  }
  to_repeat_[queue] = offers.spare;
  offer_again_micros_ = std::min(offer_again_micros_, now_micros + kOfferAgainMicros);
}

// Wakes as many as want the jobs, and `spare` more.
void WaitingReserves::WakeInTurn(const std::string& queue, Offers offers, int64_t now_micros) {
  if (offers.jobs == 0) return;
  bool has_offered = false;
  for (Offers left = offers; left.jobs > 0 || left.spare > 0;) {
    WaiterPtr waiter = table_.TakeNext(queue);
    if (waiter == nullptr) break;
    if (left.jobs == 0) --left.spare;
    left.jobs -= std::min<uint64_t>(left.jobs, waiter->request.max);
    if (waiter->offer_only) {
      has_offered = true;
      std::move(waiter->done)(ExecuteResult());
    } else {
      proposer_->Try(std::move(waiter));
    }
  }
  if (!has_offered) return;
  to_repeat_in_turn_[queue] = offers.spare;
  offer_again_micros_ = std::min(offer_again_micros_, now_micros + kOfferAgainMicros);
}

void WaitingReserves::OfferAgain(const Machine& machine, int64_t now_micros) {
  if (now_micros < offer_again_micros_) return;
  offer_again_micros_ = INT64_MAX;
  for (const auto& [queue, spare] : std::exchange(to_repeat_, {})) {
    MakeOffers(queue, {.jobs = AvailableJobs(machine, queue), .spare = 2 * spare}, now_micros);
  }
  for (const auto& [queue, spare] : std::exchange(to_repeat_in_turn_, {})) {
    WakeInTurn(queue, {.jobs = AvailableJobs(machine, queue), .spare = 2 * spare + 1}, now_micros);
  }
}

void WaitingReserves::OfferToAll() {
  to_repeat_.clear();
  for (const WaiterPtr& waiter : table_.TakeAllForOffer()) std::move(waiter->done)(ExecuteResult());
}

void WaitingReserves::EndLate(int64_t now_micros) {
  while (WaiterPtr waiter = table_.TakeLate(now_micros)) std::move(waiter->done)(NothingReady());
}

void WaitingReserves::EndAll(const absl::Status& status) {
  while (WaiterPtr waiter = table_.TakeAny()) {
    std::move(waiter->done)(status.ok() ? NothingReady() : FailedResult(status));
  }
}

}  // namespace holdfast

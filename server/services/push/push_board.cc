#include "server/services/push/push_board.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <tuple>

#include "absl/synchronization/mutex.h"
#include "server/services/push/push_plan.h"

namespace holdfast {
namespace {

// A receiver with a rate limit accepts requests between its holds, but cannot take more of them.
constexpr int64_t kThrottledAfterHoldMicros = 60'000'000;

void CountPushAnswer(const PushAnswer& answer, PushCounters* counters) {
  if (IsPushSuccess(answer)) {
    ++counters->succeeded;
  } else {
    ++(AsksForPause(answer) ? counters->throttled : counters->failed);
  }
}

}  // namespace

void PushBoard::ShowQueue(QueueId id, const std::string& name, uint64_t version) {
  const absl::MutexLock lock(&mutex_);
  PushQueueView& view = queues_[id];
  view.name = name;
  view.version = version;
}

void PushBoard::RemoveQueue(QueueId id) {
  const absl::MutexLock lock(&mutex_);
  queues_.erase(id);
}

BoardRowId PushBoard::AddSubscriber(const std::string& queue, const std::string& name) {
  const absl::MutexLock lock(&mutex_);
  const BoardRowId id(++last_id_);
  rows_[id].view = {.queue = queue, .name = name};
  return id;
}

void PushBoard::RemoveSubscriber(BoardRowId id) {
  const absl::MutexLock lock(&mutex_);
  rows_.erase(id);
}

void PushBoard::Show(BoardRowId id, const SubscriberGate& gate, const PushAnswer* answer) {
  const bool counts = answer != nullptr && !answer->is_unsent;
  const absl::MutexLock lock(&mutex_);
  if (counts) CountPushAnswer(*answer, &totals_.requests);
  const auto found = rows_.find(id);
  if (found == rows_.end()) return;
  Row& row = found->second;
  row.view.in_flight = gate.in_flight();
  // A silent receiver gets a few requests beyond the pace's limit.
  row.view.limit = std::max(gate.Limit(), std::min(gate.in_flight(), gate.concurrency()));
  row.view.is_slowed = row.view.limit < gate.concurrency();
  row.held_until = gate.held_until();
  row.down_since = gate.down_since();
  if (!counts) return;
  CountPushAnswer(*answer, &row.view.requests);
  if (answer->was_reset) ++row.view.unfinished;
  if (IsPushSuccess(*answer)) {
    row.view.failures_in_a_row = 0;
    return;
  }
  if (!AsksForPause(*answer)) ++row.view.failures_in_a_row;
  row.view.reason = ReasonOfPushFailure(answer->status_code, answer->text);
}

void PushBoard::ShowTurn(BoardRowId id, bool waits) {
  const absl::MutexLock lock(&mutex_);
  if (const auto found = rows_.find(id); found != rows_.end()) found->second.awaits_turn = waits;
}

void PushBoard::CountStep(PushStep step, uint64_t copies) {
  const absl::MutexLock lock(&mutex_);
  totals_.copies += copies;
  if (step == PushStep::kDone) ++totals_.jobs_done;
  if (step == PushStep::kGiveUp || step == PushStep::kDiscard) ++totals_.jobs_given_up;
}

void PushBoard::CountUnmatched(QueueId queue) {
  const absl::MutexLock lock(&mutex_);
  if (const auto found = queues_.find(queue); found != queues_.end()) ++found->second.unmatched;
}

void PushBoard::CountHeld(int64_t change) {
  const absl::MutexLock lock(&mutex_);
  totals_.jobs_held += static_cast<uint64_t>(change);
}

PushSnapshot PushBoard::Snapshot(int64_t now) const {
  absl::ReleasableMutexLock lock(&mutex_);
  PushSnapshot snapshot = totals_;
  for (const auto& [id, queue] : queues_) snapshot.queues.push_back(queue);
  for (const auto& [id, row] : rows_) {
    SubscriberView& view = snapshot.subscribers.emplace_back(row.view);
    view.is_slowed |= row.awaits_turn;
    view.is_throttled = row.held_until != 0 && now < row.held_until + kThrottledAfterHoldMicros;
    if (row.down_since.has_value()) {
      view.condition = SubscriberCondition::kDown;
      view.down_for = LogDuration::Micros(std::max<int64_t>(now - *row.down_since, 0));
    } else if (row.held_until > now) {
      view.condition = SubscriberCondition::kOnHold;
      view.hold_left = LogDuration::Micros(row.held_until - now);
    } else if (!view.is_throttled) {
      view.is_paced = row.awaits_turn || (view.is_slowed && view.in_flight >= view.limit);
    }
  }
  lock.Release();
  std::ranges::sort(snapshot.subscribers, [](const SubscriberView& a, const SubscriberView& b) {
    return std::tie(a.queue, a.name) < std::tie(b.queue, b.name);
  });
  return snapshot;
}

}  // namespace holdfast

#include "server/engine/routing/queue_watcher.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"
#include "server/engine/shard/answers.h"

namespace holdfast {
namespace {

// A worker often returns to its queue at once, so a watch outlasts its last waiter a little.
constexpr int64_t kWatchLingerMicros = 100'000;
constexpr int64_t kWatchPauseMicrosMin = 10'000;
constexpr int64_t kWatchPauseMicrosMax = 250'000;

}  // namespace

// --- Waiters.

void QueueWatcher::Park(WaiterPtr waiter) {
  if (!waiting_.MayWait(*waiter)) return std::move(waiter->done)(NothingReady());
  if (absl::Status room = waiting_.CheckRoom(*waiter); !room.ok()) {
    return std::move(waiter->done)(FailedResult(std::move(room)));
  }
  for (const std::string& queue : waiter->request.queues) {
    // No job can have such a queue, and the leader would refuse the whole request.
    if (queue.size() > kQueueNameBytesMax) continue;
    Watch& watch = watches_[queue];
    if (waiter->request.knows_waits && std::exchange(watch.declines_set_aside, false) &&
        std::exchange(watch.is_armed, false)) {
      --armed_;
      dropped_.push_back(queue);
    }
    Want(queue, watch);
  }
  // Ids rise, so a reserve that was woken for nothing returns to its place.
  waiter->turn = waiter->id.value();
  waiting_.table()->Park(std::move(waiter));
  SetDeadlineTimer();
}

bool QueueWatcher::Cancel(ReserveId id) {
  WaiterPtr waiter = waiting_.table()->Remove(id);
  if (waiter == nullptr) return false;
  Answer(std::move(waiter), NothingReady());
  return true;
}

void QueueWatcher::Tried(const std::vector<std::string>& queues, const Outcome& outcome) {
  if (watches_.empty()) return;
  for (const std::string& queue : queues) {
    const auto it = watches_.find(queue);
    if (it == watches_.end()) continue;
    if (!outcome.grants.empty()) it->second.misses = 0;
    Want(queue, it->second);
  }
}

void QueueWatcher::Answer(WaiterPtr waiter, ExecuteResult result) {
  for (const std::string& queue : waiter->request.queues) {
    if (WaitersFor(queue) == 0) DropLater(queue);
  }
  std::move(waiter->done)(std::move(result));
}

void QueueWatcher::SetDeadlineTimer() {
  deadline_timer_.Set(parts_.executor, waiting_.NextDeadlineMicros(), [this] {
    while (WaiterPtr waiter = waiting_.table()->TakeLate(parts_.executor->MonotonicMicros())) {
      Answer(std::move(waiter), NothingReady());
    }
    SetDeadlineTimer();
  });
}

void QueueWatcher::OfferToAll() {
  Forget();
  waiting_.OfferToAll();
}

void QueueWatcher::Drain() {
  Forget();
  waiting_.Close();
  waiting_.EndAll(absl::OkStatus());
}

void QueueWatcher::Stop() {
  leader_ = ReplicaId();
  Forget();
  waiting_.Close();
  waiting_.EndAll(absl::UnavailableError("the node is stopping"));
}

// --- The state of a queue.

void QueueWatcher::Want(const std::string& queue, const Watch& watch) {
  if (watch.is_armed || (watch.misses >= kMissesMax && resting_.contains(queue))) return;
  resting_.erase(queue);
  wanted_.insert(queue);
  FlushSoon();
}

void QueueWatcher::EndRestsLater() {
  if (resting_.empty() || std::exchange(is_rest_timer_set_, true)) return;
  parts_.executor->RunAt(parts_.executor->MonotonicMicros() + kRestMicros / 2, [this] {
    is_rest_timer_set_ = false;
    const int64_t now = parts_.executor->MonotonicMicros();
    for (auto it = resting_.begin(); it != resting_.end();) {
      if (it->second > now) {
        ++it;
      } else {
        wanted_.insert(it->first);
        it = resting_.erase(it);
      }
    }
    Flush();
    EndRestsLater();
  });
}

void QueueWatcher::DropLater(const std::string& queue) {
  left_.insert(queue);
  if (std::exchange(is_drop_timer_set_, true)) return;
  parts_.executor->RunAt(parts_.executor->MonotonicMicros() + kWatchLingerMicros, [this] {
    is_drop_timer_set_ = false;
    for (const std::string& left : std::exchange(left_, {})) {
      const auto it = watches_.find(left);
      if (it == watches_.end() || WaitersFor(left) > 0) continue;
      if (it->second.is_armed) {
        --armed_;
        dropped_.push_back(left);
      }
      wanted_.erase(left);
      resting_.erase(left);
      watches_.erase(it);
    }
    Flush();
  });
}

void QueueWatcher::Offered(const WatchedQueue& offer, uint64_t sequence) {
  const auto it = watches_.find(offer.queue);
  // The offer may be for a watch that was dropped since. A later one makes its own check.
  if (it == watches_.end() || !it->second.is_armed || it->second.sequence > sequence) return;
  it->second.is_armed = false;
  --armed_;
  it->second.misses = std::min(it->second.misses + 1, kMissesMax);
  resting_[offer.queue] = parts_.executor->MonotonicMicros() + kRestMicros;
  EndRestsLater();
  WaiterTable* const table = waiting_.table();
  if (offer.jobs == 0) {
    const absl::Status why = absl::ResourceExhaustedError(
        absl::StrCat("cannot wait for queue ", offer.queue, ": the leader of shard ",
                     options_.shard.value(), " has reached its limit of waiting reserves"));
    for (size_t left = WaitersFor(offer.queue); left > 0; --left) {
      if (WaiterPtr waiter = table->TakeForOffer(offer.queue)) {
        Answer(std::move(waiter), FailedResult(why));
      }
    }
    return;
  }
  if (offer.set_aside) {
    it->second.declines_set_aside = true;
    for (WaiterPtr& waiter : table->TakeForSetAside(offer.queue, offer.jobs)) {
      Answer(std::move(waiter), ExecuteResult());
    }
    return;
  }
  for (uint32_t jobs = offer.jobs; jobs > 0;) {
    WaiterPtr waiter = table->TakeForOffer(offer.queue);
    if (waiter == nullptr) break;
    jobs -= std::clamp(waiter->request.max, 1u, jobs);
    Answer(std::move(waiter), ExecuteResult());
  }
}

// --- Requests.

void QueueWatcher::OnLeader(ReplicaId leader) {
  if (std::exchange(leader_, leader) == leader) return;
  pause_micros_ = 0;
  Renew();
  if (!wanted_.empty()) FlushSoon();
}

// Posted, so that the queues of many waiters share a request.
void QueueWatcher::FlushSoon() {
  if (std::exchange(is_flush_posted_, true)) return;
  parts_.executor->Post([this] {
    is_flush_posted_ = false;
    Flush();
  });
}

void QueueWatcher::Flush() {
  if (leader_ == ReplicaId() || is_paused_) return;
  // The leader may have forgotten a node that has not polled.
  if (polls_ == 0 && armed_ == 0 && dropped_.empty()) BeginEpoch();
  std::vector<WatchedQueue> changes;
  const auto add = [&](WatchedQueue change) {
    changes.push_back(std::move(change));
    if (changes.size() == kQueuesPerWatchMessageMax) Send(std::exchange(changes, {}));
  };
  for (const std::string& queue : std::exchange(dropped_, {})) add({.queue = queue});
  for (const std::string& queue : std::exchange(wanted_, {})) {
    const size_t waiters = WaitersFor(queue);
    if (waiters == 0) continue;  // it is in left_
    Watch& watch = watches_[queue];
    watch.is_armed = true;
    watch.sequence = next_sequence_;
    ++armed_;
    add({queue, static_cast<uint32_t>(waiters), watch.declines_set_aside});
  }
  if (!changes.empty() || (polls_ == 0 && armed_ > 0)) Send(std::move(changes));
}

void QueueWatcher::Send(std::vector<WatchedQueue> changes) {
  const WatchRequest request = {.node = options_.node,
                                .epoch = epoch_,
                                .sequence = next_sequence_++,
                                .changes = std::move(changes)};
  ++polls_;
  parts_.forwarder->Forward(
      leader_, options_.shard, std::make_shared<const std::string>(EncodeWatchRequest(request)),
      [this, epoch = epoch_, sequence = request.sequence](
          Forwarder::Result result, const std::shared_ptr<const std::string>& bytes) {
        if (epoch != epoch_) return;
        const WatchReply failed = {.is_ended = true};
        const bool has_reply = result == Forwarder::Result::kReplied;
        Replied(sequence, has_reply ? DecodeWatchReply(*bytes).value_or(failed) : failed);
      });
}

void QueueWatcher::Replied(uint64_t sequence, const WatchReply& reply) {
  --polls_;
  for (const WatchedQueue& offer : reply.offers) Offered(offer, sequence);
  if (!reply.is_ended) {
    pause_micros_ = 0;
    return FlushSoon();
  }
  Renew();
  is_paused_ = true;
  pause_micros_ = std::clamp(2 * pause_micros_, kWatchPauseMicrosMin, kWatchPauseMicrosMax);
  parts_.executor->RunAt(parts_.executor->MonotonicMicros() + pause_micros_,
                         [this, epoch = epoch_] {
                           if (epoch != epoch_) return;
                           is_paused_ = false;
                           Flush();
                         });
}

// Replies to earlier requests no longer count.
void QueueWatcher::BeginEpoch() {
  ++epoch_;
  next_sequence_ = 0;
  polls_ = 0;
  dropped_.clear();
  is_paused_ = false;
}

// The leader has none of the watches.
void QueueWatcher::Renew() {
  BeginEpoch();
  if (MutantIs(Mutant::kWatchNotRenewed)) return;
  armed_ = 0;
  for (auto& [queue, watch] : watches_) {
    if (std::exchange(watch.is_armed, false)) wanted_.insert(queue);
  }
}

// Ends all watches. REQUIRES: all waiters are answered next.
void QueueWatcher::Forget() {
  if (armed_ > 0 && leader_ != ReplicaId()) {
    const WatchRequest cancel = {.node = options_.node, .epoch = epoch_, .is_cancel = true};
    parts_.forwarder->Forward(leader_, options_.shard,
                              std::make_shared<const std::string>(EncodeWatchRequest(cancel)),
                              [](Forwarder::Result, const std::shared_ptr<const std::string>&) {});
  }
  BeginEpoch();
  armed_ = 0;
  watches_.clear();
  wanted_.clear();
  resting_.clear();
  left_.clear();
}

}  // namespace holdfast

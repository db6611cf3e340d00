#include "server/engine/routing/forward/watch_server.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/mutant.h"
#include "server/engine/shard/offer.h"
#include "server/engine/shard/pacing/fair_share.h"

namespace holdfast {
namespace {

constexpr int64_t kWatchSweepMicros = 2'500'000;
// The router's ids and the connections' keys count up from 1, and never get here.
constexpr uint64_t kWatchIdBit = uint64_t{1} << 63;

void SendWatchReply(WatchServer::Reply reply, const WatchReply& content) {
  std::move(reply)(std::make_shared<const std::string>(EncodeWatchReply(content)));
}

}  // namespace

void WatchServer::Handle(std::string_view bytes, Reply reply) {
  const absl::StatusOr<WatchRequest> request = DecodeWatchRequest(bytes);
  if (!request.ok()) return SendWatchReply(std::move(reply), {.is_ended = true});
  const NodeId node = request->node;
  if (!request->is_cancel && request->sequence == 0) {
    End(node);
    if (watchers_.size() < kWatchersMax) watchers_[node].epoch = request->epoch;
  }
  const auto it = watchers_.find(node);
  if (it == watchers_.end() || it->second.epoch != request->epoch) {
    return SendWatchReply(std::move(reply), {.is_ended = true});
  }
  Watcher* const watcher = &it->second;
  if (request->is_cancel || request->sequence != watcher->next_sequence || !shard_->leading()) {
    End(node);
    return SendWatchReply(std::move(reply), {.is_ended = true});
  }
  // First, so that a reply never has an offer for the watch of a later request.
  AnswerPoll(watcher);
  ++watcher->next_sequence;
  watcher->poll = std::move(reply);
  watcher->since_micros = loop_->MonotonicMicros();
  for (const WatchedQueue& change : request->changes) Change(node, watcher, change);
  if (!watcher->offers.empty()) AnswerSoon(node);
  SweepLater();
}

void WatchServer::Change(NodeId node, Watcher* watcher, const WatchedQueue& change) {
  watcher->offers.erase(change.queue);
  if (const auto old = watcher->parked.extract(change.queue)) shard_->CancelReserve(old.mapped());
  if (change.jobs == 0) return;
  const size_t own = watcher->parked.size() + watcher->offers.size();
  const ShareUse use = {
      .total = static_cast<int64_t>(watches_->load(std::memory_order_relaxed)) + 1,
      .own = static_cast<int64_t>(own) + 1};
  if (!IsFairShare(use, int64_t{kWatchesMax})) {
    watcher->offers[change.queue] = {};
    // Unsent refusals are bounded too.
    if (own >= 2 * kWatchesMax) watcher->must_end = true;
    return;
  }
  if (MutantIs(Mutant::kWatchSkipsFirstCheck) && MayFindJob(shard_->machine(), change.queue))
    return;
  const ReserveId id(kWatchIdBit | ++watches_made_);
  auto waiter = std::make_unique<Waiter>();
  waiter->id = id;
  waiter->request.queues = {change.queue};
  waiter->request.max = change.jobs;
  waiter->request.knows_waits = !change.set_aside;
  waiter->request.wait = absl::InfiniteDuration();
  waiter->request.client = ClientKey(kWatchIdBit | node.value());
  waiter->deadline_micros = INT64_MAX;
  waiter->offer_only = true;
  waiter->from_peer = true;
  waiter->done = [this, node, change, id](const ExecuteResult& result) {
    watches_->fetch_sub(1, std::memory_order_relaxed);
    Woken(node, change, id, result);
  };
  watches_->fetch_add(1, std::memory_order_relaxed);
  watcher->parked[change.queue] = id;
  // Answers at once if a job is ready.
  shard_->Reserve(std::move(waiter));
}

// Runs within the shard's own work, so it must not change the shard's waiters.
void WatchServer::Woken(NodeId node, const WatchedQueue& watch, ReserveId id,
                        const ExecuteResult& result) {
  const std::string& queue = watch.queue;
  const auto it = watchers_.find(node);
  if (it == watchers_.end()) return;
  Watcher& watcher = it->second;
  const auto parked = watcher.parked.find(queue);
  if (parked == watcher.parked.end() || parked->second != id) return;
  watcher.parked.erase(parked);
  if (absl::IsResourceExhausted(result.status)) {
    watcher.offers[queue] = {};
  } else if (result.status.ok() && result.outcome.code == OutcomeCode::kOk && shard_->leading()) {
    const LogTime now = shard_->queries()->TimeNow();
    const uint64_t jobs = AvailableJobs(shard_->machine(), queue, now);
    watcher.offers[queue] = {
        .jobs = static_cast<uint32_t>(std::clamp<uint64_t>(jobs, 1, UINT32_MAX)),
        .set_aside = !watch.set_aside && SetAsideJobs(shard_->machine(), queue, now) > 0};
  } else {
    // The shard leads no more, drains or stops.
    watcher.must_end = true;
  }
  AnswerSoon(node);
}

// Posted, so that all offers of one entry share a reply.
void WatchServer::AnswerSoon(NodeId node) {
  const bool is_posted = !to_answer_.empty();
  to_answer_.insert(node);
  if (is_posted) return;
  loop_->Post([this] {
    for (const NodeId each : std::exchange(to_answer_, {})) {
      const auto it = watchers_.find(each);
      if (it == watchers_.end()) continue;
      if (it->second.must_end) {
        End(each);
      } else if (!it->second.offers.empty()) {
        AnswerPoll(&it->second);
      }
    }
  });
}

void WatchServer::AnswerPoll(Watcher* watcher) {
  if (watcher->poll == nullptr) return;
  WatchReply reply = {.is_ended = watcher->must_end};
  while (!watcher->offers.empty() && reply.offers.size() < kQueuesPerWatchMessageMax) {
    auto offer = watcher->offers.extract(watcher->offers.begin());
    reply.offers.emplace_back(offer.mapped()).queue = std::move(offer.key());
  }
  watcher->since_micros = loop_->MonotonicMicros();
  SendWatchReply(std::exchange(watcher->poll, nullptr), reply);
}

void WatchServer::End(NodeId node) {
  auto ended = watchers_.extract(node);
  if (ended.empty()) return;
  Watcher* const watcher = &ended.mapped();
  for (const auto& [queue, id] : watcher->parked) shard_->CancelReserve(id);
  watcher->must_end = true;
  AnswerPoll(watcher);
}

void WatchServer::SweepLater() {
  if (watchers_.empty() || std::exchange(is_sweep_set_, true)) return;
  loop_->RunAt(loop_->MonotonicMicros() + kWatchSweepMicros, [this] {
    is_sweep_set_ = false;
    std::vector<NodeId> ended;
    for (auto& [node, watcher] : watchers_) {
      const int64_t passed = loop_->MonotonicMicros() - watcher.since_micros;
      if (!shard_->leading() || (watcher.poll == nullptr && passed >= kSilenceMicros)) {
        ended.push_back(node);
      } else if (passed >= kPollMicros) {
        AnswerPoll(&watcher);
      }
    }
    for (const NodeId node : ended) End(node);
    SweepLater();
  });
}

}  // namespace holdfast

// The watches that other nodes keep at a shard's leader, for their waiting reserves.
//
// Each watched queue of a node is an `offer_only` waiter in the shard. It ends with its first
// offer, and the node asks for it again. Offers travel in the reply to the node's latest request,
// which is held until there is one. So a node has one open request per shard, however many queues
// it watches, and watches cannot fill the transport. Nothing is logged.
//
// Bounds: kWatchesMax watches over all shards of the node, and the shard's limit on waiters. A
// request is held for about kPollMicros. A node loses its watches if it does not poll again within
// kSilenceMicros.
// Thread-safety: loop-bound with its shard, which outlives it.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_WATCH_SERVER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_WATCH_SERVER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/watch_codec.h"
#include "server/engine/shard/shard.h"

namespace holdfast {

class WatchServer {
 public:
  static constexpr size_t kWatchesMax = 100'000;
  static constexpr size_t kWatchersMax = 1024;
  static constexpr int64_t kPollMicros = 15'000'000;
  static constexpr int64_t kSilenceMicros = 5'000'000;

  using Reply = absl::AnyInvocable<void(std::shared_ptr<const std::string>) &&>;

  // `watches` counts those of all shards of the node. nullptr: this shard counts alone.
  WatchServer(Executor* loop, Shard* shard, std::atomic<size_t>* watches)
      : loop_(loop), shard_(shard), watches_(watches == nullptr ? &own_watches_ : watches) {}

  // For RequestKind::kWatch and kCancelWatch.
  void Handle(std::string_view bytes, Reply reply);

 private:
  // One node.
  struct Watcher {
    uint64_t epoch = 0;
    uint64_t next_sequence = 0;
    Reply poll = nullptr;
    int64_t since_micros = 0;  // when the poll came or was answered
    bool must_end = false;
    std::map<std::string, ReserveId> parked = {};
    std::map<std::string, WatchedQueue> offers = {};  // not sent yet
  };

  void Change(NodeId node, Watcher* watcher, const WatchedQueue& change);
  void Woken(NodeId node, const WatchedQueue& watch, ReserveId id, const ExecuteResult& result);
  void AnswerSoon(NodeId node);
  void AnswerPoll(Watcher* watcher);
  void End(NodeId node);
  void SweepLater();

  Executor* const loop_;
  Shard* const shard_;
  std::atomic<size_t> own_watches_{0};
  std::atomic<size_t>* const watches_;
  std::map<NodeId, Watcher> watchers_;
  std::set<NodeId> to_answer_;  // a task is posted unless this is empty
  uint64_t watches_made_ = 0;
  bool is_sweep_set_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_WATCH_SERVER_H_

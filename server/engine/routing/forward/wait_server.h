// Keeps other nodes' waits for jobs at the shard's leader.
//
// A node may have far more waits than the transport has room for requests, so its waits share one
// *session* and one long poll:
//
//   asker ──AddWaits, CancelWaits──▶ session ──▶ JobWaits      answered at once
//   asker ──poll───────────────────▶ session ◀── news          answered with news, or within 2 s
//
// A session ends when its asker opens another or stops polling, or when this replica stops leading.
// Its requests are then answered UNAVAILABLE, and the asker sends its waits again.
//
// Bounds: the constants below. Thread-safety: loop-bound with its shard. Ownership: the shard and
// the loop outlive it, and it outlives the tasks that it has posted.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_WAIT_SERVER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_WAIT_SERVER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>

#include "absl/container/btree_map.h"
#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/read_codec.h"
#include "server/engine/shard/shard.h"

namespace holdfast {

class WaitServer {
 public:
  // A poll is answered after one to two ticks.
  static constexpr int64_t kTickMicros = 1'000'000;
  // A session without a poll ends after this time.
  static constexpr int64_t kSilenceMicrosMax = 5'000'000;
  static constexpr size_t kSessionsMax = 1024;
  // At this replica, including the node's own. More are answered RESOURCE_EXHAUSTED.
  static constexpr size_t kWaitsMax = 1'000'000;
  // A session with this much unsent news drops large answers, and its asker repeats those waits.
  static constexpr size_t kNewsBytesMax = 16 << 20;

  using Reply = absl::AnyInvocable<void(std::shared_ptr<const std::string>) &&>;

  WaitServer(Executor* loop, Shard* shard) : loop_(loop), shard_(shard) {}

  void Handle(AddWaits request, Reply reply);
  void Handle(const CancelWaits& request, Reply reply);

 private:
  struct Session {
    uint64_t number = 0;
    absl::btree_map<WaitId, WaitId> waits = {};  // the asker's id to that of JobWaits
    std::deque<WaitNews> news = {};
    size_t news_bytes = 0;
    Reply poll = nullptr;
    int64_t since_micros = 0;  // when the last poll came or was answered
    bool is_flush_posted = false;
    bool is_broken = false;  // it has lost a wait, and ends with the next flush
  };

  // Opens a session if its number is 0. nullptr: the request must be refused.
  Session* Enter(const WaitSession& name);
  // nullptr: it has ended.
  Session* Find(const WaitSession& name);
  void Add(const WaitSession& name, Session* session, PeerWait wait);
  void OnAnswer(const WaitSession& name, WaitId id, const QueryResult& result);
  void AddNews(const WaitSession& name, Session* session, WaitNews news);
  void FlushSoon(const WaitSession& name, Session* session);
  void AnswerPoll(Session* session);
  void End(ReplicaId asker);
  void SetTick();
  void OnTick();

  Executor* const loop_;
  Shard* const shard_;
  std::map<ReplicaId, Session> sessions_;  // by asker
  uint64_t last_number_ = 0;
  bool is_tick_set_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_WAIT_SERVER_H_

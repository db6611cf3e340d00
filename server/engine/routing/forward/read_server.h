// Answers the queries and waits for jobs that other nodes send to this node's replica of a shard.
//
// The leader answers everything, and another complete replica answers stale queries. The rest is
// answered UNAVAILABLE and never passed on.
//
// Bounds: the constants below. The transport bounds the requests in flight.
// Thread-safety: loop-bound with its shard, which outlives it; a reply is sent from any thread.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_SERVER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_SERVER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/executor.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/wait_server.h"
#include "server/engine/shard/shard.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {

class ReadServer {
 public:
  // A larger answer becomes RESOURCE_EXHAUSTED. The transport would close its stream at 256 MiB.
  static constexpr size_t kReplyBytesMax = 128 << 20;

  using Reply = WaitServer::Reply;

  // `has_copy` returns ShardRole::has_copy. nullptr: always true.
  ReadServer(Executor* loop, Shard* shard, std::function<bool()> has_copy)
      : loop_(loop), shard_(shard), has_copy_(std::move(has_copy)), waits_(loop, shard) {}

  // For the kinds from RequestKind::kQuery to kCancelWait.
  void Handle(const std::shared_ptr<const std::string>& request, Reply reply);

 private:
  bool IsComplete() const;
  void Answer(Query query, Reply reply);
  void Answer(ProspectQuery query, Reply reply);

  Executor* const loop_;
  Shard* const shard_;
  const std::function<bool()> has_copy_;
  WaitServer waits_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_SERVER_H_

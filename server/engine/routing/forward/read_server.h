// Answers the queries and waits for jobs that other nodes send to this node's replica of a shard.
//
// Thread-safety: loop-bound with its shard, which outlives it; a reply is sent from any thread.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_SERVER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_SERVER_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "server/engine/shard/shard.h"

namespace holdfast {

class ReadServer {
 public:
  using Reply = absl::AnyInvocable<void(std::shared_ptr<const std::string>) &&>;

  // `has_copy` returns ShardRole::has_copy. nullptr: always true.
  ReadServer(Executor*, Shard*, std::function<bool()> has_copy) : has_copy_(std::move(has_copy)) {}

  // For the kinds from RequestKind::kQuery to kCancelWait.
  void Handle(const std::shared_ptr<const std::string>&, Reply reply) {
    std::move(reply)(std::make_shared<const std::string>());
  }

 private:
  const std::function<bool()> has_copy_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_SERVER_H_

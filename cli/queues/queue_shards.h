// Fills in Queue.shard for a server that is too old to send it.
//
// Bounds: at most one call. Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_QUEUES_QUEUE_SHARDS_H_
#define HOLDFAST_CLI_QUEUES_QUEUE_SHARDS_H_

#include <cstdint>
#include <optional>

#include "client/client.h"
#include "proto/holdfast/v1/queue.pb.h"
#include "queue/model/command.h"

namespace holdfast {

class QueueShards {
 public:
  explicit QueueShards(Client* client) : client_(client) {}

  // The shard stays unset if the node does not say how many shards there are.
  v1::Queue WithShard(v1::Queue queue) {
    if (queue.has_shard()) return queue;
    if (!shards_.has_value()) shards_ = client_->GetNodeInfo().value_or(v1::NodeInfo()).shards();
    if (*shards_ > 0) queue.set_shard(ShardOfQueue(queue.name(), *shards_).value());
    return queue;
  }

 private:
  Client* const client_;
  std::optional<uint32_t> shards_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_QUEUES_QUEUE_SHARDS_H_

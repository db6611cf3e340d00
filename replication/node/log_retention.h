// Decides how much of its log a replica keeps, in memory and on disk, and cuts the rest.
//
// The replica itself needs only the entries after its flushed state. It keeps more for followers
// that lag, unless it is the only member.
//
// Thread-safety: thread-compatible; owned by one Group. Ownership: Parts outlive it.

#ifndef HOLDFAST_REPLICATION_NODE_LOG_RETENTION_H_
#define HOLDFAST_REPLICATION_NODE_LOG_RETENTION_H_

#include <atomic>
#include <cstdint>

#include "base/types.h"
#include "replication/node/delivered_configuration.h"
#include "replication/node/group_io.h"
#include "replication/node/peer_sender.h"
#include "replication/node/replica_log.h"
#include "replication/raft/core.h"
#include "storage/log_store.h"

namespace holdfast {

class LogRetention {
 public:
  // As in Group::Options.
  struct Options {
    ShardId shard;
    uint64_t tail_bytes_max = 0;
    uint64_t keep_bytes = 0;
    uint64_t catch_up_bytes = 0;
    const std::atomic<uint64_t>* raised_catch_up_bytes = nullptr;
  };
  struct Parts {
    const LogStore* store = nullptr;
    GroupIo* io = nullptr;
    ReplicaLog* log = nullptr;
    PeerSender* peers = nullptr;
    const DeliveredConfiguration* configuration = nullptr;
  };

  LogRetention(const Options& options, const Parts& parts) : options_(options), parts_(parts) {}

  // The state machine has received the entries through `index`. Frees memory.
  void Delivered(LogIndex index) const {
    const LogIndex needless = parts_.configuration->IsAlone() ? index : LogIndex();
    parts_.log->TrimTail(needless, options_.tail_bytes_max);
  }
  // The state through `index` is durable. Frees memory, or an idle shard would keep its last
  // entries there. Followers rarely lag that far.
  void Flushed(LogIndex index) const { parts_.log->TrimTail(index, options_.tail_bytes_max); }
  // Cuts the log through `flushed` at most.
  void Cut(LogIndex flushed, const raft::Core& core) const;

 private:
  // The last entry that neither this replica nor a follower needs.
  LogIndex LastNeedless(LogIndex flushed, const raft::Core& core) const;

  const Options options_;
  const Parts parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_LOG_RETENTION_H_

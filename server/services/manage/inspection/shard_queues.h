// Asks one node for the queues in its replica of a shard, as a member does. The shard needs no
// leader for that.
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_SHARD_QUEUES_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_SHARD_QUEUES_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/model/job.h"

namespace holdfast {

class SecureDialer;

struct ShardQueue {
  std::string name = {};
  std::array<uint64_t, kJobStates> jobs = {};  // by JobState
};

// nullopt: the node has no complete replica, or has not listed it within 10 s. `dialer`: nullptr
// for plaintext.
std::optional<std::vector<ShardQueue>> AskQueuesOfShard(const std::string& address,
                                                        const SecureDialer* dialer,
                                                        const std::string& cluster_id,
                                                        ShardId shard);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_SHARD_QUEUES_H_

// The response headers that send a client to the leader of its queue. proto/README.md has the
// protocol.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_LEADER_HINTS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_LEADER_HINTS_H_

#include <cstdint>
#include <functional>
#include <string>

#include "base/types.h"
#include "rpc/call.h"
#include "rpc/response_headers.h"

namespace holdfast {

struct LeaderDirectory {
  std::string cluster_id = {};  // visible ASCII
  uint32_t shards = 1;
  // The address at which clients should call the shard's leader. Empty: they should stay at this
  // node. It is called on every loop, and must not block.
  std::function<std::string(ShardId)> address_of = nullptr;
};

// `request`: of a unary call, or nullptr. REQUIRES: the guard has admitted the call.
rpc::ResponseHeaders LeaderHint(const rpc::Call& call, const rpc::Message* request,
                                const LeaderDirectory& leaders);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_LEADER_HINTS_H_

// Decides whether a node is too old for this library. An old node ignores the fields that it does
// not know, so each connection asks for the node's version before its first call.
//
// The oldest server is 0.5.0 at feature level 9. It reports no level, and rejects by itself what a
// lower one lacks. A newer node below level 9 is being raised, and responds with UNAVAILABLE.
//
// Thread-safety: thread-safe. Concurrent first calls each ask, so none waits for another.

#ifndef HOLDFAST_CLIENT_SERVER_CHECK_H_
#define HOLDFAST_CLIENT_SERVER_CHECK_H_

#include <atomic>
#include <cstdint>

#include "base/monotonic_time.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/admin.grpc.pb.h"

namespace holdfast {

inline constexpr uint32_t kOldestServerLevel = 9;

class ServerCheck {
 public:
  // Whether the node is already known to have this feature level.
  bool HasPassed(uint32_t level = kOldestServerLevel) const { return level_.load() >= level; }
  // Calls GetNodeInfo unless HasPassed. Errors: those of that call, and of Judge.
  grpc::Status Run(v1::Admin::Stub* admin, MonotonicTime deadline,
                   uint32_t level = kOldestServerLevel);
  // Takes a response to GetNodeInfo. UNIMPLEMENTED with the reason SERVER_TOO_OLD: the node's
  // version is too old, or its cluster is below `level`.
  grpc::Status Judge(const v1::NodeInfo& info, uint32_t level = kOldestServerLevel);

 private:
  std::atomic<uint32_t> level_{0};  // 0: unknown
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_SERVER_CHECK_H_

// The leaders that nodes have named, and a connection to each.
//
//   named ──▶ checked in the background ──same cluster──▶ in use ──a call fails──▶ avoided for 30 s
//                          └─────────── no answer, or another cluster ───────────────▲
//
// No call waits for a check, so a wrong address delays nothing.
//
// Bounds: 10,000 keys and 32 nodes. A node that has not been used for a minute is dropped.
// Thread-safety: thread-safe. Only Avoid may be called on a thread of gRPC's, because the others
// can close channels.

#ifndef HOLDFAST_CLIENT_ROUTES_H_
#define HOLDFAST_CLIENT_ROUTES_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "client/channel.h"
#include "client/leader_hint.h"
#include "client/nodes.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

// The key of a request: its only queue, or the only shard of its leases. Empty: it is not routed.
// REQUIRES: shards > 0.
std::string RouteKeyOf(const v1::EnqueueRequest& request, uint32_t shards);
std::string RouteKeyOf(const v1::EnqueuePendingRequest& request, uint32_t shards);
std::string RouteKeyOf(const v1::SettlePendingRequest& request, uint32_t shards);
std::string RouteKeyOf(const v1::ReserveRequest& request, uint32_t shards);
std::string RouteKeyOf(const v1::DeleteRequest& request, uint32_t shards);
std::string RouteKeyOf(const v1::ReleaseRequest& request, uint32_t shards);
std::string RouteKeyOf(const v1::TouchRequest& request, uint32_t shards);
std::string RouteKeyOf(const v1::BuryRequest& request, uint32_t shards);
std::string RouteKeyOf(const v1::CompleteRequest& request, uint32_t shards);

class Routes {
 public:
  explicit Routes(ChannelOptions options) : options_(std::move(options)) {}

  // 0: no node has given a hint.
  uint32_t shards() const { return shards_.load(std::memory_order_relaxed); }
  // nullptr: use the configured endpoints. The table keeps a node as long as a caller holds it.
  std::shared_ptr<Node> Find(const std::string& key);
  void Learn(const std::string& key, const HintOfLeader& hint);
  // A call or stream has failed at this result of Find.
  void Avoid(const Node& node);

 private:
  struct Leader {
    std::shared_ptr<Node> node = nullptr;        // may be nullptr while it is avoided
    std::unique_ptr<HintProbe> check = nullptr;  // until the node is in use
    std::string cluster = {};
    bool is_avoided = false;
    MonotonicTime keep_until = {};
  };
  // Takes in the result of its check, if there is one.
  static void Conclude(Leader* leader, MonotonicTime now);
  void Sweep(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const ChannelOptions options_;
  std::atomic<uint32_t> shards_{0};
  absl::Mutex mutex_;
  std::unordered_map<std::string, std::string> addresses_ ABSL_GUARDED_BY(mutex_);  // by key
  std::map<std::string, Leader> leaders_ ABSL_GUARDED_BY(mutex_);                   // by address
  MonotonicTime next_sweep_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_ROUTES_H_

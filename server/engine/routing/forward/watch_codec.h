// Watches and notices of ended leases, as bytes. Layout: FORMAT.md.
//
// Decoding is total and strict: DataLoss unless the bytes are exactly one message.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_WATCH_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_WATCH_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/ended_lease.h"

namespace holdfast {

inline constexpr size_t kQueuesPerWatchMessageMax = 1000;
inline constexpr size_t kLeasesPerNoticeMax = 4096;

struct WatchedQueue {
  std::string queue = {};  // at most kQueueNameBytesMax
  uint32_t jobs = 0;
  // In an offer: the jobs are set aside (queue/model/workflow.h). In a change, and only after such
  // an offer: the node has no reserve for those.
  bool set_aside = false;

  bool operator==(const WatchedQueue&) const = default;
};

// Changes the queues that a node watches in one shard, and polls for offers.
struct WatchRequest {
  NodeId node = {};
  uint64_t epoch = 0;
  uint64_t sequence = 0;  // within the epoch. 0 replaces all earlier watches of the node
  // `jobs`: about how many the node wants; 0 ends the queue's watch.
  std::vector<WatchedQueue> changes = {};
  bool is_cancel = false;  // ends the epoch; has no sequence and no changes
};

struct WatchReply {
  bool is_ended = false;  // the leader has no watches of this epoch any more
  // Each ends its queue's watch. `jobs`: about how many are available; 0: no room for the watch.
  std::vector<WatchedQueue> offers = {};
};

// From a shard's leader to the node of some holders.
struct LeaseNotice {
  NodeId node = {};
  uint64_t lost_incarnation = 0;        // of that node, as the shard's log says
  std::vector<EndedLease> leases = {};  // of that node's holders
};

std::string EncodeWatchRequest(const WatchRequest& request);
absl::StatusOr<WatchRequest> DecodeWatchRequest(std::string_view bytes);

std::string EncodeWatchReply(const WatchReply& reply);
absl::StatusOr<WatchReply> DecodeWatchReply(std::string_view bytes);

std::string EncodeLeaseNotice(const LeaseNotice& notice);
absl::StatusOr<LeaseNotice> DecodeLeaseNotice(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_WATCH_CODEC_H_

// Queries and waits for jobs on their way to another node's replica, and the answers, as bytes.
// Layout: FORMAT.md.
//
// Decoding is total and strict. A decoded request is safe to give to a shard, and a decoded result
// has the shape that its query promises. Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {

// No list in a request or a reply has more items.
inline constexpr size_t kReadItemsMax = 4096;

// One node's waits at a shard's leader (wait_server.h).
struct WaitSession {
  ReplicaId asker = {};
  uint64_t number = 0;  // drawn by the leader; 0: the request opens a session
};
struct PeerWait {
  WaitId id = {};  // the asker's
  JobWait request = {};
  std::string queue = {};  // as MovingWait::queue
};
// Without waits, it polls for news.
struct AddWaits {
  WaitSession session = {};
  std::vector<PeerWait> waits = {};
};
struct CancelWaits {
  WaitSession session = {};
  std::vector<WaitId> ids = {};
};
using ReadRequest = std::variant<Query, ProspectQuery, AddWaits, CancelWaits>;

struct WaitNews {
  enum class Kind : uint8_t {
    kSeen = 0,    // the job goes on, and `value` is its queue
    kAnswer = 1,  // the wait has ended, and `value` is from EncodeQueryReply
    kAgain = 2,   // the wait has ended, but the leader had no room for its answer
  };

  WaitId id = {};
  Kind kind = Kind::kSeen;
  std::string value = {};
};
struct WaitReply {
  uint64_t session = 0;
  std::vector<WaitNews> news = {};
};

std::string EncodeReadRequest(const ReadRequest& request);
// INVALID_ARGUMENT if the bytes are malformed or a value is out of range.
absl::StatusOr<ReadRequest> DecodeReadRequest(std::string_view bytes);

// The reply to any request that has failed. REQUIRES: !why.ok().
std::string EncodeReadFailure(const absl::Status& why);
std::string EncodeQueryReply(const Query& query, const QueryResult& result);
std::string EncodeProspectReply(const Prospect& prospect);
std::string EncodeWaitReply(const WaitReply& reply);

// Each of these gives the status of a failure, or UNKNOWN if the bytes are malformed.
absl::Status StatusOfReadReply(std::string_view bytes);  // looks no further
// The payloads point into `bytes`, which they keep.
QueryResult DecodeQueryReply(const Query& query, const std::shared_ptr<const std::string>& bytes);
absl::StatusOr<Prospect> DecodeProspectReply(std::string_view bytes);
absl::StatusOr<WaitReply> DecodeWaitReply(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_CODEC_H_

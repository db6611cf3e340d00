// The commands (command.h) that concern no queue: a shard's sessions, settings, feature level and
// catalog, and the cluster's record.
//
// Plain data.

#ifndef HOLDFAST_QUEUE_MODEL_SHARD_COMMANDS_H_
#define HOLDFAST_QUEUE_MODEL_SHARD_COMMANDS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "queue/model/feature_level.h"
#include "queue/model/queue_options.h"

namespace holdfast {

struct OpenSessionCommand {
  LogDuration idle_limit = LogDuration::Seconds(60);  // [1 s, 1 h]; ends the session when unused
};
struct CloseSessionCommand {
  SessionId session;
};

// Cluster settings that can change an outcome.
struct Settings {
  uint64_t requests_max = 1'000'000;  // bare request ids in this shard; see request_share.h
  uint64_t sessions_max = 10'000;
  uint64_t session_outcomes_max = 4096;  // remembered outcomes a session
  uint64_t queues_max = 10'000'000;
  // How long an empty, unpaused queue without options stays. A queue that is idle when this is
  // made shorter still stays as long as it was to stay before.
  LogDuration idle_queue_linger = LogDuration::Seconds(60);

  auto operator<=>(const Settings&) const = default;
};
struct PutSettingsCommand {
  Settings settings;
};

// A record that whoever drives the machine keeps in it, for all replicas to agree on; what it says
// is opaque. Replaced whole, and only if it is still of the version that the writer knows: else
// kRecordChanged, and nothing happens. The outcome's number is the version there is then.
struct PutClusterRecordCommand {
  uint64_t version = 0;     // 0: there is none
  std::string_view record;  // the same bytes as there are: the version stays
};
inline constexpr size_t kClusterRecordBytesMax = 64 << 10;

// Raises the shard's feature level. A level that it has already changes nothing. Replicas that do
// not support the level refuse the log from here on (server/engine/codec).
struct RaiseLevelCommand {
  FeatureLevel level;
  // Of a new cluster: the default that a shard of the first level begins with; others keep theirs.
  // REQUIRES: RetryPolicy(), or a level of at least kLevelOfDefaultRetry.
  RetryPolicy default_retry = {};
};

// Changes nothing: each replica notes the hash of its state after this entry, so that replicas can
// be compared while they run.
struct MarkStateCommand {};

// The retry policy of all queues that have none, from now on. RetryPolicy(): at once, without
// limit.
struct PutDefaultRetryCommand {
  RetryPolicy retry;
};

inline constexpr size_t kCatalogKeyBytesMax = 512;
inline constexpr size_t kCatalogValueBytesMax = 64 << 10;
inline constexpr size_t kCatalogWritesMax = 64;
inline constexpr uint64_t kAnyVersion = UINT64_MAX;

struct CatalogWrite {
  std::string_view key = {};                             // not empty
  std::optional<std::string_view> value = std::nullopt;  // nullopt: deletes the row
  uint64_t version = kAnyVersion;  // that the row must have; 0: it must not exist
};
// Changes catalog rows (catalog.h), all or none. The keys are distinct. The outcome's number is the
// rows' new version. Codes: kRecordChanged, kCatalogFull.
struct PutCatalogCommand {
  std::vector<CatalogWrite> writes;
  ShardId shard = {};  // only for routing, so it is not encoded
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_SHARD_COMMANDS_H_

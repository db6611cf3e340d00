// The two values of queue/model/push.h that the machine does not read: a queue's push settings, and
// a job's statuses. Layout: FORMAT.md, "Push".
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_PUSH_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_PUSH_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"

namespace holdfast {

inline constexpr size_t kSubscribersMax = 100;
inline constexpr size_t kSubscriberNameBytesMax = 200;
inline constexpr size_t kSubscriberHeadersMax = 32;
inline constexpr size_t kFilterAttributesMax = 8;
inline constexpr size_t kMatchItemsMax = 64;  // values and prefixes together
inline constexpr size_t kPushSecretsMax = 4;
inline constexpr size_t kStatusMessageBytesMax = 200;
inline constexpr uint32_t kNoRetryStatusMin = 300;
inline constexpr uint32_t kNoRetryStatusMax = 599;
// Settings that need kLevelOfPushOptions or kLevelOfPushFilters begin with these bytes.
inline constexpr std::string_view kPushOptionsPrefix = "\x02\x07";
// Settings that need level 8 begin with these instead.
inline constexpr std::string_view kPushLevel8Prefix = "\x02\x08";

struct PushHeader {
  std::string name = {};
  std::string value = {};

  bool operator==(const PushHeader&) const = default;
};

struct PushSecret {
  std::string key = {};  // raw bytes
  LogTime expires = {};  // 0: never

  bool operator==(const PushSecret&) const = default;
};

inline bool StillSigns(const PushSecret& secret, LogTime now) {
  return secret.expires == LogTime() || secret.expires > now;
}

// The job has the attribute, and its value equals one of `values` or begins with one of `prefixes`.
struct AttributeCondition {
  std::string attribute = {};
  std::vector<std::string> values = {};
  std::vector<std::string> prefixes = {};

  bool operator==(const AttributeCondition&) const = default;
};

// It has either a URL or a queue.
struct PushSubscriber {
  std::string name = {};  // not empty, and unique in its queue
  std::string url = {};
  std::string queue = {};
  std::vector<PushHeader> headers = {};
  std::vector<PushSecret> secrets = {};        // the newest first; only with secret_per_subscriber
  std::vector<AttributeCondition> match = {};  // it gets the jobs that meet all of them
  // The identity that chose its target. Needs kLevelOfSubscriberCreators.
  std::string creator = {};

  bool operator==(const PushSubscriber&) const = default;
};

inline bool HasFilter(const PushSubscriber& subscriber) { return !subscriber.match.empty(); }

// The numbers are stored.
enum class PushMode : uint8_t { kMulticast = 0, kUnicast = 1 };

enum class PushPace : uint8_t { kAdaptive, kFixed };

struct PushSettings {
  std::vector<PushSubscriber> subscribers = {};  // without any, the jobs wait
  PushMode mode = PushMode::kMulticast;
  bool ack_later = false;     // a 202 means that the receiver acknowledges later
  LogDuration ack_time = {};  // how long it has for that; 0: the job's lease length
  LogDuration timeout = LogDuration::Seconds(30);  // of one request
  uint32_t concurrency = 32;                       // requests in flight to one subscriber
  std::vector<PushSecret> secrets = {};            // the newest first
  // With a project, requests have IronMQ's headers, and retry delays are not spread.
  std::string iron_project = {};  // as its clients spell it
  std::string iron_queue = {};    // likewise
  std::string error_queue = {};   // a full queue name. It gets a report of each push that gave up
  // Any of these needs kLevelOfPushOptions.
  bool send_attributes = false;
  std::vector<uint32_t> no_retry_statuses = {};  // ascending, within the range above
  bool secret_per_subscriber = false;            // `secrets` then signs nothing

  PushPace pace = PushPace::kAdaptive;  // kFixed needs kLevelOfPushPace

  bool operator==(const PushSettings&) const = default;
};

// The numbers are stored.
enum class SubscriberState : uint8_t {
  kPending = 0,   // not tried yet, or to be tried again
  kAccepted = 1,  // it answered 202, and has not acknowledged yet
  kDone = 2,
  kFailed = 3,   // its attempts are exhausted, or a retry cannot help
  kSkipped = 4,  // see push_filter.h. Needs kLevelOfPushFilters
};

struct SubscriberStatus {
  std::string name = {};
  SubscriberState state = SubscriberState::kPending;
  uint32_t tries = 0;
  uint32_t failures = 0;     // since the job's last kick
  uint32_t status_code = 0;  // of the last answer; 0: there was none
  std::string message = {};  // the start of that answer, or why there was none
  LogTime last_try = {};
  LogTime due = {};            // kPending: not before this. kAccepted: the end of its time
  LogTime put_off_since = {};  // since when the job has waited for this subscriber to have room
  LeaseToken token = {};       // of the hand-out in which it was last tried

  bool operator==(const SubscriberStatus&) const = default;
};

struct PushStatuses {
  uint32_t kicks = 0;  // the job's, when these were written
  std::vector<SubscriberStatus> subscribers = {};

  bool operator==(const PushStatuses&) const = default;
};

// Neither result is empty. REQUIRES: the lists, names and messages are within the bounds above.
// Then statuses fit into kPushStatusesBytesMax, but the size of settings must still be checked.
std::string EncodePushSettings(const PushSettings& settings);
std::string EncodePushStatuses(const PushStatuses& statuses);
// DataLoss if the bytes are malformed.
absl::StatusOr<PushSettings> DecodePushSettings(std::string_view bytes);
// Reads only the start of encoded settings. True if that is malformed.
bool HasPushSubscribers(std::string_view bytes);
// Empty bytes give no statuses.
absl::StatusOr<PushStatuses> DecodePushStatuses(std::string_view bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_PUSH_CODEC_H_

// What a shard's pusher shows to monitoring: counters, and the condition of each subscriber.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_MONITOR_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_MONITOR_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"

namespace holdfast {

// Requests that have ended, by their answer. Each counts once.
struct PushCounters {
  uint64_t succeeded = 0;  // a 2xx, including a 202 that awaits an acknowledgement
  uint64_t failed = 0;     // any other answer, or none
  uint64_t throttled = 0;  // the receiver asked for a pause
};

enum class SubscriberCondition : uint8_t {
  kFlowing = 0,
  kOnHold = 1,  // it asked for a pause
  kDown = 2,    // nearly all requests fail, so it only gets probes
};

// A subscriber that has a URL. The counters begin when this node starts to push to it.
struct SubscriberView {
  std::string queue = {};
  std::string name = {};  // its label: see subscriber_label.h
  SubscriberCondition condition = SubscriberCondition::kFlowing;
  LogDuration hold_left = {};  // with kOnHold
  LogDuration down_for = {};   // with kDown
  std::string reason = {};     // its last failure, as one printable line
  uint32_t in_flight = 0;
  uint32_t limit = 1;      // of requests in flight, at present
  bool is_slowed = false;  // a higher concurrency would not give it more requests
  bool is_paced = false;   // it is flowing, slowed and not throttled, and may begin no request now
  bool is_throttled = false;  // it is on hold, or was within the last minute
  PushCounters requests = {};
  uint64_t unfinished = 0;         // of those that succeeded: see PushAnswer::was_reset
  uint64_t failures_in_a_row = 0;  // since its last success, without the throttled requests
};

// A queue that this node pushes.
struct PushQueueView {
  std::string name = {};
  uint64_t version = 0;    // of its push settings
  uint64_t unmatched = 0;  // jobs that no subscriber wanted, since this node began to push it
};

// The totals count from the start of the process.
struct PushSnapshot {
  PushCounters requests = {};
  uint64_t jobs_done = 0;      // without those that an acknowledgement finished
  uint64_t jobs_given_up = 0;  // buried, dead letters, or reported to an error queue
  uint64_t copies = 0;         // for subscribers that are queues
  uint64_t jobs_held = 0;      // now
  // In order of (queue, name). Empty unless this node leads the shard.
  std::vector<SubscriberView> subscribers = {};
  std::vector<PushQueueView> queues = {};  // likewise, but in order of their ids
  bool is_drill = false;                   // the node has started no pusher
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSH_MONITOR_H_

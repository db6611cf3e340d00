// What happened to pushed jobs: in the log, and between the pushers and the receivers. The judges
// of the push profile write and read it.
//
// It knows a subscriber by its name, which must never return once it has left a queue's settings.
//
// Plain values. Nothing is removed, so pointers into it last as long as the run.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PUSH_HISTORY_H_
#define HOLDFAST_TESTS_SIM_PUSH_PUSH_HISTORY_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/push_sender.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

inline constexpr uint32_t kHttpAccepted = 202;

// One period in which one process leads one shard. Unique in a run.
using Reign = StrongInt<struct ReignTag, uint64_t>;

// One request to a receiver.
struct PushTry {
  Reign reign = {};
  Job job = {};  // as it was handed out
  std::string subscriber = {};
  std::shared_ptr<const PushSettings> settings = nullptr;
  SimTime sent{0};
  std::optional<SimTime> heard = std::nullopt;  // when the pusher got the answer
  PushAnswer answer = {};                       // empty until then
  bool is_acknowledged = false;                 // the receiver has sent an acknowledgement
  bool is_unnamed = false;                      // that did not name its subscriber

  bool is_accepted() const { return answer.status_code == kHttpAccepted && settings->ack_later; }
  bool is_success() const { return answer.status_code / 100 == 2 && !is_accepted(); }
  bool asks_for_hold() const { return answer.retry_after.has_value(); }
  bool forbids_retry() const {
    return std::ranges::count(settings->no_retry_statuses, answer.status_code) > 0;
  }
};

struct PushedQueue {
  std::string name = {};
  QueueOptions options = {};
  // All that it has had, in order. They have no subscribers while it does not push.
  std::deque<PushSettings> settings = {PushSettings()};
};

struct PushedJob {
  // The job as of one hand-out.
  struct HandOut {
    LogTime time = {};
    QueueOptions options = {};
    size_t settings = 0;  // their place in the queue's list
    PushStatuses statuses = {};
    std::set<std::string> done = {};
    bool is_settled = false;  // the pusher has ended it with statuses
  };

  PushedQueue* queue = nullptr;
  std::string body = {};
  std::string group = {};
  Job row = {};
  bool has_left = false;
  LeaseToken buried_at = {};  // its token when it was last buried; 0: it never was
  std::map<LeaseToken, HandOut> hand_outs = {};
  PushStatuses statuses = {};
  std::set<std::string> done = {};    // the subscribers whose success was ever logged
  std::set<std::string> copies = {};  // the queues for which a copy was logged
  std::deque<PushTry> tries = {};
  // Of a dead letter, and of a letter that was sent back: the job that became the letter.
  const PushedJob* origin = nullptr;

  bool is_pending() const { return !has_left && row.state != JobState::kBuried; }
};

struct PushHistory {
  std::map<std::string, PushedQueue, std::less<>> queues;
  std::map<JobId, PushedJob> jobs;  // of all queues
};

// These find a subscriber or its status; nullptr: there is none of that name.
inline const PushSubscriber* SubscriberIn(const PushSettings& settings, std::string_view name) {
  const auto found = std::find_if(settings.subscribers.begin(), settings.subscribers.end(),
                                  [name](const auto& one) { return one.name == name; });
  return found == settings.subscribers.end() ? nullptr : &*found;
}
inline const SubscriberStatus* StatusIn(const PushStatuses& statuses, std::string_view name) {
  const auto found = std::find_if(statuses.subscribers.begin(), statuses.subscribers.end(),
                                  [name](const auto& one) { return one.name == name; });
  return found == statuses.subscribers.end() ? nullptr : &*found;
}

// How many of the job's requests to the subscriber pass the test.
inline uint32_t CountTries(const PushedJob& job, std::string_view subscriber,
                           const std::function<bool(const PushTry&)>& test) {
  return static_cast<uint32_t>(
      std::count_if(job.tries.begin(), job.tries.end(),
                    [&](const PushTry& one) { return one.subscriber == subscriber && test(one); }));
}

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PUSH_HISTORY_H_

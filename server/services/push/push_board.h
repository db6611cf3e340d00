// Where a pusher's loop writes what other threads may read (push_monitor.h).
//
// Thread-safety: thread-safe. Times are monotonic microseconds.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_BOARD_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_BOARD_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "server/services/push/push_monitor.h"
#include "server/services/push/push_sender.h"
#include "server/services/push/subscriber_gate.h"

namespace holdfast {

// Names a subscriber on the board. Never reused. 0: none.
using BoardRowId = StrongInt<struct BoardRowIdTag, uint64_t>;

class PushBoard {
 public:
  // Adds the queue, or notes the new version of its push settings.
  void ShowQueue(QueueId id, const std::string& name, uint64_t version);
  void RemoveQueue(QueueId id);
  BoardRowId AddSubscriber(const std::string& queue, const std::string& name);
  void RemoveSubscriber(BoardRowId id);

  // `answer`: of a request that has just ended, or nullptr. It counts in the totals even if the
  // subscriber has been removed.
  void Show(BoardRowId id, const SubscriberGate& gate, const PushAnswer* answer);
  // Whether the subscriber waits for its turn at a server that it shares.
  void ShowTurn(BoardRowId id, bool waits);
  void CountStep(PushStep step, uint64_t copies);
  // A job that matched no filter is done. Does nothing if the queue has been removed.
  void CountUnmatched(QueueId queue);
  void CountHeld(int64_t change);

  PushSnapshot Snapshot(int64_t now) const;

 private:
  struct Row {
    SubscriberView view = {};
    bool awaits_turn = false;
    int64_t held_until = 0;
    std::optional<int64_t> down_since = std::nullopt;
  };

  mutable absl::Mutex mutex_;
  PushSnapshot totals_ ABSL_GUARDED_BY(mutex_);  // without subscribers
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::flat_hash_map<BoardRowId, Row> rows_ ABSL_GUARDED_BY(mutex_);
  std::map<QueueId, PushQueueView> queues_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSH_BOARD_H_

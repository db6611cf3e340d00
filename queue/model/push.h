// Push queues: what the machine knows of them. The shard's leader takes their jobs as a worker
// would, and sends each to the queue's subscribers (server/services/push).
//
// The machine reads neither a queue's push settings nor a job's *statuses*, which say how far each
// subscriber is. The statuses are the job's note. In a push queue the note outlasts hand-outs, and
// progress is dropped. Only a SettlePushCommand writes statuses, and only if its writer has read
// the latest ones.
//
// From kLevelOfPushReceipts on, a job that leaves for another queue keeps its statuses in the
// outbox. A departure replaces the note, so the command must bring them. If it does not, a dead
// letter waits (Job::awaits_outbox) for a MoveCommand that does.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_PUSH_H_
#define HOLDFAST_QUEUE_MODEL_PUSH_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace holdfast {

inline constexpr size_t kPushSettingsBytesMax = 64 << 10;
inline constexpr size_t kPushStatusesBytesMax = 64 << 10;
inline constexpr size_t kPushQueuesMax = 4096;  // in one shard

struct PushRow {
  uint64_t version = 0;       // rises with each change; unique in the shard and never reused
  std::string settings = {};  // not empty
  uint64_t hash = 0;          // of both
};
// Shared, because a queue's record is copied for each query.
using SharedPushRow = std::shared_ptr<const PushRow>;
SharedPushRow MakePushRow(uint64_t version, std::string_view settings);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_PUSH_H_

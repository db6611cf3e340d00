// Commands that would hold up a shard's other clients: large ones and the steps of a mass kick.
// They wait here while small commands go ahead. Their queues take turns. A command with follow-ups
// counts for the queue of the first one, and the deliveries from one shard count as one queue.
//
// Invariant: commands that name the same queue keep their order. While a queue has a command here,
// its later commands join it, whatever their size. With several shards, that is the only order that
// frontends rely on for these commands.
// Bounds: those of Admission. Thread-safety: loop-bound with its shard.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_PACING_BULK_SCHEDULER_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_PACING_BULK_SCHEDULER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <variant>

#include "absl/container/flat_hash_map.h"
#include "queue/model/command.h"
#include "server/engine/shard/pacing/submission.h"

namespace holdfast {

class BulkScheduler {
 public:
  static constexpr size_t kOff = SIZE_MAX;

  struct Item {
    Submission submission;
    bool is_bulk = false;  // else it only waits behind one
    uint64_t after = 0;    // as given to Offer
  };

  // Commands of at least `bulk_bytes` are large. kOff: the scheduler takes nothing.
  explicit BulkScheduler(size_t bulk_bytes) : bulk_bytes_(bulk_bytes) {}

  // Whether a scheduler of `bulk_bytes` takes the command as a step of a mass kick.
  static bool TakesAsKick(const CommandBody& command, size_t bulk_bytes) {
    const auto* const kick = std::get_if<KickCommand>(&command);
    return kick != nullptr && kick->bound >= kKickMax && bulk_bytes != kOff;
  }

  // Takes the submission if it belongs here; false: it is untouched. `after`: how many commands
  // outside the scheduler came before it.
  bool Offer(Submission* submission, uint64_t after);

  bool empty() const { return turns_.empty(); }
  // The oldest command of the queue whose turn it is. REQUIRES: !empty().
  const Item& Front() const { return queues_.find(turns_.front())->second.front(); }
  Submission Pop();

 private:
  const size_t bulk_bytes_;
  absl::flat_hash_map<std::string, std::deque<Item>> queues_;  // none is empty
  std::deque<std::string> turns_;                              // the keys of queues_
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_PACING_BULK_SCHEDULER_H_

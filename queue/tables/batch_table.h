// The batches of one shard (batch_record.h), and the rules that end them.
//
// Bounds: all batches are in memory, but not their jobs. Those that are not finished take at most
// kShardBytesMax, and kQueueBytesMax for one queue. At most kFinishedMax others are kept.
// Thread-safety: thread-compatible. A batch stays where it is until it is removed.

#ifndef HOLDFAST_QUEUE_TABLES_BATCH_TABLE_H_
#define HOLDFAST_QUEUE_TABLES_BATCH_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/change_sink.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/tables/paged_set.h"

namespace holdfast {

struct BatchNode {
  BatchId id;
  BatchRow row;
  PagedSet members;      // kBatch. It is only for a cancel, so it keeps no job in memory
  bool changed = false;  // since the last drain
};

// The tie of a buried job.
inline BatchTie BuriedTieIn(const BatchRow& batch) {
  const bool cancels_it = batch.is_strict && !batch.is_strict_by_default;
  return cancels_it && batch.state < BatchState::kEnded ? BatchTie::kFailed : BatchTie::kNamed;
}

class BatchTable {
 public:
  static constexpr uint64_t kQueueBytesMax = 128 << 20;
  static constexpr uint64_t kShardBytesMax = 256 << 20;
  static constexpr size_t kFinishedMax = 100'000;

  using Name = std::pair<std::string_view, std::string_view>;  // queue, batch
  using ByName = absl::btree_map<Name, BatchNode*>;
  using Ids = absl::btree_set<BatchId>;

  // A running batch's size for the bounds, including its bookkeeping.
  static uint64_t BytesOf(const BatchRow& row);

  // nullptr if there is none.
  BatchNode* Find(BatchId id) const {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? nullptr : found->second.get();
  }
  BatchNode* Find(const Name& name) const;
  // Those that are not finished, and those that are.
  const ByName& running() const { return running_; }
  const ByName& finished() const { return finished_; }
  // Those in the state kEnded, whose follow-ups are due.
  const Ids& ended() const { return ended_; }
  // Those that are cancelled and still have members.
  const Ids& cancelling() const { return cancelling_; }
  // When the next finished batch goes; Never() if there is none.
  LogTime Earliest() const {
    if (expiry_.empty()) return LogTime::Never();
    return expiry_.size() > kFinishedMax ? LogTime::FromMicros(1) : expiry_.begin()->first;
  }
  // Whether a queue's batches can grow by that much.
  bool HasRoom(std::string_view queue, uint64_t bytes) const;
  // The sum of the rows' hashes.
  uint64_t Hash() const;

  // --- What commands do.
  // REQUIRES: no batch has its id or its name, and it is open and empty.
  BatchNode* Open(BatchId id, BatchRow row);
  // Sets what `change` says about follow-ups, `keep` and strictness. REQUIRES: the batch is open.
  void Amend(BatchNode* batch, const BatchChange& change);
  // These four change a job's batch or tie. REQUIRES: its queue does not count it meanwhile.
  // The job becomes pending, or failed if it is buried. REQUIRES: it is in no batch.
  void Add(BatchNode* batch, Job* job);
  // Counts the change, and may end the batch. If that is gone, the tie becomes kNamed.
  void Retie(Job* job, BatchTie tie, LogTime now);
  // `end` counts only if the batch waits for the job. May end the batch. The batch may be gone.
  void Leave(Job* job, MemberEnd end, LogTime now);
  // `to` takes the place of `from`, and no count changes. REQUIRES: `to` is in no batch.
  void HandOver(Job* from, Job* to);
  // After a change of the row's counts, call Settle, which may end the batch.
  BatchRow& Change(BatchNode* batch);
  void Settle(BatchNode* batch, LogTime now);
  // REQUIRES: it has not ended.
  void Close(BatchNode* batch, LogTime now);
  void Cancel(BatchNode* batch, LogTime now);
  // Its follow-ups are on their way. REQUIRES: it has ended.
  void Finish(BatchNode* batch);
  // Removes at most `room` finished batches whose time is over, and returns how many.
  size_t Collect(LogTime now, size_t room);
  void Remove(BatchNode* batch);
  void RemoveAllOf(std::string_view queue);

  void Restore(BatchId id, const BatchRow& row);
  void DrainChanges(ChangeSink* sink);

 private:
  BatchNode* Insert(BatchId id, BatchRow row);
  // Enters the batch in all that follows from its state and size, or takes it out.
  void Index(BatchNode* batch);
  void Unindex(BatchNode* batch);
  // The job enters or leaves the set and the counts of its tie, but not BatchRow::counts.
  void Tie(BatchNode* batch, const Job& job);
  void Untie(BatchNode* batch, const Job& job);

  absl::flat_hash_map<BatchId, std::unique_ptr<BatchNode>> by_id_;
  ByName running_;
  ByName finished_;
  Ids ended_;
  Ids cancelling_;
  absl::btree_set<std::pair<LogTime, BatchId>> expiry_;
  absl::btree_map<std::string, uint64_t, std::less<>> queue_bytes_;
  uint64_t bytes_ = 0;
  std::vector<BatchId> changed_;
  uint64_t unchanged_hash_ = 0;  // of the batches that have not changed since the last drain
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_BATCH_TABLE_H_

// Dedup keys as they come and go: which ones have changed, and which are known not to exist.
//
// A key that a job holds is in memory whenever that job is: it is loaded with the job and evicted
// after it. So any command can end a job and free its key without asking for another row.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_DEDUP_KEYS_H_
#define HOLDFAST_QUEUE_TABLES_DEDUP_KEYS_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/types.h"
#include "queue/model/change_sink.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/tables/dedup_table.h"
#include "queue/tables/queue_state.h"
#include "queue/tables/tables.h"

namespace holdfast {

class DedupKeys {
 public:
  explicit DedupKeys(Tables* tables) : tables_(tables) {}

  // REQUIRES: the queue has no such key.
  void Add(QueueState* queue, std::string_view key, JobId job, LogTime expires,
           LogTime window_end = {}, KeyNote note = {});
  // Removes the entry at a place of the queue's order. REQUIRES: it is in memory.
  void Remove(QueueState* queue, SetKey place);
  // Same for a queue that was deleted; `ref` names its purged set.
  void RemovePurged(const SetRef& ref, SetKey place);
  // Removes the entry that the job holds. What is left of its window stays, with `note` and the
  // entry's KeyNote::was_cancelled.
  void Release(QueueState* queue, JobId job, LogTime now, KeyNote note);
  // Sets KeyNote::was_cancelled in the entry that the job holds, unless that is an alias.
  void NoteCancelled(QueueState* queue, JobId job);
  // REQUIRES: the entry is in memory.
  void SetNote(QueueState* queue, std::string_view key, KeyNote note);

  // A durable entry comes into memory, unless it has ended meanwhile.
  void Load(const DedupRecord& record);
  // The key was looked for and has no durable entry.
  void NoteAbsent(QueueId queue, std::string_view key);
  // True if the key has no entry, in memory or on disk. False: unknown.
  bool IsAbsent(QueueId queue, std::string_view key) const;
  // The entry's latest change is durable. False if the entry is gone or has changed again.
  bool SetFlushed(const DedupRef& ref);
  // Removes the entry from memory if it is durable and outside its window. False if it stays.
  bool TryEvict(QueueId queue, std::string_view key);

  // Reports each changed entry with its latest state.
  void DrainChanges(ChangeSink* sink);

 private:
  using Key = std::pair<QueueId, std::string>;
  struct Change {
    Key key;
    bool existed = false;
    DedupRecord before;
  };

  // `before`: the entry as it is before its first change; nullptr if there is none.
  void MarkChanged(const Key& key, const DedupTable::Entry* before);

  Tables* const tables_;
  std::vector<Change> changes_;
  absl::flat_hash_set<Key> changed_;  // the keys of changes_
  // Found absent, or deleted. Holds at least all keys deleted since the last drain.
  absl::flat_hash_set<Key> absent_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_DEDUP_KEYS_H_

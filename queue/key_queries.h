// What the shell can learn about dedup keys.
//
// Thread-safety: as the machine.

#ifndef HOLDFAST_QUEUE_KEY_QUERIES_H_
#define HOLDFAST_QUEUE_KEY_QUERIES_H_

#include <optional>
#include <string_view>

#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/records.h"
#include "queue/paging/cold_rows.h"

namespace holdfast {

// Whether the record of the key's latest job, if that is done, goes before earlier jobs. Whoever
// awaits a result must not get an older job just because theirs was quick.
enum class DoneFirst : bool { kNo, kYes };

struct KeySearch {
  const Job* job = nullptr;  // points into the machine or the rows
  Needs needs = {};          // not empty: search again with these rows
};

class KeyQueries {
 public:
  explicit KeyQueries(const Machine& machine) : parts_(machine.parts_.get()) {}

  // The key's entry, which may have expired. A default record if there is none. nullopt if memory
  // does not show it, so that the stored row must be read. REQUIRES: the queue exists.
  std::optional<DedupRecord> FindHotEntry(QueueId queue, std::string_view key) const;
  // The job that an entry stands for at `now`. 0: the entry has ended, or its queue is gone.
  JobId JobOf(const DedupRecord& entry, LogTime now) const;
  // The newest unfinished job that the key names. Otherwise the job of its entry, which may be a
  // record. `rows` must be up to date, so each search asks again for the stored rows that it has
  // used. Takes at most four reads, unless the key changes. REQUIRES: the queue exists.
  KeySearch Search(QueueId queue, std::string_view key, DoneFirst done_first, LogTime now,
                   const Loaded& rows) const;

 private:
  const MachineParts* parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_KEY_QUERIES_H_

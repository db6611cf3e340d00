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

namespace holdfast {

class KeyQueries {
 public:
  explicit KeyQueries(const Machine& machine) : parts_(machine.parts_.get()) {}

  // The key's entry, which may have expired. A default record if there is none. nullopt if memory
  // does not show it, so that the stored row must be read. REQUIRES: the queue exists.
  std::optional<DedupRecord> FindHotEntry(QueueId queue, std::string_view key) const;
  // The job that an entry stands for at `now`. 0: the entry has ended, or its queue is gone.
  JobId JobOf(const DedupRecord& entry, LogTime now) const;

 private:
  const MachineParts* parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_KEY_QUERIES_H_

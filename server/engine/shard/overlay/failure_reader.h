// Reads the failure records of jobs for one answer: unflushed ones on the shard's loop, the rest
// from the store on a thread that may block.
//
// Later records overwrite slots. So take the jobs, the overlay and the snapshot in one turn of the
// loop, after the machine's changes are drained.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_FAILURE_READER_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_FAILURE_READER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/failure_record.h"
#include "queue/model/job.h"
#include "server/engine/shard/overlay/dirty_overlay.h"
#include "storage/state_store.h"

namespace holdfast {

class FailureReader {
 public:
  explicit FailureReader(ShardId shard) : shard_(shard) {}

  // Sizes `records` for the job's `newest` records, oldest first, and fills in those that the
  // overlay has. REQUIRES: its elements stay in place until ReadStored has returned.
  void Add(const Job& job, uint32_t newest, const DirtyOverlay& overlay,
           std::vector<FailureRecord>* records);
  // False: ReadStored has records to fill in.
  bool complete() const { return keys_.empty(); }
  // Errors: the snapshot's; DataLoss, naming the key, if a row is missing, malformed or holds
  // another record than its job says.
  absl::Status ReadStored(const StateSnapshot& snapshot) const;

 private:
  ShardId shard_;
  std::vector<std::string> keys_;
  std::vector<FailureRecord*> places_;  // one for each key, with the expected number
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_FAILURE_READER_H_

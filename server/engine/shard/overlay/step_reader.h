// Reads a page of a job's steps: the newest from the overlay, and older ones from the store.
//
// Thread-safety: the constructor runs on the shard's loop, and ReadStored on any thread.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_STEP_READER_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_STEP_READER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "server/engine/shard/overlay/dirty_overlay.h"
#include "storage/state_store.h"

namespace holdfast {

class StepReader {
 public:
  static constexpr uint32_t kRowsMax = 1000;
  // A page ends once it has this many bytes, and so fits into a gRPC client's 4 MiB.
  static constexpr size_t kBytesMax = 3 << 20;

  // The page begins at the row `first`. REQUIRES: the overlay has all the machine's changes.
  StepReader(ShardId shard, const Job& job, uint32_t first, const DirtyOverlay& overlay);

  // False if ReadStored must be called.
  bool complete() const { return stored_ == 0; }
  // DataLoss if a row is missing or malformed. REQUIRES: the snapshot was the overlay's latest when
  // the constructor ran.
  absl::Status ReadStored(const StateSnapshot& snapshot);
  // The encoded rows. REQUIRES: complete().
  std::vector<std::string> TakeRows() { return std::move(rows_); }

 private:
  ShardId shard_;
  JobId job_;
  uint32_t first_;
  uint32_t stored_ = 0;  // rows of the page that come before rows_
  std::vector<std::string> rows_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_STEP_READER_H_

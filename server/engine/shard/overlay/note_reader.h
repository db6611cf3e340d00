// Reads the notes of jobs for one answer: unflushed ones on the shard's loop, the rest from the
// store on a thread that may block.
//
// Notes change. So take the jobs, the overlay and the snapshot in one turn of the loop, after the
// machine's changes are drained.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_NOTE_READER_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_NOTE_READER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "server/engine/shard/overlay/dirty_overlay.h"
#include "storage/state_store.h"

namespace holdfast {

class NoteReader {
 public:
  explicit NoteReader(ShardId shard) : shard_(shard) {}

  // Fills in the job's note if the overlay has it. Does nothing for a job without one.
  // REQUIRES: `note` stays in place until ReadStored has returned.
  void Add(const Job& job, const DirtyOverlay& overlay, std::optional<JobNote>* note);
  // False: ReadStored has notes to fill in.
  bool complete() const { return wanted_.empty(); }
  // Errors: the snapshot's; DataLoss, naming the key, if a row is missing, malformed or of another
  // size than its job says.
  absl::Status ReadStored(const StateSnapshot& snapshot) const;

 private:
  struct Wanted {
    std::string key;
    uint32_t bytes = 0;
    std::optional<JobNote>* place = nullptr;
  };

  ShardId shard_;
  std::vector<Wanted> wanted_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_NOTE_READER_H_

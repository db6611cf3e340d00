// A state store that begins as a snapshot of another, and keeps its own changes in memory. With it,
// a dry run applies a log without copying a job or writing a file.
//
// Bounds: it keeps every flushed batch, and a read looks through all of them. So it is only for the
// end of a log. Thread-safety: as StateStore. Ownership: the snapshot's store outlives it.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_DRAFT_STORE_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_DRAFT_STORE_H_

#include <memory>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/types.h"
#include "storage/state_store.h"

namespace holdfast {

class DraftStore final : public StateStore {
 public:
  // It has only the rows of `shards`.
  DraftStore(std::shared_ptr<const StateSnapshot> base, const std::vector<ShardId>& shards);

  absl::Status Flush(const StateBatch& batch) override;
  // Errors: always FAILED_PRECONDITION, because a whole shard may not fit into memory.
  absl::StatusOr<std::unique_ptr<StateStaging>> Stage(std::string_view begin,
                                                      std::string_view end) override;
  std::shared_ptr<const StateSnapshot> Snapshot() const override;
  void Reclaim() override {}
  StateStats Stats() const override { return {}; }

 private:
  mutable absl::Mutex mutex_;
  std::shared_ptr<const StateSnapshot> rows_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_DRAFT_STORE_H_

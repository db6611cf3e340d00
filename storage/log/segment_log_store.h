// SegmentLogStore: the LogStore in append-only segment files.
//
// Start with storage/FORMAT.md (what is on disk and why) and storage/README.md (the parts).

#ifndef HOLDFAST_STORAGE_LOG_SEGMENT_LOG_STORE_H_
#define HOLDFAST_STORAGE_LOG_SEGMENT_LOG_STORE_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "storage/file_system.h"
#include "storage/log/entry_index.h"
#include "storage/log/recovery.h"
#include "storage/log/segment_pool.h"
#include "storage/log/segment_writer.h"
#include "storage/log_store.h"
#include "storage/stored_files.h"

namespace holdfast {

struct SegmentLogOptions {
  // Size of a segment file, from 4 KiB to 1 GiB. A larger one is made for an entry that needs it.
  uint64_t segment_bytes = 64ull << 20;
  // The size while the log lends its room. Unless it is below segment_bytes, the log never does.
  uint64_t small_segment_bytes = 4ull << 20;
  // Files kept for reuse. At least 1: one is always held ready, and its space is what a batch
  // without entries (a compaction, say) may use when the disk is full.
  size_t spare_segments_max = 4;
  // A secret number for the log's records when the log is first made; 0: drawn from the system.
  uint64_t salt = 0;
  // The open changes no segment, and writes fail with FAILED_PRECONDITION.
  bool read_only = false;
};

// See LogStore for the contract.
//
// Bounds: memory 12 bytes per entry held, 1 MiB at recovery, 64 KiB for writing. Disk: the
// segments from the oldest entry held on, and the spares; an open adds one segment (and shortens
// the one before it to what is used).
// A file system that copies on write may lack room for preallocated space. Then the batch is taken
// out of the file again, and the store goes on, unless that fails too.
//
// The preallocated space doubles as the node's ballast. On a full disk the log *lends* it: it cuts
// its spare, continues in small segments, and keeps less for other replicas (LastBehind). It begins
// to lend by itself when a segment and a spare do not fit, and ends only in TakeRoomBack.
class SegmentLogStore final : public LogStore, public StoredFiles {
 public:
  // Opens the log in `directory` (made if it is not there) and holds its lock. Everything found is
  // verified. Errors: DATA_LOSS (damage below what was synced; names file, offset and what),
  // FAILED_PRECONDITION (another format version), UNAVAILABLE (in use), RESOURCE_EXHAUSTED (no
  // space), others from the disk. No error changes what is stored.
  // `files` must outlive the store.
  static absl::StatusOr<std::unique_ptr<SegmentLogStore>> Open(FileSystem* files,
                                                               const std::string& directory,
                                                               const SegmentLogOptions& options);

  // Syncs nothing: call Sync() or Seal() first.
  ~SegmentLogStore() override = default;

  // What the open found.
  const LogRecovery& recovery() const { return recovery_; }

  absl::Status Write(const LogBatch& batch, SyncMode sync) override;
  absl::Status Sync() override;
  absl::Status Seal() override;
  absl::Status ReadEntries(ShardId shard, LogIndex begin, LogIndex end, uint64_t bytes_max,
                           std::vector<StoredEntry>* entries) const override;
  absl::StatusOr<Term> TermAt(ShardId shard, LogIndex index) const override;
  ShardLog Describe(ShardId shard) const override;
  LogUsage Usage() const override;
  // To whole segments; what is in the one that is being written does not count. While the log
  // lends its room, `bytes` shrinks in proportion to the segments.
  LogIndex LastBehind(ShardId shard, uint64_t bytes) const override;

  std::vector<std::string> ListFiles() const override;
  absl::Status VerifyFile(const std::string& path, ReadPace pace) const override;

  // Any thread may call these three. The first two wait for a write that is under way.
  //
  // Frees what the log can do without, also if it lends already. Errors stop the log.
  absl::Status LendRoom();
  // Allocates two segments of the usual size, and ends the lending. RESOURCE_EXHAUSTED: they do not
  // fit, and the log still lends. Other errors stop the log.
  absl::Status TakeRoomBack();
  // How much the log lacks of a segment and a spare of the usual size. nullopt: it does not lend.
  std::optional<uint64_t> LentBytes() const;

 private:
  struct Segment {
    uint64_t sequence = 0;
    std::string path;
    std::shared_ptr<File> file;
    uint64_t file_bytes = 0;
    uint64_t end = 0;  // of the records that no longer change
  };
  // Before record `record` of the batch a segment of that size must be begun.
  struct PlannedSwitch {
    size_t record = 0;
    uint64_t capacity_bytes = 0;
  };

  SegmentLogStore(FileSystem* files, std::string directory, const SegmentLogOptions& options,
                  std::unique_ptr<FileLock> lock);

  absl::Status TakeOver(RecoveredLog log) ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);
  // Reserves the segment that an open begins, and returns its size. `last` may be null.
  absl::StatusOr<uint64_t> ReserveFirst(const RecoveredSegment* last)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);
  // Frees the unused end of the segment that was written last before the open.
  absl::Status CutUnusedEnd(const RecoveredSegment& last);
  bool CanLend() const { return options_.small_segment_bytes < options_.segment_bytes; }
  absl::Status ResizeSegments(uint64_t segment_bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);
  absl::StatusOr<std::vector<PlannedSwitch>> PlanAndReserve(const LogBatch& batch)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);
  absl::Status WriteRecords(const LogBatch& batch, const std::vector<PlannedSwitch>& switches,
                            SyncMode sync) ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);
  absl::StatusOr<EntryPosition> AddRecord(const LogBatch& batch, const LogRecord& record);
  // Makes records [begin, begin + positions_.size()) of the batch visible.
  void Publish(const LogBatch& batch, size_t begin);
  absl::Status BeginSegment(uint64_t capacity_bytes, uint64_t previous_end)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);
  absl::Status TryBeginSegment(uint64_t capacity_bytes, uint64_t previous_end)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);
  absl::Status SyncAndReclaim() ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);
  // Frees segments that nothing needs. REQUIRES: all that was written is synced.
  absl::Status Reclaim() ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);
  // See SegmentPool.
  absl::Status FreeSurplus(uint64_t bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);
  absl::Status Stop(const absl::Status& why) ABSL_EXCLUSIVE_LOCKS_REQUIRED(writing_);

  FileSystem* const files_;
  const std::string directory_;
  const SegmentLogOptions options_;
  const std::unique_ptr<FileLock> lock_;
  uint64_t salt_ = 0;
  LogRecovery recovery_;

  // Held during each write, because other threads lend the pool's room.
  absl::Mutex writing_ ABSL_ACQUIRED_BEFORE(mutex_);
  absl::Status stopped_ ABSL_GUARDED_BY(writing_);  // not ok: why nothing can be written any more
  SegmentPool pool_ ABSL_GUARDED_BY(writing_);

  // The writer's.
  bool sealed_ = false;  // since the last Write
  std::unique_ptr<SegmentWriter> writer_;
  std::vector<EntryPosition> positions_;  // of records written but not yet published

  // Changed by the writer, read by everyone.
  mutable absl::Mutex mutex_;
  EntryIndex index_ ABSL_GUARDED_BY(mutex_);
  std::deque<Segment> segments_ ABSL_GUARDED_BY(mutex_);  // without gaps; the last is written to
  uint64_t spare_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool lends_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_LOG_SEGMENT_LOG_STORE_H_

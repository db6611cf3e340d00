// Reclaimer: has the rows that flushes deleted removed from the files.
//
// RocksDB merges deletions with the rows that they delete when it is told to, and drops both
// if no snapshot shows the rows. Told too early it rewrites both for nothing, so what a flush
// deleted waits here until the snapshots from before it are gone.
//
// A snapshot of our own, the *pin*, is older than (nearly) all rows. Without it RocksDB would
// rewrite every file of new rows once, as soon as all snapshots show it, only to
// clear sequence numbers. Rows newer than the pin can be dropped in spite of it; rows that it shows
// can not. So it is taken anew when the files in which it keeps deleted rows are large beside
// the files that are then rewritten.
//
// If RocksDB compacts while a snapshot still sees deleted rows, it writes both the rows and their
// deletions to the last level, where hints have no effect. It rewrites such a file once all
// snapshots are newer than the file. That needs a new pin, and perhaps one more flush before it.
//
// Bounds: remembers at most kWaitingMax ranges, and forgets the oldest. The pin is replaced before
// more than kPinnedMax of them wait for it.
// Thread-safety: used only by the flushing thread.

#ifndef HOLDFAST_STORAGE_ROCKSDB_RECLAIMER_H_
#define HOLDFAST_STORAGE_ROCKSDB_RECLAIMER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/rocksdb/batch_files.h"
#include "storage/rocksdb/database.h"
#include "storage/rocksdb/dead_payloads.h"
#include "storage/rocksdb/dead_rows.h"
#include "storage/rocksdb/file_survey.h"
#include "storage/rocksdb/rocksdb_snapshot.h"

namespace holdfast {

class Reclaimer {
 public:
  static constexpr size_t kWaitingMax = 16384;
  static constexpr size_t kPinnedMax = 1024;

  // `current` is what readers have now; no older snapshot exists.
  Reclaimer(std::shared_ptr<Database> database, std::shared_ptr<const RocksDbSnapshot> current);

  // `files` have been added, and `current`, which shows them, is what readers get from now on.
  void Flushed(const TableFiles& files, const std::shared_ptr<const RocksDbSnapshot>& current);

  // Requests a compaction of a mostly deleted range, whatever its size.
  void Emptied(const DeadRows::Span& span);

  // The sequence number of the oldest snapshot that a reader has or can get.
  uint64_t OldestInUse();

  // Starts the removal of what nobody can see any more; RocksDB's threads do the work. Cheap if
  // there is nothing.
  void Run();

  // True if a flush must advance the sequence number. An empty one is enough.
  bool needs_flush() const { return needs_flush_; }

 private:
  // A range in which many rows were deleted or replaced.
  struct Range {
    Table table = Table::kMeta;
    std::string first;
    std::string last;  // Included.
    uint64_t puts = 0;
    uint64_t deletes = 0;
    uint64_t visible_from = 0;    // The first sequence number that shows it.
    bool is_mostly_dead = false;  // Its counts are not set.

    bool Overlaps(const SurveyedFile& file) const {
      return first <= file.last && file.first <= last;
    }
  };

  using Files = FileSurvey::Files;

  void TakeReady(const Files& files);
  bool IsPinned(const SurveyedFile& file) const { return file.oldest_sequence <= pin_->sequence(); }
  bool PinIsInTheWay(const Files& files) const;
  bool IsDense(const Range& range) const;
  void Compact(const Range& range) const;

  const std::shared_ptr<Database> database_;
  std::deque<std::weak_ptr<const RocksDbSnapshot>> in_use_;  // What readers got, oldest first.
  std::unique_ptr<RocksDbSnapshot> pin_;
  std::deque<Range> waiting_;  // For snapshots to go; rising by visible_from.
  std::vector<Range> pinned_;  // For another pin.
  DeadPayloads payloads_{database_.get()};
  uint64_t last_flush_;  // The first sequence number that shows it.
  FileSurvey survey_{database_.get(), last_flush_};
  // The last flush and the compacted bytes at the last survey that left nothing to wait for.
  std::optional<std::pair<uint64_t, uint64_t>> settled_at_;
  bool needs_flush_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_ROCKSDB_RECLAIMER_H_

// The notes of jobs that have changed within one generation, as encoded rows.
//
// Every job that finishes with a record has a note, so a small one costs no allocation.
//
// Thread-safety: thread-compatible; const methods may run concurrently.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_DIRTY_NOTES_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_DIRTY_NOTES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "queue/model/job_note.h"
#include "server/engine/shard/overlay/paged_map.h"
#include "server/engine/shard/overlay/row_arena.h"

namespace holdfast {

// Jobs are named by their sequence numbers. An empty row stands for a deleted note.
class DirtyNotes {
 public:
  void Put(uint64_t sequence, const JobNote& note);
  // The store may have a row, which a flush must delete.
  void Delete(uint64_t sequence);
  // The store has no row.
  void Forget(uint64_t sequence);

  // nullopt: unchanged. The view is valid until the next change.
  std::optional<std::string_view> Find(uint64_t sequence) const;
  // Calls visit(sequence, row) in rising order.
  template <class Visit>
  void ForEach(Visit visit) const {
    rows_.ForEachSorted([&](uint64_t sequence, const Row& row) {
      visit(sequence, std::string_view(row.data, row.size));
    });
  }
  size_t size() const { return rows_.size(); }
  // Estimated memory.
  size_t bytes() const { return rows_.bytes() + arena_.bytes() + large_bytes_; }

 private:
  struct Row {
    char* data;
    size_t size;
  };

  void Clear(uint64_t sequence, Row* row);

  PagedMap<Row> rows_;
  RowArena arena_;
  std::map<uint64_t, std::string> large_;  // the rows that do not fit into the arena's blocks
  size_t large_bytes_ = 0;
  std::string scratch_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_OVERLAY_DIRTY_NOTES_H_

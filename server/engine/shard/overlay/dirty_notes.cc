#include "server/engine/shard/overlay/dirty_notes.h"

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "queue/model/job_note.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/shard/overlay/row_arena.h"

namespace holdfast {
namespace {

// A node of the map, and what the allocator adds.
constexpr size_t kLargeNoteExtraBytes = 96;

}  // namespace

void DirtyNotes::Put(uint64_t sequence, const JobNote& note) {
  const size_t room = BytesOf(note) + kNoteRowExtraBytesMax;
  if (scratch_.size() < room) scratch_.resize(room);
  const size_t size = WriteNoteRow(note, scratch_.data());
  Row* const row = rows_.FindOrInsert(sequence);
  Clear(sequence, row);
  row->size = size;
  if (size <= RowArena::kBlockBytesMax) {
    row->data = arena_.Allocate(size);
    std::memcpy(row->data, scratch_.data(), size);
  } else {
    row->data = large_[sequence].assign(scratch_, 0, size).data();
    large_bytes_ += size + kLargeNoteExtraBytes;
  }
}

void DirtyNotes::Delete(uint64_t sequence) { Clear(sequence, rows_.FindOrInsert(sequence)); }

void DirtyNotes::Forget(uint64_t sequence) {
  Row* const row = rows_.Find(sequence);
  if (row == nullptr) return;
  Clear(sequence, row);
  rows_.Erase(sequence);
}

std::optional<std::string_view> DirtyNotes::Find(uint64_t sequence) const {
  const Row* const row = rows_.Find(sequence);
  if (row == nullptr) return std::nullopt;
  return std::string_view(row->data, row->size);
}

void DirtyNotes::Clear(uint64_t sequence, Row* row) {
  if (row->size > RowArena::kBlockBytesMax) {
    large_.erase(sequence);
    large_bytes_ -= row->size + kLargeNoteExtraBytes;
  } else if (row->size > 0) {
    arena_.Free(row->data, row->size);
  }
  *row = {};
}

}  // namespace holdfast

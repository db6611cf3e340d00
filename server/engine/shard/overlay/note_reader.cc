#include "server/engine/shard/overlay/note_reader.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/check.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/dirty_overlay.h"
#include "storage/state_batch.h"
#include "storage/state_store.h"

namespace holdfast {
namespace {

absl::Status FillFromNoteRow(std::optional<std::string_view> row, uint32_t bytes,
                             std::optional<JobNote>* place) {
  if (!row.has_value()) return absl::DataLossError("the job's result or progress is missing");
  absl::StatusOr<JobNote> note = DecodeNoteRow(*row);
  if (!note.ok()) return note.status();
  if (BytesOf(*note) != bytes) {
    return absl::DataLossError("the job's result or progress has " +
                               std::to_string(BytesOf(*note)) + " bytes instead of " +
                               std::to_string(bytes));
  }
  *place = *std::move(note);
  return absl::OkStatus();
}

}  // namespace

void NoteReader::Add(const Job& job, const DirtyOverlay& overlay, std::optional<JobNote>* note) {
  if (job.note_bytes == 0) return;
  if (const auto row = overlay.FindNoteRow(job.id); row.has_value()) {
    CHECK(FillFromNoteRow(row, job.note_bytes, note).ok());
  } else {
    wanted_.push_back({.key = NoteRowKey(shard_, job.id), .bytes = job.note_bytes, .place = note});
  }
}

absl::Status NoteReader::ReadStored(const StateSnapshot& snapshot) const {
  if (complete()) return absl::OkStatus();
  std::vector<std::string_view> keys;
  keys.reserve(wanted_.size());
  for (const Wanted& wanted : wanted_) keys.emplace_back(wanted.key);
  absl::Status error;
  const auto found = [&](size_t i, std::optional<std::string_view> row) {
    const absl::Status status = FillFromNoteRow(row, wanted_[i].bytes, wanted_[i].place);
    if (!status.ok()) error.Update(RowError(status, "kPayload", keys[i]));
  };
  const absl::Status read = snapshot.MultiGet(Table::kPayload, keys, Reach::kDevice, found);
  return read.ok() ? error : read;
}

}  // namespace holdfast

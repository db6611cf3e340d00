// A job's note as bytes (queue/model/job_note.h): its row, and the parts of commands that it is
// made from. The parts follow the conventions of field_codec.h. Layout: FORMAT.md.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_NOTE_CODEC_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_NOTE_CODEC_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/coding.h"
#include "queue/model/command.h"
#include "queue/model/job_note.h"

namespace holdfast {

// The row is at most this much longer than BytesOf the note.
inline constexpr size_t kNoteRowExtraBytesMax = 64;
// Returns the size of the row. REQUIRES: `out` has room for the longest row that the note can have.
size_t WriteNoteRow(const JobNote& note, char* out);
std::string EncodeNoteRow(const JobNote& note);
// DataLoss if the row is malformed.
absl::StatusOr<JobNote> DecodeNoteRow(std::string_view value);

// The writers require what they write to be within its bounds, and the readers refuse more.
void PutJobResult(std::string* out, const ResultView& result);
bool ReadJobResult(ByteReader* in, ResultView* result);
void PutWorkerName(std::string* out, std::string_view worker);
bool ReadWorkerName(ByteReader* in, std::string_view* worker);

// The end of a delete that has results, a worker or LeaseRule::kIssued.
inline bool HasDeleteReport(const DeleteCommand& body) {
  return !body.results.empty() || !body.worker.empty() || body.rule == LeaseRule::kIssued;
}
void PutDeleteReport(std::string* out, const DeleteCommand& body);
bool ReadDeleteReport(ByteReader* in, DeleteCommand* body);

// The end of a delete by id: its result, or else its keep_seconds. It may be empty.
void PutDeleteJobTerms(std::string* out, const DeleteJobCommand& body);
bool ReadDeleteJobTerms(ByteReader* in, DeleteJobCommand* body);

// The end of a touch that has progress.
void PutTouchProgress(std::string* out, const ProgressView& progress);
bool ReadTouchProgress(ByteReader* in, ProgressView* progress);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_NOTE_CODEC_H_

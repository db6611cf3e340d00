#include "server/engine/codec/note_codec.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/check.h"
#include "base/coding.h"
#include "queue/model/command.h"
#include "queue/model/job_note.h"
#include "server/engine/codec/field_codec.h"

namespace holdfast {
namespace {

constexpr uint8_t kNoteRowVersion = 1;
constexpr uint8_t kNoteRowWithStatuses = 2;
constexpr uint8_t kNoteRowWithFollowUps = 3;
constexpr uint8_t kResultOnlyForParent = 128;  // shares a byte with the kind

uint8_t NoteRowVersionOf(const JobNote& note) {
  if (!note.follow_ups.empty()) return kNoteRowWithFollowUps;
  return note.statuses.empty() ? kNoteRowVersion : kNoteRowWithStatuses;
}

bool ReadFollowUpSpans(ByteReader* in, std::vector<FollowUpSpan>* spans) {
  uint64_t count = 0;
  if (!field_codec::ReadCount(in, kFollowUpSpansMax, 4, &count)) return false;
  spans->resize(count);
  return std::ranges::all_of(*spans, [in](FollowUpSpan& span) {
    std::string_view queue;
    if (!in->Bytes(&queue)) return false;
    span.queue = queue;
    return field_codec::ReadEach(in, &span.jobs, &span.first, &span.last);
  });
}

bool ReadNoteRow(ByteReader* in, JobNote* note) {
  uint8_t version = 0;
  if (!in->Fixed8(&version) || version == 0 || version > kNoteRowWithFollowUps ||
      !field_codec::ReadEnum(in, ResultKind::kLost, &note->result) ||
      !field_codec::ReadEach(in, &note->time, &note->millionths, &note->successor)) {
    return false;
  }
  for (std::string* text :
       {&note->worker, &note->target, &note->group, &note->batch, &note->value}) {
    std::string_view bytes;
    if (!in->Bytes(&bytes)) return false;
    *text = bytes;
  }
  std::string_view statuses;
  if (version >= kNoteRowWithStatuses && !in->Bytes(&statuses)) return false;
  note->statuses = statuses;
  if (version >= kNoteRowWithFollowUps && !ReadFollowUpSpans(in, &note->follow_ups)) return false;
  return version == NoteRowVersionOf(*note) && in->Done();
}

}  // namespace

size_t WriteNoteRow(const JobNote& note, char* out) {
  char* end = out;
  const uint8_t version = NoteRowVersionOf(note);
  *end++ = static_cast<char>(version);
  *end++ = static_cast<char>(note.result);
  end = field_codec::WriteVarint(end, note.time.micros());
  end = field_codec::WriteVarint(end, note.millionths);
  end = field_codec::WriteVarint(end, note.successor.value());
  const auto write = [&end](const std::string& text) {
    end = std::copy(text.begin(), text.end(), field_codec::WriteVarint(end, text.size()));
  };
  for (const std::string* text :
       {&note.worker, &note.target, &note.group, &note.batch, &note.value}) {
    write(*text);
  }
  if (version >= kNoteRowWithStatuses) write(note.statuses);
  if (version >= kNoteRowWithFollowUps) end = field_codec::WriteVarint(end, note.follow_ups.size());
  for (const FollowUpSpan& span : note.follow_ups) {
    write(span.queue);
    for (const uint64_t number : {uint64_t{span.jobs}, span.first.value(), span.last.value()}) {
      end = field_codec::WriteVarint(end, number);
    }
  }
  return static_cast<size_t>(end - out);
}

std::string EncodeNoteRow(const JobNote& note) {
  std::string row(BytesOf(note) + kNoteRowExtraBytesMax, '\0');
  row.resize(WriteNoteRow(note, row.data()));
  return row;
}

absl::StatusOr<JobNote> DecodeNoteRow(std::string_view value) {
  ByteReader in(value);
  JobNote note;
  if (ReadNoteRow(&in, &note)) return note;
  return absl::DataLossError("note row of " + std::to_string(value.size()) +
                             " bytes: malformed at byte " +
                             std::to_string(value.size() - in.remaining()));
}

void PutJobResult(std::string* out, const ResultView& result) {
  CHECK(result.fits());
  PutFixed8(out, static_cast<uint8_t>(static_cast<uint8_t>(result.kind) |
                                      (result.only_for_parent ? kResultOnlyForParent : 0)));
  PutBytes(out, result.value);
}
bool ReadJobResult(ByteReader* in, ResultView* result) {
  uint8_t kind = 0;
  if (!in->Fixed8(&kind)) return false;
  result->only_for_parent = kind >= kResultOnlyForParent;
  result->kind = static_cast<ResultKind>(kind % kResultOnlyForParent);
  return result->kind <= ResultKind::kLost && in->Bytes(&result->value) && result->fits();
}

void PutWorkerName(std::string* out, std::string_view worker) {
  CHECK_LE(worker.size(), kWorkerNameBytesMax);
  PutBytes(out, worker);
}
bool ReadWorkerName(ByteReader* in, std::string_view* worker) {
  return in->Bytes(worker) && worker->size() <= kWorkerNameBytesMax;
}

// This end begins with a byte that is no level, so no part of a command is a whole one.

void PutDeleteReport(std::string* out, const DeleteCommand& body) {
  CHECK(body.results.empty() || body.results.size() == body.leases.size());
  PutFixed8(out, (body.results.empty() ? 0 : 1) | (body.rule == LeaseRule::kIssued ? 2 : 0));
  PutWorkerName(out, body.worker);
  for (const ResultView& result : body.results) PutJobResult(out, result);
}
bool ReadDeleteReport(ByteReader* in, DeleteCommand* body) {
  uint8_t flags = 0;
  if (!field_codec::ReadFlags(in, 3, &flags) || !ReadWorkerName(in, &body->worker)) return false;
  if ((flags & 2) != 0) body->rule = LeaseRule::kIssued;
  if ((flags & 1) == 0) return HasDeleteReport(*body);
  body->results.resize(body->leases.size());
  return !body->results.empty() &&
         std::all_of(body->results.begin(), body->results.end(),
                     [in](ResultView& result) { return ReadJobResult(in, &result); });
}

// Neither first byte is a level, so no part of the command is a whole one.
void PutDeleteJobTerms(std::string* out, const DeleteJobCommand& body) {
  if (body.result.has_value()) {
    CHECK_EQ(body.keep_seconds, 0U);
    PutFixed8(out, 1);
    PutJobResult(out, *body.result);
  } else if (body.keep_seconds != 0) {
    PutFixed8(out, 0);
    field_codec::Put(out, uint64_t{body.keep_seconds});
  }
}
bool ReadDeleteJobTerms(ByteReader* in, DeleteJobCommand* body) {
  uint8_t has_result = 0;
  if (!field_codec::ReadFlags(in, 1, &has_result)) return false;
  if (has_result != 0) return ReadJobResult(in, &body->result.emplace());
  return field_codec::Read(in, &body->keep_seconds) && body->keep_seconds != 0;
}

void PutTouchProgress(std::string* out, const ProgressView& progress) {
  CHECK(progress.fits());
  field_codec::Put(out, uint64_t{progress.millionths});
  PutBytes(out, progress.text);
}
bool ReadTouchProgress(ByteReader* in, ProgressView* progress) {
  return field_codec::Read(in, &progress->millionths) && in->Bytes(&progress->text) &&
         progress->fits();
}

}  // namespace holdfast

// The part of row_codec.h for dedup keys.

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/coding.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/row_codec.h"

namespace holdfast {
namespace {

using field_codec::Put;
using field_codec::Read;

// The second version begins with a DedupRecord::window_end, and the third also with its note.
constexpr uint8_t kDedupRowVersion1 = 1;
constexpr uint8_t kDedupRowVersion2 = 2;
constexpr uint8_t kDedupRowVersion3 = 3;

void PutDedupHead(std::string* out, LogTime window_end, KeyNote note) {
  if (note != KeyNote()) {
    PutFixed8(out, kDedupRowVersion3);
    return field_codec::PutEach(out, window_end, note.Pack());
  }
  PutFixed8(out, window_end == LogTime() ? kDedupRowVersion1 : kDedupRowVersion2);
  if (window_end != LogTime()) Put(out, window_end);
}

bool ReadDedupHead(ByteReader* in, DedupRecord* record) {
  uint8_t version = 0;
  if (!in->Fixed8(&version)) return false;
  if (version == kDedupRowVersion1) return true;
  if (!Read(in, &record->window_end)) return false;
  if (version == kDedupRowVersion2) return record->window_end != LogTime();
  uint64_t note = 0;
  if (version != kDedupRowVersion3 || !Read(in, &note)) return false;
  record->note = KeyNote::Unpack(note);
  return note != 0;
}

absl::Status MalformedDedupRow(const char* what, std::string_view value) {
  const uint8_t version = value.empty() ? kDedupRowVersion1 : static_cast<uint8_t>(value[0]);
  if (version == 0 || version > kDedupRowVersion3) {
    return absl::DataLossError(std::string(what) + " row of version " + std::to_string(version) +
                               ", which is not known");
  }
  return absl::DataLossError(std::string(what) + " row of " + std::to_string(value.size()) +
                             " bytes: malformed");
}

}  // namespace

std::string EncodeDedupRow(const DedupRecord& record) {
  std::string out;
  PutDedupHead(&out, record.window_end, record.note);
  Put(&out, record.job);
  Put(&out, record.expires);
  return out;
}

absl::StatusOr<DedupRecord> DecodeDedupRow(QueueId queue, std::string_view key,
                                           std::string_view value) {
  ByteReader in(value);
  DedupRecord record{queue, std::string(key), JobId(), LogTime()};
  if (!ReadDedupHead(&in, &record) || !Read(&in, &record.job) || !Read(&in, &record.expires) ||
      !in.Done()) {
    return MalformedDedupRow("dedup", value);
  }
  return record;
}

std::string EncodeDedupIndexRow(std::string_view key, LogTime window_end, KeyNote note) {
  std::string out;
  out.reserve(1 + key.size());
  PutDedupHead(&out, window_end, note);
  out.append(key);
  return out;
}

absl::StatusOr<DedupRecord> DecodeDedupIndexRow(QueueId queue, SetKey place,
                                                std::string_view value) {
  ByteReader in(value);
  std::string_view key;
  DedupRecord record{queue, {}, JobId(place.id), LogTime::FromMicros(place.key)};
  if (!ReadDedupHead(&in, &record) || in.remaining() == 0 || !in.Skip(in.remaining(), &key)) {
    return MalformedDedupRow("dedup index", value);
  }
  record.key = key;
  return record;
}

}  // namespace holdfast

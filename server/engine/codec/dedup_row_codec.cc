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

// The second version begins with a DedupRecord::window_end.
constexpr uint8_t kDedupRowVersion1 = 1;
constexpr uint8_t kDedupRowVersion2 = 2;

void PutDedupHead(std::string* out, LogTime window_end) {
  PutFixed8(out, window_end == LogTime() ? kDedupRowVersion1 : kDedupRowVersion2);
  if (window_end != LogTime()) Put(out, window_end);
}

bool ReadDedupHead(ByteReader* in, LogTime* window_end) {
  uint8_t version = 0;
  if (!in->Fixed8(&version)) return false;
  return version == kDedupRowVersion1 ||
         (version == kDedupRowVersion2 && Read(in, window_end) && *window_end != LogTime());
}

absl::Status MalformedDedupRow(const char* what, std::string_view value) {
  const uint8_t version = value.empty() ? kDedupRowVersion1 : static_cast<uint8_t>(value[0]);
  if (version == 0 || version > kDedupRowVersion2) {
    return absl::DataLossError(std::string(what) + " row of version " + std::to_string(version) +
                               ", which is not known");
  }
  return absl::DataLossError(std::string(what) + " row of " + std::to_string(value.size()) +
                             " bytes: malformed");
}

}  // namespace

std::string EncodeDedupRow(const DedupRecord& record) {
  std::string out;
  PutDedupHead(&out, record.window_end);
  Put(&out, record.job);
  Put(&out, record.expires);
  return out;
}

absl::StatusOr<DedupRecord> DecodeDedupRow(QueueId queue, std::string_view key,
                                           std::string_view value) {
  ByteReader in(value);
  DedupRecord record{queue, std::string(key), JobId(), LogTime()};
  if (!ReadDedupHead(&in, &record.window_end) || !Read(&in, &record.job) ||
      !Read(&in, &record.expires) || !in.Done()) {
    return MalformedDedupRow("dedup", value);
  }
  return record;
}

std::string EncodeDedupIndexRow(std::string_view key, LogTime window_end) {
  std::string out;
  out.reserve(1 + key.size());
  PutDedupHead(&out, window_end);
  out.append(key);
  return out;
}

absl::StatusOr<DedupRecord> DecodeDedupIndexRow(QueueId queue, SetKey place,
                                                std::string_view value) {
  ByteReader in(value);
  std::string_view key;
  LogTime window_end;
  if (!ReadDedupHead(&in, &window_end) || in.remaining() == 0 || !in.Skip(in.remaining(), &key)) {
    return MalformedDedupRow("dedup index", value);
  }
  return DedupRecord{queue, std::string(key), JobId(place.id), LogTime::FromMicros(place.key),
                     window_end};
}

}  // namespace holdfast

// The first byte chooses a decoder, the rest is its input: an error, or a record that encodes to
// a fixed point.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/outcome_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {
namespace {

constexpr ShardId kShard(1);

// Decodes, encodes, and does so again: both encodings are equal.
template <class Decode, class Encode>
void Check(std::string_view bytes, Decode decode, Encode encode) {
  const auto first = decode(bytes);
  if (!first.ok()) return;
  const std::string once = encode(*first);
  const auto second = decode(once);
  CHECK(second.ok());
  CHECK(encode(*second) == once);
}

SmallRowKey KeyOfKind(int kind) {
  switch (kind) {
    case 0:
      return GlobalsKey{};
    case 1:
      return HolderKey{};
    case 2:
      return NodeFloorKey{};
    case 3:
      return RequestKey{};
    case 4:
      return SessionKey{};
    case 5:
      return SessionOutcomeKey{};
    case 7:
      return ClusterRecordKey{};
    case 8:
      return CatalogKey{};
    case 9:
      return ScheduleKey{};
    case 10:
      return OutboxKey{};
    case 11:
      return ChannelKey{};
    case 12:
      return BatchKey{};
    default:
      return GraveKey{};
  }
}

void DecodeKeys(std::string_view bytes) {
  Check(
      bytes, [](std::string_view key) { return ParseJobRowKey(kShard, key); },
      [](JobId job) { return JobRowKey(kShard, job); });
  Check(
      bytes, [](std::string_view key) { return ParseQueueRowKey(kShard, key); },
      [](QueueId queue) { return QueueRowKey(kShard, queue); });
  Check(
      bytes, [](std::string_view key) { return ParseSmallRowKey(kShard, key); },
      [](const SmallRowKey& key) { return SmallRowKeyBytes(kShard, key); });
  Check(
      bytes, [](std::string_view key) { return ParseGroupRowKey(kShard, key); },
      [](GroupId group) { return GroupRowKey(kShard, group); });
  if (const auto job = JobOfNoteRowKey(kShard, bytes)) CHECK(NoteRowKey(kShard, *job) == bytes);
  const SetRef set = {SetKind::kReady, QueueId(1), 0, Holder()};
  Check(
      bytes, [&](std::string_view key) { return ParseIndexKey(kShard, set, key); },
      [&](SetKey place) { return IndexKey(kShard, set, place); });
}

void DecodeGroupRows(std::string_view bytes) {
  Check(bytes, DecodeGroupIdRow, EncodeGroupIdRow);
  Check(
      bytes, [](std::string_view row) { return DecodeGroupRow(GroupId(1), row); },
      [](const GroupRecord& group) {
        std::string out;
        AppendGroupRow(&out, group);
        return out;
      });
}

void DecodeRow(int kind, std::string_view bytes) {
  const SetKey place = {1, 2};
  switch (kind) {
    case 0:
      return Check(
          bytes, [](std::string_view row) { return DecodeJobRow(JobId(1), row); }, EncodeJobRow);
    case 1:
      return Check(
          bytes, [](std::string_view row) { return DecodeQueueRow(QueueId(1), row); },
          EncodeQueueRow);
    case 2:
      DecodeGroupRows(bytes);
      return Check(
          bytes, [](std::string_view row) { return DecodeDedupRow(QueueId(1), "k", row); },
          EncodeDedupRow);
    case 3:
      return Check(
          bytes, [&](std::string_view row) { return DecodeDedupIndexRow(QueueId(1), place, row); },
          [](const DedupRecord& record) {
            return EncodeDedupIndexRow(record.key, record.window_end, record.note);
          });
    case 4:
      return Check(bytes, DecodeAppliedRow, EncodeAppliedRow);
    case 5:
      return Check(bytes, DecodeOutcome, [](const Outcome& outcome) {
        std::string out;
        AppendOutcome(&out, outcome);
        return out;
      });
    case 6:
      return DecodeKeys(bytes);
    case 7:
      (void)CheckLayoutRow(bytes);
      Check(bytes, DecodeNoteRow, EncodeNoteRow);
      Check(bytes, DecodeStepRow, [](const StepView& step) {
        return EncodeStepRow({step.time, EncodeStep(step)});
      });
      return Check(bytes, DecodeFailureRow, EncodeFailureRow);
    default:
      return Check(
          bytes, [&](std::string_view row) { return DecodeSmallRow(KeyOfKind(kind - 8), row); },
          EncodeSmallRow);
  }
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  holdfast::DecodeRow(data[0] % 21,
                      std::string_view(reinterpret_cast<const char*>(data), size).substr(1));
  return 0;
}

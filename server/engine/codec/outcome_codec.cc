#include "server/engine/codec/outcome_codec.h"

#include "base/check.h"
#include "base/coding.h"
#include "queue/model/command.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/row_codec.h"

namespace holdfast {
namespace {

using field_codec::Put;
using field_codec::PutEnum;
using field_codec::Read;
using field_codec::ReadCount;
using field_codec::ReadEnum;
using field_codec::ReadFlags;

constexpr uint8_t kOutcomeVersion = 1;
enum OutcomeFlag : uint8_t { kMore = 1, kReplayed = 2, kHasWarnings = 4 };
enum ItemOutcomeFlag : uint8_t {
  kDeduplicated = 1,
  kItemReplaced = 2,
  kItemStateKnown = 4,
  kItemIsOutboxEntry = 8,
  kItemIsCancelled = 16,
};
// Code, state, flags, job, due.
constexpr size_t kItemBytesMin = 5;
// Queue, job, row.
constexpr size_t kGrantBytesMin = 3;

bool ReadItem(ByteReader* in, ItemOutcome* item) {
  uint8_t flags = 0;
  if (!ReadEnum(in, kLastOutcomeCode, &item->code) ||
      !ReadEnum(in, JobState::kBuried, &item->state) ||
      !ReadFlags(
          in,
          kDeduplicated | kItemReplaced | kItemStateKnown | kItemIsOutboxEntry | kItemIsCancelled,
          &flags)) {
    return false;
  }
  item->deduplicated = (flags & kDeduplicated) != 0;
  item->replaced = (flags & kItemReplaced) != 0;
  item->state_known = (flags & kItemStateKnown) != 0;
  item->is_outbox_entry = (flags & kItemIsOutboxEntry) != 0;
  item->is_cancelled = (flags & kItemIsCancelled) != 0;
  return Read(in, &item->job) && Read(in, &item->due);
}

bool ReadGrant(ByteReader* in, Grant* grant) {
  std::string_view queue;
  std::string_view row;
  JobId id;
  if (!in->Bytes(&queue) || !Read(in, &id) || !in->Bytes(&row)) return false;
  absl::StatusOr<Job> job = DecodeJobRow(id, row);
  if (!job.ok()) return false;
  grant->job = *job;
  grant->queue = std::string(queue);
  if (!IsInBatch(*job)) return true;
  std::string_view batch;
  if (!in->Bytes(&batch)) return false;
  grant->batch = batch;
  return true;
}

bool ReadWarnings(ByteReader* in, std::vector<CommandWarning>* warnings) {
  uint64_t count = 0;
  if (!ReadCount(in, kWarningCauses, 2, &count) || count == 0) return false;
  warnings->resize(count);
  for (CommandWarning& warning : *warnings) {
    std::string_view queue;
    if (!ReadEnum(in, static_cast<WarningCause>(kWarningCauses - 1), &warning.cause) ||
        !in->Bytes(&queue)) {
      return false;
    }
    warning.queue = queue;
  }
  return true;
}

bool ReadOutcome(ByteReader* in, Outcome* outcome) {
  uint8_t version = 0;
  uint8_t flags = 0;
  uint64_t number = 0;
  uint64_t items = 0;
  uint64_t grants = 0;
  if (!in->Fixed8(&version) || version != kOutcomeVersion ||
      !ReadEnum(in, kLastOutcomeCode, &outcome->code) ||
      !ReadFlags(in, kMore | kReplayed | kHasWarnings, &flags) || !Read(in, &number) ||
      !Read(in, &outcome->session) || !ReadCount(in, kOutcomeItemsMax, kItemBytesMin, &items)) {
    return false;
  }
  outcome->number = OutcomeNumber::FromStored(number);
  outcome->more = (flags & kMore) != 0;
  outcome->replayed = (flags & kReplayed) != 0;
  outcome->items.resize(items);
  for (ItemOutcome& item : outcome->items) {
    if (!ReadItem(in, &item)) return false;
  }
  if (!ReadCount(in, kItemsPerCommandMax, kGrantBytesMin, &grants)) return false;
  outcome->grants.resize(grants);
  for (Grant& grant : outcome->grants) {
    if (!ReadGrant(in, &grant)) return false;
  }
  return ((flags & kHasWarnings) == 0 || ReadWarnings(in, &outcome->warnings)) && in->Done();
}

}  // namespace

void AppendOutcome(std::string* out, const Outcome& outcome) {
  CHECK_LE(outcome.items.size(), kOutcomeItemsMax);
  CHECK_LE(outcome.grants.size(), kItemsPerCommandMax);
  PutFixed8(out, kOutcomeVersion);
  PutEnum(out, outcome.code);
  PutFixed8(out,
            static_cast<uint8_t>((outcome.more ? kMore : 0) | (outcome.replayed ? kReplayed : 0) |
                                 (outcome.warnings.empty() ? 0 : kHasWarnings)));
  Put(out, outcome.number.stored());
  Put(out, outcome.session);
  Put(out, outcome.items.size());
  for (const ItemOutcome& item : outcome.items) {
    PutEnum(out, item.code);
    PutEnum(out, item.state);
    PutFixed8(out, static_cast<uint8_t>((item.deduplicated ? kDeduplicated : 0) |
                                        (item.replaced ? kItemReplaced : 0) |
                                        (item.state_known ? kItemStateKnown : 0) |
                                        (item.is_outbox_entry ? kItemIsOutboxEntry : 0) |
                                        (item.is_cancelled ? kItemIsCancelled : 0)));
    Put(out, item.job);
    Put(out, item.due);
  }
  Put(out, outcome.grants.size());
  for (const Grant& grant : outcome.grants) {
    PutBytes(out, grant.queue);
    Put(out, grant.job.id);
    char row[kJobRowBytesMax];
    PutBytes(out, std::string_view(row, WriteJobRow(grant.job, row)));
    if (IsInBatch(grant.job)) PutBytes(out, grant.batch);
  }
  if (!outcome.warnings.empty()) Put(out, outcome.warnings.size());
  for (const CommandWarning& warning : outcome.warnings) {
    PutEnum(out, warning.cause);
    PutBytes(out, warning.queue);
  }
}

absl::StatusOr<Outcome> DecodeOutcome(std::string_view bytes) {
  absl::StatusOr<Outcome> outcome(absl::in_place);
  ByteReader in(bytes);
  if (!ReadOutcome(&in, &*outcome)) {
    return absl::DataLossError("outcome of " + std::to_string(bytes.size()) +
                               " bytes: malformed at byte " +
                               std::to_string(bytes.size() - in.remaining()));
  }
  return outcome;
}

}  // namespace holdfast

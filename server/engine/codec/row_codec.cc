#include "server/engine/codec/row_codec.h"

#include <variant>

#include "base/check.h"
#include "base/coding.h"
#include "base/mutant.h"
#include "queue/model/option_table.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/outbox_row_codec.h"
#include "server/engine/codec/outcome_codec.h"

namespace holdfast {
namespace {

using field_codec::Put;
using field_codec::PutEach;
using field_codec::Read;
using field_codec::ReadEach;
using field_codec::ReadFlags;
using field_codec::WriteFixed64;
using field_codec::WriteVarint;

// Every row begins with one of these.
constexpr uint8_t kRowVersion = 1;
// A holder that is closed, with its turn.
constexpr uint8_t kHolderRowVersion2 = 2;
// One with jobs on their last try, or whose client was lost.
constexpr uint8_t kHolderRowVersion3 = 3;
// A job with losses, or on its last try.
constexpr uint8_t kJobRowVersion2 = 2;
// A job with failure records.
constexpr uint8_t kJobRowVersion3 = 3;
// A job with a unique key.
constexpr uint8_t kJobRowVersion4 = 4;
// A job whose lease took a rate token.
constexpr uint8_t kJobRowVersion5 = 5;
// A job with a group.
constexpr uint8_t kJobRowVersion6 = 6;
// An outbox entry, a dead letter, or a job of a batch.
constexpr uint8_t kJobRowVersion7 = 7;
// A job that HasHistoryFields.
constexpr uint8_t kJobRowVersion8 = 8;
// A job of a workflow.
constexpr uint8_t kJobRowVersion9 = 9;
// A queue whose retiming is under way.
constexpr uint8_t kQueueRowVersion2 = 2;
// A request with its share.
constexpr uint8_t kRequestRowVersion2 = 2;
// The newest request of a series.
constexpr uint8_t kRequestRowVersion3 = 3;
constexpr uint8_t kRequestRowVersion4 = 4;  // the same for a slot
constexpr uint8_t kRequestRowVersion5 = 5;  // version 2 with a content
constexpr uint8_t kAppliedRowVersion2 = 2;
// The globals of a shard with a default retry policy.
constexpr uint8_t kGlobalsRowVersion2 = 2;
// Those of a shard that has had a catalog row or a schedule.
constexpr uint8_t kGlobalsRowVersion3 = 3;
// With a floor for lease tokens.
constexpr uint8_t kGlobalsRowVersion4 = 4;
constexpr uint8_t kInstalling = 1;  // a flag of the applied row

absl::Status Malformed(const char* what, std::string_view value, const ByteReader& in,
                       uint8_t newest_version = kRowVersion) {
  if (!value.empty() && (value[0] == 0 || static_cast<uint8_t>(value[0]) > newest_version)) {
    return absl::DataLossError(std::string(what) + " row of version " +
                               std::to_string(static_cast<uint8_t>(value[0])) +
                               ", which is not known");
  }
  return absl::DataLossError(std::string(what) + " row of " + std::to_string(value.size()) +
                             " bytes: malformed at byte " +
                             std::to_string(value.size() - in.remaining()));
}

bool ReadVersion(ByteReader* in) {
  uint8_t version = 0;
  return in->Fixed8(&version) && version == kRowVersion;
}

// --- Job rows: which fields are there besides the ones that always are.
enum JobField : uint16_t {
  kPriority = 1 << 0,
  kDue = 1 << 1,
  kLease = 1 << 2,
  kExpires = 1 << 3,  // absent: Never()
  kDelay = 1 << 4,
  kEpoch = 1 << 5,
  kToken = 1 << 6,
  kAttempts = 1 << 7,
  kFailures = 1 << 8,
  kReserves = 1 << 9,
  kTimeouts = 1 << 10,
  kReleases = 1 << 11,
  kBuries = 1 << 12,
  kKicks = 1 << 13,
  kHolder = 1 << 14,
  kCurrentLease = 1 << 15,
};

// They share a byte with the job's state and its BuriedReason.
constexpr uint8_t kHasArrived = 0x04;
constexpr uint8_t kDefersLetter = 0x08;
constexpr uint8_t kHasLapsed = 0x40;
constexpr uint8_t kHasOwnTtl = 0x80;

// In rows of version 2, where it is never 0, and of version 3.
uint64_t LossesOf(const Job& job) { return uint64_t{job.losses} << 1 | (job.last_try ? 1 : 0); }

bool ReadLosses(ByteReader* in, Job* job) {
  uint64_t losses = 0;
  if (!Read(in, &losses) || losses >> 1 > UINT32_MAX) return false;
  job->losses = static_cast<uint32_t>(losses >> 1);
  job->last_try = (losses & 1) != 0;
  return true;
}

bool ReadTally(ByteReader* in, FailureTally* tally) {
  if (!Read(in, &tally->count)) return false;
  for (uint32_t slot = 0; slot < tally->kept(); ++slot) {
    uint32_t bytes = 0;
    if (!Read(in, &bytes) || bytes > UINT16_MAX) return false;
    tally->text_bytes[slot] = static_cast<uint16_t>(bytes);
  }
  return true;
}

bool ReadKeyScope(ByteReader* in, Job* job) {
  DedupScope scope = DedupScope::kWindow;
  if (!field_codec::ReadEnum(in, DedupScope::kNaming, &scope)) return false;
  job->key_scope = scope;
  return true;
}

bool ReadTravel(ByteReader* in, Job* job) {
  uint8_t flags = 0;
  uint64_t part_of = 0;
  if (!Read(in, &part_of) || !in->Fixed8(&flags)) return false;
  job->part_of = BatchOrParent::FromStored(part_of);
  job->travel = static_cast<Travel>(flags % (1 << kTravelBits));
  SetMarks(flags >> kTravelBits, job);
  return true;
}

bool ReadHistoryFields(ByteReader* in, Job* job) {
  constexpr uint32_t kKeepSecondsEnd = 1 << 24;
  uint32_t keep_seconds = 0;
  uint8_t ending = 0;
  if (!Read(in, &keep_seconds) || keep_seconds >= kKeepSecondsEnd || !in->Fixed8(&ending)) {
    return false;
  }
  job->keep_seconds = keep_seconds % kKeepSecondsEnd;
  SetEndingByte(ending, job);
  return job->ending <= Ending::kFailed && job->ending != Ending::kUnknown &&
         ReadEach(in, &job->note_bytes, &job->first_started, &job->started);
}

char* WriteHistoryFields(char* out, const Job& job) {
  out = WriteVarint(out, job.keep_seconds);
  *out++ = static_cast<char>(EndingByteOf(job));
  out = WriteVarint(out, job.note_bytes);
  out = WriteVarint(out, job.first_started.micros());
  return WriteVarint(out, job.started.micros());
}

// The oldest version that can hold the job.
uint8_t RowVersionOf(const Job& job) {
  if (!job.kin.empty() || !job.flow.empty()) return kJobRowVersion9;
  if (HasHistoryFields(job)) return kJobRowVersion8;
  if (!job.part_of.none() || IsOutboxEntry(job) || MarksOf(job) != 0) return kJobRowVersion7;
  if (HasGroup(job)) return kJobRowVersion6;
  if (job.charged != LogTime()) return kJobRowVersion5;
  if (HoldsKey(job)) return kJobRowVersion4;
  if (job.failure_records.count != 0) return kJobRowVersion3;
  return LossesOf(job) != 0 ? kJobRowVersion2 : kRowVersion;
}

bool ReadJob(ByteReader* in, Job* job) {
  uint8_t version = 0;
  uint8_t state = 0;
  uint8_t low = 0;
  uint8_t high = 0;
  if (!in->Fixed8(&version) || version == 0 || version > kJobRowVersion9 || !in->Fixed8(&state)) {
    return false;
  }
  job->has_own_ttl = (state & kHasOwnTtl) != 0;
  job->has_lapsed = (state & kHasLapsed) != 0;
  job->defers_letter = (state & kDefersLetter) != 0;
  job->has_arrived = (state & kHasArrived) != 0;
  state &= kHasLapsed - 1 - kDefersLetter - kHasArrived;
  job->state = static_cast<JobState>(state & 0xf);
  job->buried_reason = static_cast<BuriedReason>(state >> 4);
  if (job->has_arrived && job->state != JobState::kReserved) return false;
  if (!in->Fixed8(&low) || !in->Fixed8(&high)) return false;
  const auto fields = static_cast<uint16_t>(low | high << 8);
  const auto field = [&](JobField bit, auto* v) { return (fields & bit) == 0 || Read(in, v); };
  job->expires = LogTime::Never();
  return Read(in, &job->queue) && Read(in, &job->created) && Read(in, &job->payload_size_bytes) &&
         in->Fixed64(&job->payload_digest) && field(kPriority, &job->priority) &&
         field(kDue, &job->due) && field(kLease, &job->lease) && field(kExpires, &job->expires) &&
         field(kDelay, &job->delay) && field(kEpoch, &job->epoch) && field(kToken, &job->token) &&
         field(kAttempts, &job->attempts) && field(kFailures, &job->failures) &&
         field(kReserves, &job->reserves) && field(kTimeouts, &job->timeouts) &&
         field(kReleases, &job->releases) && field(kBuries, &job->buries) &&
         field(kKicks, &job->kicks) && field(kHolder, &job->holder) &&
         field(kCurrentLease, &job->current_lease) &&
         (version < kJobRowVersion2 || ReadLosses(in, job)) &&
         (version < kJobRowVersion3 || ReadTally(in, &job->failure_records)) &&
         (version < kJobRowVersion4 || ReadKeyScope(in, job)) &&
         (version < kJobRowVersion5 || Read(in, &job->charged)) &&
         (version < kJobRowVersion6 || Read(in, &job->group)) &&
         (version < kJobRowVersion7 || ReadTravel(in, job)) &&
         (version < kJobRowVersion8 || ReadHistoryFields(in, job)) &&
         (version < kJobRowVersion9 ? job->ending <= Ending::kReplaced : ReadKinship(in, job)) &&
         version == RowVersionOf(*job) && in->Done();
}

// --- Queue rows.
constexpr uint8_t kHasOptions = 1;
constexpr uint8_t kHasLevel5Fields = 2;
constexpr uint8_t kHasLaterOptions = 4;
constexpr uint8_t kHasGroupTotals = 8;
constexpr uint8_t kHasLaneState = 16;
constexpr uint8_t kHasPushRow = 32;
constexpr uint8_t kHasChangeMarks = 64;
constexpr uint8_t kHasFlow = 128;
constexpr uint8_t kQueueRowFlags = kHasFlow | kHasChangeMarks | kHasPushRow | kHasOptions |
                                   kHasLevel5Fields | kHasLaterOptions | kHasGroupTotals |
                                   kHasLaneState;
constexpr uint32_t kLevel5OptionFields = OptionFieldsUpTo(kLevelOfRates) & ~kFirstLevelOptionFields;

void PutLevel5Fields(std::string* out, const QueueRecord& queue) {
  field_codec::PutOptions(out, queue.options, kLevel5OptionFields);
  PutEach(out, queue.total_failed, queue.total_buried, queue.held_until, queue.bucket.level,
          queue.bucket.time, queue.bucket.wake, queue.schedule_bytes, queue.paused_since);
  PutBytes(out, queue.pause_reason);
}
bool ReadLevel5Fields(ByteReader* in, QueueRecord* queue) {
  std::string_view reason;
  if (!field_codec::ReadOptions(in, kLevel5OptionFields, &queue->options) ||
      !ReadEach(in, &queue->total_failed, &queue->total_buried, &queue->held_until,
                &queue->bucket.level, &queue->bucket.time, &queue->bucket.wake,
                &queue->schedule_bytes, &queue->paused_since) ||
      !in->Bytes(&reason)) {
    return false;
  }
  queue->pause_reason = reason;
  return HasLevel5Fields(*queue) && queue->options.max_rate.valid();
}

// Only options that differ from their defaults are stored, so a row has one encoding.
bool ReadLaterOptions(ByteReader* in, QueueOptions* options) {
  uint32_t fields = 0;
  return Read(in, &fields) && fields != 0 && field_codec::ReadOptions(in, fields, options) &&
         NonDefaultOptions(*options, kLaterOptionFields) == fields &&
         options->group_max_rate.valid();
}

bool ReadPushRow(ByteReader* in, SharedPushRow* push) {
  uint64_t version = 0;
  std::string_view settings;
  if (!Read(in, &version) || version == 0 || !in->Bytes(&settings) || settings.empty())
    return false;
  *push = MakePushRow(version, settings);
  return true;
}

void PutRetiming(std::string* out, const Retiming& row) {
  PutEach(out, row.ttl_end, row.ttl, row.known_ttl, row.known_since, row.delay_end, row.delay,
          row.earlier_delay, row.delay_changed, row.last_due, row.next.key, row.next.id,
          row.served);
  PutFixed8(out, PackedStageOf(row));
}
bool ReadRetiming(ByteReader* in, Retiming* row) {
  uint8_t stage = 0;
  return ReadEach(in, &row->ttl_end, &row->ttl, &row->known_ttl, &row->known_since, &row->delay_end,
                  &row->delay, &row->earlier_delay, &row->delay_changed, &row->last_due,
                  &row->next.key, &row->next.id, &row->served) &&
         in->Fixed8(&stage) && SetPackedStage(stage, row);
}

bool ReadQueue(ByteReader* in, QueueRecord* record) {
  uint8_t version = 0;
  uint8_t flags = 0;
  std::string_view name;
  if (!in->Fixed8(&version) || version == 0 || version > kQueueRowVersion2 ||
      !ReadFlags(in, kQueueRowFlags, &flags) || !in->Bytes(&name) ||
      !field_codec::ReadOptions(in, kFirstLevelOptionFields, &record->options) ||
      !Read(in, &record->created) || !Read(in, &record->paused_until) ||
      !Read(in, &record->pause) || !Read(in, &record->idle_since) || !Read(in, &record->deadline)) {
    return false;
  }
  record->has_options = (flags & kHasOptions) != 0;
  record->name = std::string(name);
  for (uint32_t& epoch : record->epochs) Read(in, &epoch);
  for (uint64_t& count : record->counts) Read(in, &count);
  Read(in, &record->urgent);
  Read(in, &record->ttl_count);
  Read(in, &record->dedup_count);
  Read(in, &record->bytes);
  for (uint64_t& hash : record->hash_by_state) in->Fixed64(&hash);
  Read(in, &record->total_enqueued);
  Read(in, &record->total_deleted);
  Read(in, &record->total_timeouts);
  Read(in, &record->total_pauses);
  return ((flags & kHasLevel5Fields) == 0 || ReadLevel5Fields(in, record)) &&
         ((flags & kHasLaterOptions) == 0 || ReadLaterOptions(in, &record->options)) &&
         ((flags & kHasGroupTotals) == 0 || ReadGroupTotals(in, &record->groups.Mutable())) &&
         ((flags & kHasLaneState) == 0 || ReadLaneState(in, &record->lane.Mutable())) &&
         ((flags & kHasPushRow) == 0 || ReadPushRow(in, &record->push)) &&
         ((flags & kHasChangeMarks) == 0 ||
          (ReadEach(in, &record->changed, &record->keys_from) && HasChangeMarks(*record))) &&
         ((flags & kHasFlow) == 0 || ReadQueueFlow(in, &record->flow.Mutable())) &&
         (version == kRowVersion || ReadRetiming(in, &record->retiming.Mutable())) &&
         ((flags & kHasFlow) == 0 || in->remaining() == 0 ||
          ReadWaitCounts(in, &record->flow.Mutable())) &&
         ((flags & kHasFlow) != 0) == HasFlow(*record) && in->Done();
}

// --- Small rows.
void PutRow(std::string* out, const GlobalsRow& row) {
  Put(out, uint64_t{row.machine_version});
  Put(out, row.next_sequence);
  Put(out, row.next_queue);
  Put(out, row.next_session);
  Put(out, row.now);
  field_codec::PutSettings(out, row.settings);
}
bool ReadRow(ByteReader* in, GlobalsRow* row) {
  return Read(in, &row->machine_version) && Read(in, &row->next_sequence) &&
         Read(in, &row->next_queue) && Read(in, &row->next_session) && Read(in, &row->now) &&
         field_codec::ReadSettings(in, &row->settings);
}
uint8_t RowVersionOf(const GlobalsRow& row) {
  if (row.token_floor != LeaseToken()) return kGlobalsRowVersion4;
  if (row.last_version != 0) return kGlobalsRowVersion3;
  return row.default_retry != RetryPolicy() ? kGlobalsRowVersion2 : kRowVersion;
}
std::string EncodeGlobalsRow(const GlobalsRow& row) {
  const uint8_t version = RowVersionOf(row);
  std::string out;
  PutFixed8(&out, version);
  PutRow(&out, row);
  if (version >= kGlobalsRowVersion2) field_codec::PutRetry(&out, row.default_retry);
  if (version >= kGlobalsRowVersion3) Put(&out, row.last_version);
  if (version >= kGlobalsRowVersion4) Put(&out, row.token_floor);
  return out;
}
absl::StatusOr<SmallRow> DecodeGlobalsRow(std::string_view value) {
  ByteReader in(value);
  GlobalsRow row;
  uint8_t version = 0;
  const bool ok =
      in.Fixed8(&version) && ReadRow(&in, &row) &&
      (version < kGlobalsRowVersion2 || field_codec::ReadRetry(&in, &row.default_retry)) &&
      (version < kGlobalsRowVersion3 || Read(&in, &row.last_version)) &&
      (version < kGlobalsRowVersion4 || Read(&in, &row.token_floor)) &&
      version == RowVersionOf(row);
  if (!ok || !in.Done()) return Malformed("globals", value, in, kGlobalsRowVersion4);
  return SmallRow(row);
}

std::string EncodeHolderRow(const HolderRow& row) {
  std::string out;
  if (row.last_tries != 0 || row.lost) {
    PutFixed8(&out, kHolderRowVersion3);
    Put(&out, row.closed);
    Put(&out, row.held);
    Put(&out, row.last_tries);
    PutFixed8(&out, row.lost ? 1 : 0);
    return out;
  }
  if (row.closed > 1) {
    PutFixed8(&out, kHolderRowVersion2);
    Put(&out, row.closed);
  } else {
    PutFixed8(&out, kRowVersion);
    PutFixed8(&out, static_cast<uint8_t>(row.closed));
  }
  Put(&out, row.held);
  return out;
}
absl::StatusOr<SmallRow> DecodeHolderRow(std::string_view value) {
  ByteReader in(value);
  HolderRow row;
  uint8_t version = 0;
  uint8_t closed = 0;
  bool ok = in.Fixed8(&version);
  if (version == kHolderRowVersion3) {
    uint8_t lost = 0;
    ok = Read(&in, &row.closed) && Read(&in, &row.held) && Read(&in, &row.last_tries) &&
         ReadFlags(&in, 1, &lost) && (row.last_tries != 0 || lost != 0) && in.Done();
    row.lost = lost != 0;
    return ok ? absl::StatusOr<SmallRow>(row) : Malformed("holder", value, in, kHolderRowVersion3);
  }
  if (version == kHolderRowVersion2) {
    ok = ok && Read(&in, &row.closed) && row.closed > 1;
  } else {
    ok = ok && version == kRowVersion && ReadFlags(&in, 1, &closed);
    row.closed = closed;
  }
  if (!ok || !Read(&in, &row.held) || !in.Done())
    return Malformed("holder", value, in, kHolderRowVersion3);
  return SmallRow(row);
}

void PutRow(std::string* out, const NodeFloorRow& row) { Put(out, row.lost_incarnation); }
bool ReadRow(ByteReader* in, NodeFloorRow* row) { return Read(in, &row->lost_incarnation); }

bool ReadRestAsOutcome(ByteReader* in, Outcome* outcome) {
  std::string_view bytes;
  if (!in->Skip(in->remaining(), &bytes)) return false;
  absl::StatusOr<Outcome> decoded = DecodeOutcome(bytes);
  if (!decoded.ok()) return false;
  *outcome = *std::move(decoded);
  return true;
}

uint8_t RequestRowVersionOf(const RequestRow& row) {
  if (row.sequence != 0) return row.is_slot ? kRequestRowVersion4 : kRequestRowVersion3;
  if (row.content != 0) return kRequestRowVersion5;
  return row.share != RequestShare() ? kRequestRowVersion2 : kRowVersion;
}
void PutRow(std::string* out, const RequestRow& row) {
  if (RequestRowVersionOf(row) >= kRequestRowVersion2) Put(out, row.share);
  if (row.sequence != 0) Put(out, row.sequence);
  if (RequestRowVersionOf(row) == kRequestRowVersion5) Put(out, row.content);
  AppendOutcome(out, row.outcome);
}
absl::StatusOr<SmallRow> DecodeRequestRow(std::string_view value) {
  ByteReader in(value);
  RequestRow row;
  uint8_t version = 0;
  bool ok = in.Fixed8(&version);
  row.is_slot = version == kRequestRowVersion4;
  if (ok && version >= kRequestRowVersion2) ok = Read(&in, &row.share);
  if (ok && version >= kRequestRowVersion3) {
    ok = Read(&in, version == kRequestRowVersion5 ? &row.content : &row.sequence);
  }
  if (!ok || version != RequestRowVersionOf(row) || !ReadRestAsOutcome(&in, &row.outcome)) {
    return Malformed("request", value, in, kRequestRowVersion5);
  }
  return SmallRow(std::move(row));
}

void PutRow(std::string* out, const SessionRow& row) {
  Put(out, row.idle_limit);
  Put(out, row.expires);
  Put(out, row.floor);
}
bool ReadRow(ByteReader* in, SessionRow* row) {
  return Read(in, &row->idle_limit) && Read(in, &row->expires) && Read(in, &row->floor);
}

void PutRow(std::string* out, const SessionOutcomeRow& row) { AppendOutcome(out, row.outcome); }
bool ReadRow(ByteReader* in, SessionOutcomeRow* row) {
  return ReadRestAsOutcome(in, &row->outcome);
}

void PutRow(std::string* out, const ChannelRow& row) {
  Put(out, row.acknowledged);
  AppendOutcome(out, row.received);
}
bool ReadRow(ByteReader* in, ChannelRow* row) {
  return Read(in, &row->acknowledged) && ReadRestAsOutcome(in, &row->received);
}

void PutRow(std::string* out, const GraveRow& row) { Put(out, row.members); }
bool ReadRow(ByteReader* in, GraveRow* row) { return Read(in, &row->members); }

void PutRow(std::string* out, const ClusterRecordRow& row) {
  Put(out, row.version);
  PutBytes(out, row.record);
}
bool ReadRow(ByteReader* in, ClusterRecordRow* row) {
  std::string_view record;
  if (!Read(in, &row->version) || !in->Bytes(&record)) return false;
  row->record = std::string(record);
  return true;
}

void PutRow(std::string* out, const CatalogRow& row) {
  Put(out, row.version);
  PutBytes(out, row.value);
}
bool ReadRow(ByteReader* in, CatalogRow* row) {
  std::string_view value;
  if (!Read(in, &row->version) || !in->Bytes(&value)) return false;
  row->value = value;
  return true;
}

void PutRow(std::string* out, const ScheduleRow& row) {
  PutBytes(out, row.spec);
  PutEach(out, row.version, row.next, row.shift, row.last_tick, row.last_job, row.runs, row.missed,
          row.skipped);
}
bool ReadRow(ByteReader* in, ScheduleRow* row) {
  std::string_view spec;
  if (!in->Bytes(&spec)) return false;
  row->spec = spec;
  return ReadEach(in, &row->version, &row->next, &row->shift, &row->last_tick, &row->last_job,
                  &row->runs, &row->missed, &row->skipped);
}

template <class Row>
absl::StatusOr<SmallRow> DecodeAs(const char* what, std::string_view value) {
  ByteReader in(value);
  Row row;
  if (!ReadVersion(&in) || !ReadRow(&in, &row) || !in.Done()) return Malformed(what, value, in);
  return SmallRow(std::move(row));
}

}  // namespace

// Flattened, because gcc otherwise calls a function for each field.
[[gnu::flatten]] size_t WriteJobRow(const Job& job, char* out) {
  uint16_t fields = 0;
  char* p = out + 4;
  p = WriteVarint(p, job.queue.value());
  p = WriteVarint(p, job.created.micros());
  p = WriteVarint(p, job.payload_size_bytes);
  p = WriteFixed64(p, job.payload_digest);
  const auto field = [&](JobField bit, uint64_t v) {
    if (v == 0) return;
    fields |= bit;
    p = WriteVarint(p, v);
  };
  const auto micros = [](LogDuration d) { return static_cast<uint64_t>(d.micros()); };
  field(kPriority, job.priority);
  field(kDue, job.due.micros());
  field(kLease, micros(job.lease));
  if (job.expires != LogTime::Never()) {
    fields |= kExpires;
    p = WriteVarint(p, job.expires.micros());
  }
  field(kDelay, micros(job.delay));
  field(kEpoch, job.epoch);
  field(kToken, job.token.value());
  field(kAttempts, job.attempts);
  field(kFailures, job.failures);
  field(kReserves, job.reserves);
  field(kTimeouts, job.timeouts);
  field(kReleases, job.releases);
  field(kBuries, job.buries);
  field(kKicks, job.kicks);
  if (job.holder != Holder()) {
    fields |= kHolder;
    p = WriteVarint(p, job.holder.node.value());
    p = WriteVarint(p, job.holder.incarnation);
    p = WriteVarint(p, job.holder.n);
  }
  field(kCurrentLease, micros(job.current_lease));
  const uint8_t version = RowVersionOf(job);
  if (version >= kJobRowVersion2) p = WriteVarint(p, LossesOf(job));
  if (version >= kJobRowVersion3) {
    const FailureTally& tally = job.failure_records;
    p = WriteVarint(p, tally.count);
    for (uint32_t slot = 0; slot < tally.kept(); ++slot) p = WriteVarint(p, tally.text_bytes[slot]);
  }
  if (version >= kJobRowVersion4) *p++ = static_cast<char>(job.key_scope);
  if (version >= kJobRowVersion5) p = WriteVarint(p, job.charged.micros());
  if (version >= kJobRowVersion6) p = WriteVarint(p, job.group.value());
  if (version >= kJobRowVersion7) {
    p = WriteVarint(p, job.part_of.stored());
    const auto travel = static_cast<uint8_t>(job.travel);
    *p++ = static_cast<char>(travel % (1 << kTravelBits) | MarksOf(job) << kTravelBits);
    if (version >= kJobRowVersion8) p = WriteHistoryFields(p, job);
    if (version >= kJobRowVersion9) p = WriteKinship(p, job);
  }
  out[0] = static_cast<char>(version);
  out[1] = static_cast<char>(
      static_cast<uint8_t>(job.state) | static_cast<uint8_t>(job.buried_reason) << 4 |
      (job.has_own_ttl ? kHasOwnTtl : 0) | (job.has_lapsed ? kHasLapsed : 0) |
      (job.defers_letter ? kDefersLetter : 0) | (job.has_arrived ? kHasArrived : 0));
  out[2] = static_cast<char>(fields & 0xff);
  out[3] = static_cast<char>(fields >> 8);
  return static_cast<size_t>(p - out);
}

std::string EncodeJobRow(const Job& job) {
  char row[kJobRowBytesMax];
  return std::string(row, WriteJobRow(job, row));
}

absl::StatusOr<Job> DecodeJobRow(JobId id, std::string_view value) {
  ByteReader in(value);
  Job job;
  job.id = id;
  if (!ReadJob(&in, &job)) return Malformed("job", value, in, kJobRowVersion9);
  if (MutantIs(Mutant::kDelayIgnoredAfterRestart) && job.state == JobState::kDelayed) {
    job.due = job.created;
  }
  return job;
}

std::string EncodeFailureRow(const FailureRecord& record) {
  std::string out;
  out.reserve(32 + record.text().bytes());
  PutFixed8(&out, kRowVersion);
  Put(&out, uint64_t{record.number});
  field_codec::PutEnum(&out, record.cause);
  Put(&out, record.time);
  Put(&out, uint64_t{record.attempt});
  Put(&out, record.node);
  field_codec::PutFailureText(&out, record.text());
  return out;
}

absl::StatusOr<FailureRecord> DecodeFailureRow(std::string_view value) {
  ByteReader in(value);
  FailureRecord record;
  FailureText text;
  if (!ReadVersion(&in) || !Read(&in, &record.number) || record.number == 0 ||
      !field_codec::ReadEnum(&in, FailureCause::kWorkerLost, &record.cause) ||
      !Read(&in, &record.time) || !Read(&in, &record.attempt) || !Read(&in, &record.node) ||
      !field_codec::ReadFailureText(&in, &text) || !in.Done()) {
    return Malformed("failure", value, in);
  }
  record.SetText(text);
  return record;
}

std::string EncodeLayoutRow(uint32_t version) {
  std::string out;
  PutFixed8(&out, kRowVersion);
  Put(&out, uint64_t{version});
  return out;
}

absl::Status CheckLayoutRow(std::string_view value) {
  ByteReader in(value);
  uint32_t version = 0;
  if (!ReadVersion(&in) || !Read(&in, &version) || !in.Done()) {
    return Malformed("layout", value, in);
  }
  if (version == kLayoutVersion) return absl::OkStatus();
  return absl::FailedPreconditionError("rows have layout version " + std::to_string(version) +
                                       ", but this build reads version " +
                                       std::to_string(kLayoutVersion));
}

std::string EncodeAppliedRow(const AppliedRow& row) {
  const bool is_plain = row.configuration.empty() && !row.installing;
  std::string out;
  PutFixed8(&out, is_plain ? kRowVersion : kAppliedRowVersion2);
  Put(&out, row.index);
  Put(&out, row.term);
  PutFixed64(&out, row.state_hash);
  if (is_plain) return out;
  PutFixed8(&out, row.installing ? kInstalling : 0);
  PutBytes(&out, row.configuration);
  return out;
}

absl::StatusOr<AppliedRow> DecodeAppliedRow(std::string_view value) {
  ByteReader in(value);
  AppliedRow row;
  uint8_t version = 0;
  uint8_t flags = 0;
  std::string_view configuration;
  bool ok = in.Fixed8(&version) && (version == kRowVersion || version == kAppliedRowVersion2) &&
            Read(&in, &row.index) && Read(&in, &row.term) && in.Fixed64(&row.state_hash);
  if (ok && version == kAppliedRowVersion2) {
    ok = ReadFlags(&in, kInstalling, &flags) && in.Bytes(&configuration);
  }
  if (!ok || !in.Done()) return Malformed("applied", value, in);
  row.installing = (flags & kInstalling) != 0;
  row.configuration = configuration;
  return row;
}

std::string EncodeQueueRow(const QueueRecord& record) {
  std::string out;
  out.reserve(192 + record.name.size());
  const uint32_t later = NonDefaultOptions(record.options, kLaterOptionFields);
  PutFixed8(&out, record.retiming.empty() ? kRowVersion : kQueueRowVersion2);
  PutFixed8(&out, static_cast<uint8_t>((record.has_options ? kHasOptions : 0) |
                                       (HasLevel5Fields(record) ? kHasLevel5Fields : 0) |
                                       (later != 0 ? kHasLaterOptions : 0) |
                                       (record.groups.empty() ? 0 : kHasGroupTotals) |
                                       (record.lane.empty() ? 0 : kHasLaneState) |
                                       (record.push == nullptr ? 0 : kHasPushRow) |
                                       (HasChangeMarks(record) ? kHasChangeMarks : 0) |
                                       (HasFlow(record) ? kHasFlow : 0)));
  PutBytes(&out, record.name);
  field_codec::PutOptions(&out, record.options, kFirstLevelOptionFields);
  Put(&out, record.created);
  Put(&out, record.paused_until);
  Put(&out, record.pause);
  Put(&out, record.idle_since);
  Put(&out, record.deadline);
  for (const uint32_t epoch : record.epochs) Put(&out, uint64_t{epoch});
  for (const uint64_t count : record.counts) Put(&out, count);
  Put(&out, record.urgent);
  Put(&out, record.ttl_count);
  Put(&out, record.dedup_count);
  Put(&out, record.bytes);
  for (const uint64_t hash : record.hash_by_state) PutFixed64(&out, hash);
  Put(&out, record.total_enqueued);
  Put(&out, record.total_deleted);
  Put(&out, record.total_timeouts);
  Put(&out, record.total_pauses);
  if (HasLevel5Fields(record)) PutLevel5Fields(&out, record);
  if (later != 0) {
    Put(&out, uint64_t{later});
    field_codec::PutOptions(&out, record.options, later);
  }
  if (!record.groups.empty()) PutGroupTotals(&out, *record.groups);
  if (!record.lane.empty()) PutLaneState(&out, *record.lane);
  if (record.push != nullptr) {
    Put(&out, record.push->version);
    PutBytes(&out, record.push->settings);
  }
  if (HasChangeMarks(record)) PutEach(&out, record.changed, record.keys_from);
  if (HasFlow(record)) PutQueueFlow(&out, *record.flow);
  if (!record.retiming.empty()) PutRetiming(&out, *record.retiming);
  if (record.flow->has_wait_counts()) PutWaitCounts(&out, *record.flow);
  return out;
}

absl::StatusOr<QueueRecord> DecodeQueueRow(QueueId id, std::string_view value) {
  ByteReader in(value);
  QueueRecord record;
  record.id = id;
  if (!ReadQueue(&in, &record)) return Malformed("queue", value, in, kQueueRowVersion2);
  return record;
}

std::string EncodeSmallRow(const SmallRow& row) {
  if (const auto* holder = std::get_if<HolderRow>(&row)) return EncodeHolderRow(*holder);
  if (const auto* globals = std::get_if<GlobalsRow>(&row)) return EncodeGlobalsRow(*globals);
  const auto* request = std::get_if<RequestRow>(&row);
  std::string out;
  PutFixed8(&out, request != nullptr ? RequestRowVersionOf(*request) : kRowVersion);
  const auto put = [&out](const auto& alternative) {
    if constexpr (!std::is_same_v<std::decay_t<decltype(alternative)>, HolderRow>) {
      PutRow(&out, alternative);
    }
  };
  std::visit(put, row);
  return out;
}

absl::StatusOr<SmallRow> DecodeSmallRow(const SmallRowKey& key, std::string_view value) {
  if (std::holds_alternative<GlobalsKey>(key)) return DecodeGlobalsRow(value);
  if (std::holds_alternative<HolderKey>(key)) return DecodeHolderRow(value);
  if (std::holds_alternative<NodeFloorKey>(key)) return DecodeAs<NodeFloorRow>("node", value);
  if (std::holds_alternative<RequestKey>(key)) return DecodeRequestRow(value);
  if (std::holds_alternative<SessionKey>(key)) return DecodeAs<SessionRow>("session", value);
  if (std::holds_alternative<SessionOutcomeKey>(key)) {
    return DecodeAs<SessionOutcomeRow>("session outcome", value);
  }
  if (std::holds_alternative<ClusterRecordKey>(key)) {
    return DecodeAs<ClusterRecordRow>("cluster record", value);
  }
  if (std::holds_alternative<CatalogKey>(key)) return DecodeAs<CatalogRow>("catalog", value);
  if (std::holds_alternative<ScheduleKey>(key)) return DecodeAs<ScheduleRow>("schedule", value);
  if (std::holds_alternative<OutboxKey>(key)) return DecodeAs<OutboxRow>("outbox", value);
  if (std::holds_alternative<ChannelKey>(key)) return DecodeAs<ChannelRow>("channel", value);
  if (std::holds_alternative<BatchKey>(key)) return DecodeAs<BatchRow>("batch", value);
  return DecodeAs<GraveRow>("grave", value);
}

absl::Status RowError(const absl::Status& status, std::string_view table, std::string_view key) {
  constexpr size_t kKeyBytesShown = 64;
  std::string message = "table " + std::string(table) + ", key ";
  for (const char c : key.substr(0, kKeyBytesShown)) {
    constexpr char kHex[] = "0123456789abcdef";
    message += kHex[static_cast<uint8_t>(c) >> 4];
    message += kHex[static_cast<uint8_t>(c) & 0xf];
  }
  if (key.size() > kKeyBytesShown) message += "...";
  message += ": " + std::string(status.message());
  return absl::Status(status.code(), message);
}

}  // namespace holdfast

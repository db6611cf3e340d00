#include "server/engine/codec/command_codec.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/coding.h"
#include "server/engine/codec/command_levels.h"
#include "server/engine/codec/command_switch.h"
#include "server/engine/codec/command_tail.h"
#include "server/engine/codec/field_codec.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/holder_command_codec.h"
#include "server/engine/codec/job_spec_codec.h"
#include "server/engine/codec/list_codec.h"
#include "server/engine/codec/naming_key_levels.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/outbox_command_codec.h"
#include "server/engine/codec/schedule_command_codec.h"

namespace holdfast {
namespace {

using command_tail::HasSwitchByte;
using command_tail::kHeadBytesMin;
using command_tail::PutTail;
using command_tail::TakeLevel;
using command_tail::TakeRejections;
using field_codec::Put;
using field_codec::PutEnum;
using field_codec::Read;
using field_codec::ReadCount;
using field_codec::ReadEnum;
using field_codec::ReadFlags;
using field_codec::WriteFixed64;

// A kind is its body's place in the variant, plus one.
static_assert(std::variant_size_v<CommandBody> == static_cast<size_t>(CommandKind::kAdopt));
static_assert(std::is_same_v<std::variant_alternative_t<0, CommandBody>, EnqueueCommand>);
static_assert(std::is_same_v<std::variant_alternative_t<13, CommandBody>, PutQueueOptionsCommand>);

enum RequestFlag : uint8_t {
  kHasSession = 1,
  kHasDigest = 2,
  kHasLifetime = 4,
  kNeedsLevel = command_tail::kNeedsLevel,
  kHasScope = 16,       // Command::scope follows the identity
  kRequiresQueue = 32,  // of an enqueue
  kInSeries = 64,
  kAcceptsLateLeases = 128,
  // In an enqueue, which has neither a scope nor leases.
  kHasTypedPayloads = kHasScope,
  kHasRevision = kAcceptsLateLeases,
  // Without kHasSession and kHasDigest. A slot and a digest follow.
  kInSlot = kInSeries,
};
enum ConfigureFlag : uint8_t {
  kSetsPush = 1,
  kNeedsRevision = 2,
  kRetimesTtl = 4,
  kChangesDelay = 8
};
constexpr uint8_t kPurgeForgetsKeys = 32;
constexpr uint8_t kPurgeRejectsWaiting = 64;
enum ChangeFlag : uint8_t {
  kSetsPriority = 1,
  kSetsDelay = 2,
  kHasFailure = 4,
  kSetsHold = 8,
  kSetsGroupHold = 16,
};
enum PauseFlag : uint8_t { kCreatesQueue = 1, kHasPauseReason = 2 };
constexpr uint8_t kAllStates = 0xf | kPurgeFinished;
// Flags, size, digest.
constexpr size_t kJobBytesMin = 1 + 1 + 8;

void PutHead(std::string* out, CommandKind kind, const RequestIdentity& request) {
  const bool has_lifetime = request.has_digest() && request.lifetime != kRequestLifetimeMax;
  PutEnum(out, kind);
  const uint8_t digest_flag = request.in_slot() ? kInSlot : kHasDigest;
  PutFixed8(out, static_cast<uint8_t>((request.has_session() ? kHasSession : 0) |
                                      (request.has_digest() ? digest_flag : 0) |
                                      (has_lifetime ? kHasLifetime : 0) |
                                      (request.in_series() ? kInSeries : 0)));
  if (request.in_slot()) {
    PutFixed64(out, request.slot.digest_high);
    PutFixed64(out, request.slot.digest_low);
    Put(out, request.slot.number);
  }
  if (request.has_session()) {
    Put(out, request.session);
    Put(out, request.sequence);
    Put(out, request.floor);
  }
  if (request.has_digest()) {
    PutFixed64(out, request.digest_high);
    PutFixed64(out, request.digest_low);
  }
  if (request.in_series()) Put(out, request.sequence);
  if (has_lifetime) Put(out, request.lifetime);
}

void PutScope(std::string* head, std::string_view scope) {
  if (scope.empty()) return;
  CHECK_LE(scope.size(), kScopeBytesMax);
  (*head)[1] = static_cast<char>((*head)[1] | kHasScope);
  PutBytes(head, scope);
}

bool IsSlotFlag(int flags) { return (flags & (kHasSession | kHasDigest | kInSlot)) == kInSlot; }

bool ReadRequestSlot(ByteReader* in, RequestSlot* slot) {
  return in->Fixed64(&slot->digest_high) && in->Fixed64(&slot->digest_low) &&
         Read(in, &slot->number) && slot->digest_high != 0 && slot->number != 0;
}

bool ReadHead(ByteReader* in, uint8_t* kind, Command* command) {
  RequestIdentity* const request = &command->request;
  uint8_t flags = 0;
  constexpr uint8_t kFlags = kHasSession | kHasDigest | kHasLifetime | kNeedsLevel | kInSeries |
                             kHasScope | kAcceptsLateLeases;
  if (!in->Fixed8(kind)) return false;
  const bool is_enqueue = *kind == static_cast<uint8_t>(CommandKind::kEnqueue);
  if (!ReadFlags(in, kFlags | (is_enqueue ? kRequiresQueue : 0), &flags)) return false;
  if (IsSlotFlag(flags)) {
    if (!ReadRequestSlot(in, &request->slot)) return false;
    flags ^= kInSlot | kHasDigest;
  }
  if ((flags & kHasSession) != 0) {
    if (!Read(in, &request->session) || !Read(in, &request->sequence) ||
        !Read(in, &request->floor) || !request->has_session()) {
      return false;
    }
  }
  if ((flags & kHasDigest) != 0) {
    if (!in->Fixed64(&request->digest_high) || !in->Fixed64(&request->digest_low) ||
        !request->has_digest()) {
      return false;
    }
  }
  if ((flags & kInSeries) != 0 && !(Read(in, &request->sequence) && request->in_series())) {
    return false;
  }
  if ((flags & kHasLifetime) != 0) {
    if (!request->has_digest() || !Read(in, &request->lifetime) ||
        request->lifetime == kRequestLifetimeMax || request->lifetime > kSeriesLifetimeMax) {
      return false;
    }
  }
  if ((flags & kHasScope) == 0 || is_enqueue) return true;
  return in->Bytes(&command->scope) && !command->scope.empty() &&
         command->scope.size() <= kScopeBytesMax;
}

// False if this kind of command has no such rule.
bool AcceptLateLeases(CommandBody* body) {
  LeaseRule* rule = nullptr;
  if (auto* done = std::get_if<DeleteCommand>(body)) rule = &done->rule;
  if (auto* release = std::get_if<ReleaseCommand>(body)) rule = &release->rule;
  if (auto* touch = std::get_if<TouchCommand>(body)) rule = &touch->rule;
  if (auto* bury = std::get_if<BuryCommand>(body)) rule = &bury->rule;
  if (rule == nullptr || *rule != LeaseRule::kValid) return false;
  *rule = LeaseRule::kLatest;
  return true;
}

bool ReadRevision(ByteReader* in, QueueRevision* revision) {
  return Read(in, revision) && *revision != QueueRevision();
}

// --- Bodies. An enqueue's is EnqueueEncoder's and ReadEnqueue's.
constexpr uint8_t kReserveKnowsWaits = 128;

void PutBody(std::string* out, const ReserveCommand& body) {
  CHECK_LE(body.queues.size(), kQueuesPerReserveMax);
  Put(out, uint64_t{body.max});
  Put(out, body.holder);
  Put(out, body.lease);
  Put(out, body.queues.size());
  for (const std::string_view queue : body.queues) PutBytes(out, queue);
  const int flags = (body.notes_start ? 1 : 0) | (body.knows_waits ? kReserveKnowsWaits : 0);
  if (flags == 0 && body.revision == QueueRevision() && body.turn == 0) return;
  PutFixed8(out, static_cast<uint8_t>(flags));  // none of its values is a level
  Put(out, body.revision);
  if (body.turn == 0) return;
  PutFixed8(out, 0);
  Put(out, uint64_t{body.turn});
}
bool ReadBody(ByteReader* in, ReserveCommand* body) {
  uint64_t count = 0;
  if (!Read(in, &body->max) || !Read(in, &body->holder) || !Read(in, &body->lease) ||
      !ReadCount(in, kQueuesPerReserveMax, 1, &count)) {
    return false;
  }
  body->queues.resize(count);
  for (std::string_view& queue : body->queues) {
    if (!in->Bytes(&queue)) return false;
  }
  if (in->remaining() == 0) return true;
  uint8_t flags = 0;
  if (!ReadFlags(in, 1 | kReserveKnowsWaits, &flags)) return false;
  body->notes_start = (flags & 1) != 0;
  body->knows_waits = (flags & kReserveKnowsWaits) != 0;
  if (!Read(in, &body->revision)) return false;
  if (in->remaining() == 0) return flags != 0 || body->revision != QueueRevision();
  uint8_t zero = 0;
  return ReadFlags(in, 0, &zero) && Read(in, &body->turn) && body->turn != 0;
}

void PutBody(std::string* out, const ReserveJobCommand& body) {
  Put(out, body.job);
  Put(out, body.holder);
  Put(out, body.lease);
}
bool ReadBody(ByteReader* in, ReserveJobCommand* body) {
  return Read(in, &body->job) && Read(in, &body->holder) && Read(in, &body->lease);
}

void PutBody(std::string* out, const DeleteCommand& body) {
  PutLeases(out, body.leases);
  if (HasDeleteReport(body)) PutDeleteReport(out, body);
}
bool ReadBody(ByteReader* in, DeleteCommand* body) {
  return ReadLeases(in, &body->leases) && (in->remaining() == 0 || ReadDeleteReport(in, body));
}

void PutBody(std::string* out, const DeleteJobCommand& body) {
  PutEnum(out, body.reserved);
  PutJobs(out, body.jobs);
  PutDeleteJobTerms(out, body);
}
bool ReadBody(ByteReader* in, DeleteJobCommand* body) {
  return ReadEnum(in, ReservedJobs::kCancel, &body->reserved) && ReadJobs(in, &body->jobs) &&
         (in->remaining() == 0 || ReadDeleteJobTerms(in, body));
}

bool ReadFailure(ByteReader* in, FailureText* text) {
  return field_codec::ReadFailureText(in, text) && !text->empty();
}

void PutBody(std::string* out, const ReleaseCommand& body) {
  PutEnum(out, body.mode);
  PutFixed8(out, static_cast<uint8_t>((body.priority ? kSetsPriority : 0) |
                                      (body.delay ? kSetsDelay : 0) |
                                      (body.hold == LogDuration() ? 0 : kSetsHold) |
                                      (body.hold_group == LogDuration() ? 0 : kSetsGroupHold) |
                                      (body.failure.empty() ? 0 : kHasFailure)));
  if (body.priority) Put(out, uint64_t{*body.priority});
  if (body.delay) Put(out, *body.delay);
  if (!body.failure.empty()) field_codec::PutFailureText(out, body.failure);
  if (body.hold != LogDuration()) Put(out, body.hold);
  if (body.hold_group != LogDuration()) Put(out, body.hold_group);
  PutLeases(out, body.leases);
}
bool ReadBody(ByteReader* in, ReleaseCommand* body) {
  uint8_t flags = 0;
  return ReadEnum(in, ReleaseMode::kFail, &body->mode) &&
         ReadFlags(in, kSetsPriority | kSetsDelay | kHasFailure | kSetsHold | kSetsGroupHold,
                   &flags) &&
         ((flags & kSetsPriority) == 0 || Read(in, &body->priority.emplace())) &&
         ((flags & kSetsDelay) == 0 || Read(in, &body->delay.emplace())) &&
         ((flags & kHasFailure) == 0 || ReadFailure(in, &body->failure)) &&
         ((flags & kSetsHold) == 0 || (Read(in, &body->hold) && body->hold != LogDuration())) &&
         ((flags & kSetsGroupHold) == 0 ||
          (Read(in, &body->hold_group) && body->hold_group != LogDuration())) &&
         ReadLeases(in, &body->leases);
}

void PutBody(std::string* out, const TouchCommand& body) {
  Put(out, body.lease);
  PutLeases(out, body.leases);
  if (!body.progress.has_value() && !body.new_token) return;
  CHECK(!body.progress.has_value() || !body.new_token);
  PutFixed8(out, body.new_token ? 1 : 0);  // neither is a level
  if (body.progress.has_value()) PutTouchProgress(out, *body.progress);
}
bool ReadBody(ByteReader* in, TouchCommand* body) {
  if (!Read(in, &body->lease) || !ReadLeases(in, &body->leases)) return false;
  if (in->remaining() == 0) return true;
  uint8_t new_token = 0;
  if (!ReadFlags(in, 1, &new_token)) return false;
  body->new_token = new_token != 0;
  return body->new_token || ReadTouchProgress(in, &body->progress.emplace());
}

void PutBody(std::string* out, const BuryCommand& body) {
  PutFixed8(out, static_cast<uint8_t>((body.priority ? kSetsPriority : 0) |
                                      (body.failure.empty() ? 0 : kHasFailure)));
  if (body.priority) Put(out, uint64_t{*body.priority});
  if (!body.failure.empty()) field_codec::PutFailureText(out, body.failure);
  PutLeases(out, body.leases);
}
bool ReadBody(ByteReader* in, BuryCommand* body) {
  uint8_t flags = 0;
  return ReadFlags(in, kSetsPriority | kHasFailure, &flags) &&
         ((flags & kSetsPriority) == 0 || Read(in, &body->priority.emplace())) &&
         ((flags & kHasFailure) == 0 || ReadFailure(in, &body->failure)) &&
         ReadLeases(in, &body->leases);
}

void PutBody(std::string* out, const ReturnUndeliveredCommand& body) {
  PutLeases(out, body.leases);
}
bool ReadBody(ByteReader* in, ReturnUndeliveredCommand* body) {
  return ReadLeases(in, &body->leases);
}

void PutBody(std::string* out, const SettlePendingCommand& body) {
  PutEnum(out, body.action);
  PutLeases(out, body.leases);
}
bool ReadBody(ByteReader* in, SettlePendingCommand* body) {
  return ReadEnum(in, PendingAction::kCancel, &body->action) && ReadLeases(in, &body->leases);
}

void PutBody(std::string* out, const KickCommand& body) {
  PutBytes(out, body.queue);
  Put(out, uint64_t{body.bound});
  PutEnum(out, body.from);
  if (body.takes_sleepers) PutFixed8(out, 0);  // 0 is no level
}
bool ReadBody(ByteReader* in, KickCommand* body) {
  if (!in->Bytes(&body->queue) || !Read(in, &body->bound) ||
      !ReadEnum(in, KickFrom::kDelayed, &body->from)) {
    return false;
  }
  body->takes_sleepers = in->remaining() > 0;
  uint8_t zero = 0;
  return !body->takes_sleepers || ReadFlags(in, 0, &zero);
}

void PutBody(std::string* out, const DiscardCommand& body) {
  PutBytes(out, body.queue);
  PutBytes(out, body.target);
  PutJobs(out, body.jobs);
}
bool ReadBody(ByteReader* in, DiscardCommand* body) {
  return in->Bytes(&body->queue) && in->Bytes(&body->target) && ReadJobs(in, &body->jobs);
}

void PutBody(std::string* out, const PauseQueueCommand& body) {
  PutBytes(out, body.queue);
  Put(out, body.duration);
  PutFixed8(out, static_cast<uint8_t>((body.existence == Existence::kCreate ? kCreatesQueue : 0) |
                                      (body.reason.empty() ? 0 : kHasPauseReason)));
  if (!body.reason.empty()) PutBytes(out, body.reason);
}
bool ReadBody(ByteReader* in, PauseQueueCommand* body) {
  uint8_t flags = 0;
  if (!in->Bytes(&body->queue) || !Read(in, &body->duration) ||
      !ReadFlags(in, kCreatesQueue | kHasPauseReason, &flags)) {
    return false;
  }
  if ((flags & kCreatesQueue) != 0) body->existence = Existence::kCreate;
  return (flags & kHasPauseReason) == 0 || (in->Bytes(&body->reason) && !body->reason.empty());
}

void PutBody(std::string* out, const PurgeQueueCommand& body) {
  CHECK_LE(body.states, kAllStates);
  PutBytes(out, body.queue);
  PutFixed8(out, static_cast<uint8_t>(body.states | (body.forgets_keys ? kPurgeForgetsKeys : 0) |
                                      (body.rejects_waiting ? kPurgeRejectsWaiting : 0)));
}
bool ReadBody(ByteReader* in, PurgeQueueCommand* body) {
  uint8_t flags = 0;
  if (!in->Bytes(&body->queue) ||
      !ReadFlags(in, kAllStates | kPurgeForgetsKeys | kPurgeRejectsWaiting, &flags)) {
    return false;
  }
  body->states = flags & kAllStates;
  body->forgets_keys = (flags & kPurgeForgetsKeys) != 0;
  body->rejects_waiting = (flags & kPurgeRejectsWaiting) != 0;
  return true;
}

void PutBody(std::string* out, const PutQueueOptionsCommand& body) {
  PutBytes(out, body.queue);
  Put(out, uint64_t{body.fields});
  field_codec::PutOptions(out, body.options, body.fields);
}
bool ReadBody(ByteReader* in, PutQueueOptionsCommand* body) {
  return in->Bytes(&body->queue) && Read(in, &body->fields) &&
         field_codec::ReadOptions(in, body->fields, &body->options);
}

void PutBody(std::string* out, const ConfigureQueueCommand& body) {
  PutBytes(out, body.queue);
  PutEnum(out, body.presence);
  Put(out, uint64_t{body.fields});
  field_codec::PutOptions(out, body.options, body.fields);
  Put(out, body.push_version);
  const bool has_revision = body.revision != QueueRevision();
  PutFixed8(out, static_cast<uint8_t>((body.push.has_value() ? kSetsPush : 0) |
                                      (has_revision ? kNeedsRevision : 0) |
                                      (body.retimes_ttl ? kRetimesTtl : 0) |
                                      (body.delay_change.has_value() ? kChangesDelay : 0)));
  if (body.push.has_value()) PutBytes(out, *body.push);
  if (has_revision) Put(out, body.revision);
  if (const auto& change = body.delay_change)
    field_codec::PutEach(out, change->before, change->after);
}
bool ReadBody(ByteReader* in, ConfigureQueueCommand* body) {
  uint8_t flags = 0;
  const bool ok = in->Bytes(&body->queue) && ReadEnum(in, Presence::kAbsent, &body->presence) &&
                  Read(in, &body->fields) &&
                  field_codec::ReadOptions(in, body->fields, &body->options) &&
                  Read(in, &body->push_version) &&
                  ReadFlags(in, kSetsPush | kNeedsRevision | kRetimesTtl | kChangesDelay, &flags) &&
                  ((flags & kSetsPush) == 0 || in->Bytes(&body->push.emplace())) &&
                  ((flags & kNeedsRevision) == 0 || ReadRevision(in, &body->revision));
  body->retimes_ttl = (flags & kRetimesTtl) != 0;
  if (!ok || (flags & kChangesDelay) == 0) return ok;
  DelayChange& change = body->delay_change.emplace();
  return field_codec::ReadEach(in, &change.before, &change.after);
}

void PutBody(std::string* out, const DeleteQueueCommand& body) { PutBytes(out, body.queue); }
bool ReadBody(ByteReader* in, DeleteQueueCommand* body) { return in->Bytes(&body->queue); }

void PutBody(std::string* out, const ExpireCommand& body) {
  Put(out, uint64_t{body.max});
  if (body.order != DueOrder::kOldestFirst) PutEnum(out, body.order);
}
bool ReadBody(ByteReader* in, ExpireCommand* body) {
  return Read(in, &body->max) &&
         (in->remaining() == 0 || (ReadEnum(in, DueOrder::kNewestFirst, &body->order) &&
                                   body->order != DueOrder::kOldestFirst));
}

void PutBody(std::string* out, const OpenSessionCommand& body) { Put(out, body.idle_limit); }
bool ReadBody(ByteReader* in, OpenSessionCommand* body) { return Read(in, &body->idle_limit); }

void PutBody(std::string* out, const CloseSessionCommand& body) { Put(out, body.session); }
bool ReadBody(ByteReader* in, CloseSessionCommand* body) { return Read(in, &body->session); }

void PutBody(std::string* out, const PutSettingsCommand& body) {
  field_codec::PutSettings(out, body.settings);
}
bool ReadBody(ByteReader* in, PutSettingsCommand* body) {
  return field_codec::ReadSettings(in, &body->settings);
}

void PutBody(std::string* out, const PutClusterRecordCommand& body) {
  CHECK_LE(body.record.size(), kClusterRecordBytesMax);
  Put(out, body.version);
  PutBytes(out, body.record);
}
bool ReadBody(ByteReader* in, PutClusterRecordCommand* body) {
  return Read(in, &body->version) && in->Bytes(&body->record) &&
         body->record.size() <= kClusterRecordBytesMax;
}

// Its level is the one that the command needs.
void PutBody(std::string* out, const RaiseLevelCommand& body) {
  if (body.default_retry == RetryPolicy()) return;
  CHECK_GE(body.level, kLevelOfDefaultRetry);
  PutFixed8(out, 0);  // which is no level, so that no part of the command is a whole one
  field_codec::PutRetry(out, body.default_retry);
}
bool ReadBody(ByteReader* in, RaiseLevelCommand* body) {
  if (in->remaining() == 0) return true;
  uint8_t zero = 0;
  return ReadFlags(in, 0, &zero) && field_codec::ReadRetry(in, &body->default_retry) &&
         body->default_retry != RetryPolicy();
}

void PutBody(std::string*, const MarkStateCommand&) {}
bool ReadBody(ByteReader*, MarkStateCommand*) { return true; }

void PutBody(std::string* out, const PutDefaultRetryCommand& body) {
  field_codec::PutRetry(out, body.retry);
}
bool ReadBody(ByteReader* in, PutDefaultRetryCommand* body) {
  return field_codec::ReadRetry(in, &body->retry);
}

void PutBody(std::string* out, const PutCatalogCommand& body) {
  CHECK_LE(body.writes.size(), kCatalogWritesMax);
  Put(out, body.writes.size());
  for (const CatalogWrite& write : body.writes) {
    PutBytes(out, write.key);
    Put(out, write.version);
    PutFixed8(out, write.value.has_value() ? 1 : 0);
    if (write.value.has_value()) PutBytes(out, *write.value);
  }
}
bool ReadBody(ByteReader* in, PutCatalogCommand* body) {
  uint64_t count = 0;
  if (!ReadCount(in, kCatalogWritesMax, 3, &count)) return false;
  body->writes.resize(count);
  return std::all_of(body->writes.begin(), body->writes.end(), [in](CatalogWrite& write) {
    uint8_t has_value = 0;
    return in->Bytes(&write.key) && Read(in, &write.version) && ReadFlags(in, 1, &has_value) &&
           (has_value == 0 || in->Bytes(&write.value.emplace()));
  });
}

// --- Enqueue.
// They are no levels, and no batch change begins with them.
constexpr uint8_t kPendingTermsMark = 128;
constexpr uint8_t kEditMark = 129;

bool ReadEnqueue(ByteReader* in, uint8_t flags, EnqueueCommand* body,
                 absl::InlinedVector<std::string_view, 1>* payloads) {
  uint8_t low = 0;
  uint8_t high = 0;
  if (!in->Bytes(&body->queue) || !in->Fixed8(&low) || !in->Fixed8(&high)) return false;
  if ((flags & kRequiresQueue) != 0) body->existence = Existence::kRequire;
  body->has_typed_payloads = (flags & kHasTypedPayloads) != 0;
  if ((flags & kHasRevision) != 0 && !ReadRevision(in, &body->revision)) return false;
  const size_t count = low | static_cast<size_t>(high) << 8;
  if (count > kItemsPerCommandMax || count > in->remaining() / kJobBytesMin) return false;
  body->jobs.resize(count);
  payloads->resize(count);
  for (size_t i = 0; i < count; ++i) {
    if (!ReadJobSpec(in, &body->jobs[i], &(*payloads)[i])) return false;
  }
  if (in->remaining() == 0) return true;
  uint8_t mark = 0;
  if (ByteReader ahead = *in; !ahead.Fixed8(&mark) || mark < kPendingTermsMark) {
    return ReadBatchChange(in, &body->batch.emplace());
  }
  if (!in->Fixed8(&mark) || mark > kEditMark) return false;
  if (mark == kEditMark) return Read(in, &body->edits) && body->edits != JobId();
  return Read(in, &body->pending.token) && Read(in, &body->pending.timeout) &&
         !body->pending.none();
}

// For RequestContentOf, which compares only plain request ids.
void NoteContents(DecodedCommand* decoded) {
  const RequestIdentity& request = decoded->command.request;
  if (!request.has_digest() || request.in_slot()) return;
  auto& jobs = std::get<EnqueueCommand>(decoded->command.body).jobs;
  for (size_t i = 0; i < jobs.size(); ++i)
    jobs[i].content_digest = ContentDigest(decoded->payloads[i]);
}

template <class Body>
bool ReadInto(ByteReader* in, CommandBody* body) {
  return ReadBody(in, &body->emplace<Body>());
}

using BodyReader = bool (*)(ByteReader*, CommandBody*);

template <size_t... kIndex>
bool ReadBodyOf(size_t index, ByteReader* in, CommandBody* body, std::index_sequence<kIndex...>) {
  // Alternative 0 is the enqueue.
  static constexpr BodyReader kReaders[] = {
      &ReadInto<std::variant_alternative_t<kIndex + 1, CommandBody>>...};
  return kReaders[index - 1](in, body);
}

}  // namespace

bool HasRequestIdentity(std::string_view command) {
  CHECK_GE(command.size(), kHeadBytesMin);
  return (command[1] & (kHasSession | kHasDigest | kInSlot)) != 0;
}

FeatureLevel LevelOf(std::string_view command) {
  const bool has_slot = command.size() >= kHeadBytesMin && IsSlotFlag(command[1]);
  FeatureLevel level;
  TakeLevel(&command, &level);
  return has_slot ? std::max(level, kLevelOfRequestSlots) : level;
}

void FitToLevel(FeatureLevel level, std::string* command) {
  if (LevelOf(*command) <= level) return;
  DecodedCommand decoded;
  if (!DecodeCommand(*command, &decoded).ok()) return;
  const bool had_defaults = DropSafeDefaults(level, &decoded.command);
  if (DropUnknownOptions(level, &decoded.command.body) || had_defaults) {
    *command = EncodeCommand(decoded.command, decoded.payloads);
  }
}

void AppendWithSession(std::string* out, std::string_view command, const RequestIdentity& request) {
  CHECK(!HasRequestIdentity(command));
  CHECK(request.has_session() && !request.has_digest());
  const size_t begin = out->size();
  PutHead(out, static_cast<CommandKind>(command[0]), request);
  (*out)[begin + 1] = static_cast<char>((*out)[begin + 1] | command[1]);
  out->append(command.substr(kHeadBytesMin));
}

EnqueueEncoder::EnqueueEncoder(const RequestIdentity& request, std::string_view queue,
                               size_t bytes_hint) {
  constexpr size_t kHeadBytesMax = 2 + 30 + 16 + 10 + 10 + 2;
  bytes_.reserve(kHeadBytesMax + queue.size() + bytes_hint);
  PutHead(&bytes_, CommandKind::kEnqueue, request);
  Needs(LevelOfIdentity(request));
  PutBytes(&bytes_, queue);
  count_offset_ = bytes_.size();
  bytes_.append(2, '\0');
}

void EnqueueEncoder::BeginJob(const JobSpec& spec, size_t payload_size) {
  CHECK_LT(jobs_, kItemsPerCommandMax);
  ++jobs_;
  Needs(LevelOfJobSpec(spec));
  PutJobSpec(&bytes_, spec, payload_size);
}

void EnqueueEncoder::Add(const JobSpec& spec, const PayloadView& payload) {
  const size_t size = PayloadSize(payload);
  BeginJob(spec, size);
  const size_t digest_offset = bytes_.size();
  bytes_.append(8, '\0');
  AppendPayload(&bytes_, payload);
  const size_t payload_offset = digest_offset + 8;
  CHECK_EQ(bytes_.size() - payload_offset, size);
  if (bytes_[payload_offset] == kPayloadVersion2 &&
      (!payload.provenance.empty() || TypedBytesOf(payload) > 0)) {
    NoteTypedPayload();
  }
  WriteFixed64(&bytes_[digest_offset],
               PayloadDigest(std::string_view(bytes_).substr(payload_offset)));
}

void EnqueueEncoder::AddInPlace(const JobSpec& spec, std::string body) {
  CHECK_LE(body.size(), kBodyBytesMax);
  BeginJob(spec, PayloadSize({.attributes = {}, .dedup_key = {}, .body = body}));
  const size_t digest_offset = bytes_.size();
  bytes_.append(8, '\0');
  AppendPayload(&bytes_, {});
  body.insert(0, bytes_);
  bytes_ = std::move(body);
  WriteFixed64(&bytes_[digest_offset],
               PayloadDigest(std::string_view(bytes_).substr(digest_offset + 8)));
}

void EnqueueEncoder::AddEncoded(const JobSpec& spec, std::string_view payload) {
  if (IsTypedPayload(payload)) NoteTypedPayload();
  AddEncoded(spec, payload, PayloadDigest(payload));
}

void EnqueueEncoder::AddEncoded(const JobSpec& spec, std::string_view payload, uint64_t digest) {
  BeginJob(spec, payload.size());
  PutFixed64(&bytes_, digest);
  bytes_.append(payload);
}

void EnqueueEncoder::SetBatch(const BatchChange& batch) {
  CHECK(pending_.none() && edits_ == JobId());
  Needs(batch.strict ? kLevelOfBatchTies : kLevelOfOutbox);
  has_follow_up_ = batch.has_follow_up();
  if (BatchHasNamingKey(batch)) Needs(kLevelOfNamingKeys);
  PutBatchChange(&bytes_, batch);
}

void EnqueueEncoder::RequireQueue() {
  Needs(kLevelOfConditions);
  bytes_[1] = static_cast<char>(bytes_[1] | kRequiresQueue);
}

void EnqueueEncoder::RequireRevision(QueueRevision revision) {
  if (revision == QueueRevision()) return;
  CHECK_EQ(bytes_[1] & kHasRevision, 0);
  Needs(kLevelOfRevisions);
  bytes_[1] = static_cast<char>(bytes_[1] | kHasRevision);
  std::string number;
  Put(&number, revision);
  bytes_.insert(count_offset_ + 2, number);
}

void EnqueueEncoder::NoteTypedPayload() {
  Needs(kLevelOfTypedPayloads);
  bytes_[1] = static_cast<char>(bytes_[1] | kHasTypedPayloads);
}

std::string EnqueueEncoder::Finish() && {
  bytes_[count_offset_] = static_cast<char>(jobs_ & 0xff);
  bytes_[count_offset_ + 1] = static_cast<char>(jobs_ >> 8);
  if (!pending_.none()) {
    PutFixed8(&bytes_, kPendingTermsMark);
    field_codec::PutEach(&bytes_, pending_.token, pending_.timeout);
  } else if (edits_ != JobId()) {
    PutFixed8(&bytes_, kEditMark);
    Put(&bytes_, edits_);
  }
  PutTail(&bytes_, level_, rejects_);
  return std::move(bytes_);
}

std::string EncodeCommand(const Command& command, absl::Span<const std::string_view> payloads) {
  if (const auto* enqueue = std::get_if<EnqueueCommand>(&command.body)) {
    CHECK_EQ(enqueue->jobs.size(), payloads.size());
    size_t bytes = 0;
    for (const std::string_view payload : payloads) bytes += payload.size();
    EnqueueEncoder encoder(command.request, enqueue->queue, bytes + 32 * payloads.size());
    encoder.RequireRevision(enqueue->revision);
    encoder.Reject(command.rejects);
    encoder.MakePending(enqueue->pending);
    encoder.MakeEdit(enqueue->edits);
    if (enqueue->has_typed_payloads) encoder.NoteTypedPayload();
    for (size_t i = 0; i < payloads.size(); ++i) {
      const JobSpec& job = enqueue->jobs[i];
      CHECK_EQ(job.payload_size_bytes, payloads[i].size());
      encoder.AddEncoded(job, payloads[i], job.payload_digest);
    }
    if (enqueue->existence == Existence::kRequire) encoder.RequireQueue();
    if (enqueue->batch.has_value()) encoder.SetBatch(*enqueue->batch);
    return std::move(encoder).Finish();
  }
  CHECK(payloads.empty());
  std::string out;
  PutHead(&out, static_cast<CommandKind>(command.body.index() + 1), command.request);
  PutScope(&out, command.scope);
  std::visit(
      [&out](const auto& body) {
        if constexpr (!std::is_same_v<std::decay_t<decltype(body)>, EnqueueCommand>) {
          PutBody(&out, body);
        }
        if constexpr (requires { body.rule; }) {
          if (body.rule == LeaseRule::kLatest)
            out[1] = static_cast<char>(out[1] | kAcceptsLateLeases);
        }
      },
      command.body);
  const FeatureLevel level = LevelNeededBy(command);
  if (HasSwitchByte(out, level)) PutFixed8(&out, IsSwitchedOn(command.body) ? 1 : 0);
  PutTail(&out, level, command.rejects);
  return out;
}

absl::Status DecodeCommand(std::string_view bytes, DecodedCommand* out) {
  FeatureLevel level;
  bool ok = TakeLevel(&bytes, &level);
  if (level > kNewestLevel) {
    return absl::FailedPreconditionError(
        "it needs feature level " + std::to_string(level.value()) + ", and this version supports " +
        std::to_string(kNewestLevel.value()) + ": start a newer version of holdfast");
  }
  out->command.rejects = {};
  if (level >= kLevelOfWarnings) ok = TakeRejections(&bytes, &out->command.rejects);
  const bool has_switch = ok && bytes.size() > kHeadBytesMin && HasSwitchByte(bytes, level);
  const uint8_t switch_byte = has_switch ? static_cast<uint8_t>(bytes.back()) : 0;
  if (has_switch) bytes.remove_suffix(1);
  ByteReader in(bytes);
  uint8_t kind = 0;
  out->command.request = RequestIdentity();
  out->command.scope = {};
  out->payloads.clear();
  ok = ok && ReadHead(&in, &kind, &out->command);
  if (ok && kind == static_cast<uint8_t>(CommandKind::kEnqueue)) {
    EnqueueCommand& enqueue = out->command.body.emplace<EnqueueCommand>();
    ok = ReadEnqueue(&in, static_cast<uint8_t>(bytes[1]), &enqueue, &out->payloads);
    if (ok && out->command.rejects.is_guarded) NoteContents(out);
  } else if (ok) {
    constexpr size_t kKinds = std::variant_size_v<CommandBody>;
    ok = kind >= 1 && kind <= kKinds &&
         ReadBodyOf(kind - 1, &in, &out->command.body, std::make_index_sequence<kKinds - 1>());
    if ((bytes[1] & kAcceptsLateLeases) != 0) ok = ok && AcceptLateLeases(&out->command.body);
    ok = ok && switch_byte <= 1;
    if (ok && has_switch) *SwitchOf(out->command.body) = switch_byte != 0;
    if (auto* raise = std::get_if<RaiseLevelCommand>(&out->command.body)) {
      raise->level = level;
      ok = ok && level > kFirstLevel &&
           (level >= kLevelOfDefaultRetry || raise->default_retry == RetryPolicy());
    }
  }
  // One encoding of each command: no level where none is needed, and none missing.
  if (ok && in.Done() && level == LevelNeededBy(out->command)) return absl::OkStatus();
  return absl::DataLossError("command of kind " + std::to_string(kind) + ", " +
                             std::to_string(bytes.size()) + " bytes: malformed at byte " +
                             std::to_string(bytes.size() - in.remaining()));
}

absl::StatusOr<DecodedCommand> DecodeCommand(std::string_view bytes) {
  absl::StatusOr<DecodedCommand> decoded(absl::in_place);
  if (absl::Status status = DecodeCommand(bytes, &*decoded); !status.ok()) return status;
  return decoded;
}

}  // namespace holdfast

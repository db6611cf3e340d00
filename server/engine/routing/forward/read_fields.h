// The fields of each struct that read_codec.h carries, in their order on the wire.
//
// One function serves the writer and the reader. It names the members in a structured binding, so
// it stops compiling when the struct gets another one. Then see FORMAT.md, "Changing it". Members
// that only the router uses do not travel.
//
// The structs of engine/queries/ have that function as a static member. Besides the call, `io` has
// Require, RequirePageLimit, FlagPair, Continues and Assign (read_codec.cc).

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_FIELDS_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_FIELDS_H_

#include <cstddef>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/failure_record.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/push.h"
#include "queue/model/queue_options.h"
#include "queue/model/records.h"
#include "queue/model/totals.h"
#include "server/engine/engine.h"
#include "server/engine/routing/forward/read_codec.h"
#include "server/engine/shard/offer.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast::read_fields {

// Const for the writer.
template <class Value, class Struct>
concept Is = std::is_same_v<std::remove_const_t<Value>, Struct>;

template <class Value>
inline constexpr bool kIsRead = !std::is_const_v<std::remove_reference_t<Value>>;

// --- Keys.

void Fields(auto& io, Is<SetKey> auto& value) {
  auto& [key, id] = value;
  io(key, id);
}

void Fields(auto& io, Is<ScheduleKey> auto& value) {
  auto& [queue, name] = value;
  io(queue, name);
}

// --- Jobs.

void Fields(auto& io, Is<Holder> auto& value) {
  auto& [node, incarnation, n] = value;
  io(node, incarnation, n);
}

void Fields(auto& io, Is<FailureTally> auto& value) {
  auto& [count, text_bytes] = value;
  io(count, text_bytes);
}

void Fields(auto& io, Is<BatchOrParent> auto& value) {
  uint64_t stored = value.stored();
  io(stored);
  if constexpr (kIsRead<decltype(value)>) value = BatchOrParent::FromStored(stored);
}

void Fields(auto& io, Is<Job> auto& value) {
  auto& [id, queue, state, buried_reason, last_try, key_scope, defers_letter, has_arrived, flow,
         priority, epoch, losses, due, created, expires, lease, delay, token, attempts, failures,
         reserves, timeouts, releases, buries, kicks, payload_size_bytes, payload_digest, holder,
         current_lease, failure_records, travel, is_letter, awaits_outbox, is_oversized,
         is_cancelled, tie, has_own_ttl, has_lapsed, charged, group, part_of, keep_seconds, ending,
         undelivered, needs_target, note_bytes, first_started, started, kin] = value;
  // No reference can bind to the bit-fields.
  uint32_t keep = keep_seconds;
  uint8_t end = EndingByteOf(value);
  constexpr uint8_t kHasOwnTtl = kMarksMax + 1;
  constexpr uint8_t kHasKinship = 2 * kHasOwnTtl;
  uint64_t packed_kin = PackKinship(kin);
  auto marks = static_cast<uint8_t>(MarksOf(value) | (has_own_ttl ? kHasOwnTtl : 0) |
                                    (packed_kin == 0 ? 0 : kHasKinship));
  BuriedReason reason = buried_reason;
  DedupScope scope = key_scope;
  bool is_last_try = last_try;
  constexpr uint32_t kHasLapsed = 1 << 16;
  constexpr uint32_t kDefersLetter = 2 * kHasLapsed;
  constexpr uint32_t kHasArrived = 2 * kDefersLetter;
  uint32_t flow_marks = PackFlowMarks(flow) | (has_lapsed ? kHasLapsed : 0) |
                        (defers_letter ? kDefersLetter : 0) | (has_arrived ? kHasArrived : 0);
  bool has_flow = flow_marks != 0;
  io(id, queue, state, reason);
  io.FlagPair(is_last_try, has_flow);
  if (has_flow) io(flow_marks);
  io.Require(has_flow == (flow_marks != 0) && flow_marks < 2 * kHasArrived);
  io(scope, priority, epoch, losses, due, created, expires, lease, delay, token, attempts, failures,
     reserves, timeouts, releases, buries, kicks, payload_size_bytes, payload_digest, holder,
     current_lease, failure_records, travel, marks, charged, group, part_of, keep, end, note_bytes,
     first_started, started);
  constexpr uint32_t kKeepBits = (1 << 24) - 1;
  if (marks >= kHasKinship) io(packed_kin);
  io.Require(keep <= kKeepBits && (end & 0xf) <= static_cast<int>(Ending::kFailed) &&
             (marks >= kHasKinship) == (packed_kin != 0));
  if constexpr (kIsRead<decltype(value)>) {
    kin = UnpackKinship(packed_kin);
    flow = UnpackFlowMarks(flow_marks);
    value.buried_reason = reason;
    value.key_scope = scope;
    value.last_try = is_last_try;
    SetMarks(marks & kMarksMax, &value);
    value.has_own_ttl = (marks & kHasOwnTtl) != 0;
    value.has_lapsed = (flow_marks & kHasLapsed) != 0;
    value.defers_letter = (flow_marks & kDefersLetter) != 0;
    value.has_arrived = (flow_marks & kHasArrived) != 0;
    value.keep_seconds = keep & kKeepBits;
    SetEndingByte(end, &value);
  }
}

void Fields(auto& io, Is<FailureRecord> auto& value) {
  auto& [number, cause, time, attempt, node, type, message, stack, worker] = value;
  io(number, cause, time, attempt, node, type, message, stack, worker);
  io.Require(value.text().fits());
}

void Fields(auto& io, Is<FollowUpSpan> auto& value) {
  auto& [queue, jobs, first, last] = value;
  io(queue, jobs, first, last);
}
void Fields(auto& io, Is<JobNote> auto& value) {
  auto& [time, millionths, result, text, worker, target, group, batch, successor, statuses,
         follow_ups] = value;
  constexpr uint8_t kHasFollowUps = 8;
  auto kind =
      static_cast<uint8_t>(static_cast<int>(result) | (follow_ups.empty() ? 0 : kHasFollowUps));
  io(time, millionths, kind, text, worker, target, group, batch, successor, statuses);
  const auto own_kind = static_cast<uint8_t>(kind & ~kHasFollowUps);
  if (kind != own_kind) io(follow_ups);
  io.Require(own_kind <= static_cast<int>(ResultKind::kLost) &&
             follow_ups.empty() == (kind == own_kind));
  if constexpr (kIsRead<decltype(value)>) result = static_cast<ResultKind>(own_kind);
  io.Require(millionths <= kNoFraction);
}

// --- Queues.

void Fields(auto& io, Is<RetryPolicy> auto& value) {
  auto& [max_attempts, backoff_min, backoff_max, multiplier_percent] = value;
  io(max_attempts, backoff_min, backoff_max, multiplier_percent);
}

void Fields(auto& io, Is<RateBucket> auto& value) {
  auto& [level, time, wake] = value;
  io(level, time, wake);
}

// The groups with overrides travel in the place of waiting[kNone], which is always 0.
void Fields(auto& io, Is<GroupTotals> auto& value) {
  auto& [groups, turns, wakes, hash, ready, offered, waiting, last_turn, plain_turn, held_until,
         review, unreviewed, purged, resumed, overrides] = value;
  auto& [overridden, rated, paused, paused_jobs] = overrides;
  constexpr auto kPaused = static_cast<size_t>(GroupWait::kPaused);
  io(groups, turns, wakes, hash, ready, offered, overridden);
  for (size_t wait = 1; wait < kPaused; ++wait) io(waiting[wait]);
  io(last_turn, plain_turn, held_until, review, unreviewed, purged, resumed);
  if (overridden != 0) io(rated, paused, paused_jobs, waiting[kPaused]);
}

void Fields(auto& io, Is<LaneState> auto& value) {
  auto& [waiting_since, arrived, refusal] = value;
  io(waiting_since, arrived, refusal);
}

void Fields(auto& io, Is<PushRow> auto& value) {
  auto& [version, settings, hash] = value;
  io(version, settings, hash);
}

void Fields(auto& io, Is<HistoryTotals> auto& value) {
  auto& [jobs, bytes] = value;
  io(jobs, bytes);
}

void Fields(auto& io, Is<QueueFlow> auto& value) {
  auto& [total_expired, waiting_letters, oversized_bytes, fence, suspended, timed, set_aside,
         total_unread_messages, pending, pending_check] = value;
  // No count reaches this bit.
  constexpr uint64_t kHasWaitCounts = uint64_t{1} << 63;
  uint64_t marked = suspended | (value.has_wait_counts() ? kHasWaitCounts : 0);
  io(total_expired, waiting_letters, oversized_bytes, fence, marked);
  if (marked >= kHasWaitCounts) io(timed, set_aside, total_unread_messages, pending);
  if (pending != 0) io(pending_check);
  io.Require((marked >= kHasWaitCounts) == value.has_wait_counts());
  if constexpr (kIsRead<decltype(value)>) suspended = marked % kHasWaitCounts;
}
void Fields(auto& io, Is<Retiming> auto& value) {
  auto& [ttl_end, ttl, known_ttl, known_since, delay_end, delay, earlier_delay, delay_changed,
         last_due, stage, next, served, only_extends] = value;
  uint8_t number = PackedStageOf(value);
  io(ttl_end, ttl, known_ttl, known_since, delay_end, delay, earlier_delay, delay_changed, last_due,
     number, next, served);
  if constexpr (kIsRead<decltype(value)>) io.Require(SetPackedStage(number, &value));
}
void Fields(auto& io, Is<QueueRecord> auto& value) {
  auto& [id, name, options, has_options, created, paused_until, pause, idle_since, deadline, epochs,
         counts, urgent, ttl_count, dedup_count, bytes, hash_by_state, total_enqueued,
         total_deleted, total_timeouts, total_pauses, total_failed, total_buried, held_until,
         bucket, schedule_bytes, paused_since, pause_reason, groups, lane, push, finished, changed,
         keys_from, flow, retiming] = value;
  auto flags = static_cast<uint8_t>((has_options ? 1 : 0) | (HasFlow(value) ? 2 : 0) |
                                    (retiming.empty() ? 0 : 4));
  io(id, name, options, flags);
  if constexpr (kIsRead<decltype(value)>) has_options = (flags & 1) != 0;
  const bool has_flow = (flags & 2) != 0;
  const bool is_retiming = (flags & 4) != 0;
  io(created, paused_until, pause, idle_since, deadline, epochs, counts, urgent, ttl_count,
     dedup_count, bytes, hash_by_state, total_enqueued, total_deleted, total_timeouts, total_pauses,
     total_failed, total_buried, held_until, bucket, schedule_bytes, paused_since, pause_reason,
     groups, lane, push, finished, changed, keys_from);
  if (has_flow) io(flow);
  if (is_retiming) io(retiming);
  io.Require(flags < 8 && has_flow == HasFlow(value) && is_retiming != retiming.empty());
  io.Require(options.max_rate.valid() && options.group_max_rate.valid());
}

// --- The rest of a result.

void Fields(auto& io, Is<ShardTotals> auto& value) {
  auto& [jobs_by_state, urgent_jobs, enqueued, timeouts, queues, hot_jobs, garbage_jobs, holders,
         requests, sessions, entries, entry_bytes, outbox_traffic, running_batches, finished_jobs] =
      value;
  io(jobs_by_state, urgent_jobs, enqueued, timeouts, queues, hot_jobs, garbage_jobs, holders,
     requests, sessions, entries, entry_bytes, outbox_traffic, running_batches, finished_jobs);
}

void Fields(auto& io, Is<ClusterRecordRow> auto& value) {
  auto& [version, record] = value;
  io(version, record);
}

void Fields(auto& io, Is<ScheduleRow> auto& value) {
  auto& [version, spec, next, shift, last_tick, last_job, runs, missed, skipped] = value;
  io(version, spec, next, shift, last_tick, last_job, runs, missed, skipped);
}

void Fields(auto& io, Is<RateLimit> auto& value) {
  auto& [jobs, burst, period] = value;
  io(jobs, burst, period);
  io.Require(value.valid());
}
void Fields(auto& io, Is<GroupOverrides> auto& value) {
  auto& [max_reserved, max_rate, paused, paused_since, max_jobs] = value;
  bool has_max_jobs = max_jobs.has_value();
  io(max_reserved, max_rate);
  io.FlagPair(paused, has_max_jobs);
  io(paused_since);
  if (has_max_jobs) io(max_jobs);
  io.Require(has_max_jobs == max_jobs.has_value());
}

void Fields(auto& io, Is<BatchCounts> auto& value) {
  auto& [total, done, failed, cancelled] = value;
  io(total, done, failed, cancelled);
}

void Fields(auto& io, Is<BatchRow> auto& value) {
  auto& [queue, name, state, cancel_requested, counts, arriving, created, ended, keep, on_success,
         on_end, is_strict, failed_members, stopping, is_strict_by_default] = value;
  std::conditional_t<kIsRead<decltype(value)>, bool, const bool> has_ties = value.has_ties();
  io(queue, name, state);
  io.FlagPair(cancel_requested, has_ties);
  io(counts, arriving, created, ended, keep, on_success, on_end);
  if (has_ties) {
    io.FlagPair(is_strict, is_strict_by_default);
    io(failed_members, stopping);
  }
  io.Require(has_ties == value.has_ties());
}

template <class Part, class Value>
std::conditional_t<kIsRead<Value>, Part, const Part>& PartOf(Value& value) {
  return value;
}

// The layout that the replies to all queries share. A query's OwnParts follow it, so it takes no
// further part. The status is in the head of the reply.
void Fields(auto& io, Is<QueryResult> auto& value) {
  auto& [status, code, now] = PartOf<QueryStatus>(value);
  auto& [more] = PartOf<PagePart>(value);
  auto& [jobs] = PartOf<JobsPart>(value);
  auto& [last, last_job, applied_time] = PartOf<JobPagePart>(value);
  auto& [queues] = PartOf<QueuesPart>(value);
  auto& [default_retry, defaults_differ] = PartOf<DefaultRetryPart>(value);
  auto& [totals] = PartOf<TotalsPart>(value);
  auto& [replicas] = PartOf<ReplicasPart>(value);
  auto& [cluster_record] = PartOf<ClusterRecordPart>(value);
  auto& [schedules] = PartOf<SchedulesPart>(value);
  auto& [catalog, catalog_stamp] = PartOf<CatalogPart>(value);
  auto& [groups, last_group] = PartOf<GroupsPart>(value);
  auto& [batches] = PartOf<BatchesPart>(value);
  auto& [lanes, last_departure] = PartOf<LanesPart>(value);
  io(code, jobs, queues, more, last, totals, replicas, cluster_record, default_retry,
     defaults_differ, now, last_job, applied_time, schedules, catalog, catalog_stamp, groups,
     last_group, batches, lanes, last_departure);
}

// --- Prospects.

// A slot travels in the place of a session. A digest beside it tells the two apart.
void Fields(auto& io, Is<RequestIdentity> auto& value) {
  auto& [session, sequence, floor, digest_high, digest_low, lifetime, slot] = value;
  if (value.in_slot()) {
    SessionId high(slot.digest_high);
    io(high, slot.number, slot.digest_low, digest_high, digest_low, lifetime);
    return;
  }
  io(session, sequence, floor, digest_high, digest_low, lifetime);
  if constexpr (kIsRead<decltype(value)>) {
    if (!value.has_session() || !value.has_digest()) return;
    io.Require(sequence != 0);
    slot = {std::exchange(session, {}).value(), std::exchange(floor, 0),
            std::exchange(sequence, 0)};
  }
}

void Fields(auto& io, Is<ProspectQuery> auto& value) {
  auto& [queues, max, request] = value;
  io(queues, max, request);
  io.Require(!queues.empty() && queues.size() <= kQueuesPerReserveMax && max >= 1 &&
             max <= kItemsPerCommandMax);
}

void Fields(auto& io, Is<Offer::Head> auto& value) {
  auto& [priority, created, job, payload_size_bytes] = value;
  io(priority, created, job, payload_size_bytes);
}

void Fields(auto& io, Is<Offer> auto& value) {
  auto& [heads] = value;
  io(heads);
}

void Fields(auto& io, Is<Prospect> auto& value) {
  auto& [offer, remembers, takes_turns, set_aside] = value;
  io(offer);
  io.FlagPair(remembers, takes_turns);
  if (!io.Continues(set_aside != 0)) return;
  io(set_aside);
  io.Require(set_aside != 0 && set_aside <= kItemsPerCommandMax);
}

// --- Waits.

void Fields(auto& io, Is<JobWait> auto& value) {
  auto& [job, wait, known_progress, scope, client] = value;
  io(job, wait, known_progress, scope, client);
}

void Fields(auto& io, Is<WaitSession> auto& value) {
  auto& [asker, number] = value;
  io(asker, number);
}

void Fields(auto& io, Is<PeerWait> auto& value) {
  auto& [id, request, queue] = value;
  io(id, request, queue);
}

void Fields(auto& io, Is<AddWaits> auto& value) {
  auto& [session, waits] = value;
  io(session, waits);
}

void Fields(auto& io, Is<CancelWaits> auto& value) {
  auto& [session, ids] = value;
  io(session, ids);
}

void Fields(auto& io, Is<WaitNews> auto& value) {
  auto& [id, kind, text] = value;
  io(id, kind, text);
}

void Fields(auto& io, Is<WaitReply> auto& value) {
  auto& [session, news] = value;
  io(session, news);
  io.Require(session != 0);
}

}  // namespace holdfast::read_fields

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_FORWARD_READ_FIELDS_H_

// The equality of random_values.h.

#include <algorithm>
#include <cstddef>
#include <tuple>
#include <type_traits>
#include <variant>

#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "server/engine/testing/random_values.h"

namespace holdfast {
namespace {

// --- Equality: the fields of each struct, then one rule for all of them.
auto Fields(const LeaseRef& v) { return std::tie(v.job, v.token); }
auto Fields(const RequestIdentity& v) {
  return std::tie(v.session, v.sequence, v.floor, v.digest_high, v.digest_low, v.lifetime,
                  v.slot.digest_high, v.slot.digest_low, v.slot.number);
}
auto Fields(const JobSpec& v) {
  // Generated from queue/model/job_fields.toml (equality). Do not edit.
  return std::tie(v.priority, v.delay, v.lease, v.ttl, v.dedup_key, v.dedup_window, v.buried,
                  v.dedup_scope, v.on_repeat, v.group, v.max_delay, v.keep_seconds, v.past,
                  v.restore_key, v.or_queue_window, v.payload_size_bytes, v.payload_digest);
  // End of generated code.
}
auto Fields(const Job& v) {
  return std::tuple(v.id, v.queue, v.state, v.flow, v.buried_reason, v.priority, v.epoch, v.due,
                    v.created, v.expires, v.lease, v.delay, v.token, v.attempts, v.failures,
                    v.reserves, v.timeouts, v.releases, v.buries, v.kicks, v.payload_size_bytes,
                    v.payload_digest, v.holder, v.current_lease, v.losses, v.last_try,
                    v.failure_records, v.key_scope, v.charged, v.group, v.travel, v.part_of,
                    v.note_bytes, v.first_started, v.started, v.kin);
}
auto Fields(const ItemOutcome& v) {
  return std::tie(v.code, v.state, v.deduplicated, v.job, v.due, v.replaced, v.state_known,
                  v.is_outbox_entry, v.is_cancelled);
}
auto Fields(const DedupRecord& v) {
  return std::tie(v.queue, v.key, v.job, v.expires, v.window_end, v.note);
}
auto Fields(const PushRow& v) { return std::tie(v.version, v.settings, v.hash); }
auto Fields(const CatalogWrite& v) { return std::tie(v.key, v.value, v.version); }
auto Fields(const PutScheduleCommand& v) {
  return std::tie(v.queue, v.name, v.spec, v.next, v.shift, v.expected_version, v.expected_next);
}
auto Fields(const TickCommand& v) {
  return std::tie(v.queue, v.name, v.version, v.expected, v.next, v.shift, v.missed, v.tick,
                  v.payload);
}
auto Fields(const BatchChange& v) {
  return std::tie(v.name, v.close, v.on_success, v.on_end, v.keep, v.strict);
}
auto Fields(const AddressedJob& v) {
  return std::tuple_cat(Fields(v.spec),
                        std::tie(v.queue, v.joins_batch, v.payload, v.bytes, v.digest, v.role));
}
auto Fields(const MoveCommand::Move& v) {
  return std::tie(v.job, v.target, v.statuses, v.revision);
}
auto Fields(const Arrival& v) {
  return std::tuple_cat(Fields(v.job),
                        std::tie(v.entry.job, v.entry.departure, v.batch, v.is_letter, v.failures,
                                 v.existence, v.is_retry, v.depth, v.parent, v.step, v.kept_bytes,
                                 v.inherited, v.awaits_descendants));
}
auto Fields(const AcknowledgeCommand::Receipt& v) {
  return std::tie(v.entry.job, v.entry.departure, v.code);
}

template <class T>
bool SameFields(const T& a, const T& b) {
  return Fields(a) == Fields(b);
}
template <class List>
bool SameLists(const List& a, const List& b) {
  if (a.size() != b.size()) return false;
  for (size_t i = 0; i < a.size(); ++i) {
    if (!SameFields(a[i], b[i])) return false;
  }
  return true;
}

bool SameBody(const EnqueueCommand& a, const EnqueueCommand& b) {
  return a.queue == b.queue && SameLists(a.jobs, b.jobs) && a.revision == b.revision &&
         a.has_typed_payloads == b.has_typed_payloads && a.existence == b.existence &&
         a.pending == b.pending && a.edits == b.edits &&
         a.batch.has_value() == b.batch.has_value() &&
         SameFields(a.batch.value_or(BatchChange()), b.batch.value_or(BatchChange()));
}
bool SameBody(const ReserveCommand& a, const ReserveCommand& b) {
  return a.queues == b.queues && a.revision == b.revision && a.notes_start == b.notes_start &&
         a.max == b.max && a.holder == b.holder && a.lease == b.lease && a.turn == b.turn &&
         a.knows_waits == b.knows_waits && a.defers_letters == b.defers_letters;
}
bool SameBody(const ReserveJobCommand& a, const ReserveJobCommand& b) {
  return a.job == b.job && a.holder == b.holder && a.lease == b.lease;
}
bool SameBody(const DeleteCommand& a, const DeleteCommand& b) {
  return SameLists(a.leases, b.leases) && a.results == b.results && a.rule == b.rule &&
         a.worker == b.worker && a.accepts_lapsed == b.accepts_lapsed;
}
bool SameBody(const DeleteJobCommand& a, const DeleteJobCommand& b) {
  return a.jobs == b.jobs && a.reserved == b.reserved && a.keep_seconds == b.keep_seconds &&
         a.result == b.result;
}
bool SameBody(const ReleaseCommand& a, const ReleaseCommand& b) {
  return SameLists(a.leases, b.leases) && a.mode == b.mode && a.priority == b.priority &&
         a.delay == b.delay && a.hold == b.hold && a.hold_group == b.hold_group &&
         a.rule == b.rule && a.failure == b.failure && a.backs_off == b.backs_off;
}
bool SameBody(const TouchCommand& a, const TouchCommand& b) {
  return SameLists(a.leases, b.leases) && a.lease == b.lease && a.progress == b.progress &&
         a.new_token == b.new_token && a.rule == b.rule;
}
bool SameBody(const BuryCommand& a, const BuryCommand& b) {
  return SameLists(a.leases, b.leases) && a.priority == b.priority && a.failure == b.failure &&
         a.rule == b.rule && a.is_exhausted == b.is_exhausted;
}
bool SameBody(const ReturnUndeliveredCommand& a, const ReturnUndeliveredCommand& b) {
  return SameLists(a.leases, b.leases);
}
bool SameBody(const SettlePendingCommand& a, const SettlePendingCommand& b) {
  return SameLists(a.leases, b.leases) && a.action == b.action;
}
bool SameBody(const AbandonCommand& a, const AbandonCommand& b) {
  return SameLists(a.leases, b.leases) && a.grace == b.grace && a.holder == b.holder &&
         a.has_arrived == b.has_arrived;
}
bool SameBody(const AdoptCommand& a, const AdoptCommand& b) {
  return SameLists(a.leases, b.leases) && a.holder == b.holder && a.run == b.run &&
         a.or_lease == b.or_lease && a.only_own == b.only_own;
}
bool SameBody(const NotifyHolderCommand& a, const NotifyHolderCommand& b) {
  return SameLists(a.leases, b.leases) && a.holder == b.holder;
}
bool SameBody(const ReportCommand& a, const ReportCommand& b) {
  return a.queue == b.queue && a.holder == b.holder && SameLists(a.received, b.received);
}
bool SameBody(const KickCommand& a, const KickCommand& b) {
  return a.queue == b.queue && a.bound == b.bound && a.from == b.from &&
         a.takes_sleepers == b.takes_sleepers && a.skips_doubles == b.skips_doubles;
}
bool SameBody(const KickJobsCommand& a, const KickJobsCommand& b) {
  return a.jobs == b.jobs && a.steps == b.steps && a.token == b.token &&
         a.skips_doubles == b.skips_doubles;
}
bool SameBody(const PauseQueueCommand& a, const PauseQueueCommand& b) {
  return a.queue == b.queue && a.duration == b.duration && a.existence == b.existence &&
         a.reason == b.reason && a.ends_only_holds == b.ends_only_holds;
}
bool SameBody(const PurgeQueueCommand& a, const PurgeQueueCommand& b) {
  return a.queue == b.queue && a.states == b.states && a.forgets_keys == b.forgets_keys &&
         a.awaits_leases == b.awaits_leases && a.rejects_waiting == b.rejects_waiting;
}
bool SameBody(const PutQueueOptionsCommand& a, const PutQueueOptionsCommand& b) {
  return a.queue == b.queue && a.options == b.options && a.fields == b.fields;
}
bool SameBody(const DeleteQueueCommand& a, const DeleteQueueCommand& b) {
  return a.queue == b.queue;
}
bool SameBody(const CloseHolderCommand& a, const CloseHolderCommand& b) {
  return a.holder == b.holder && a.end == b.end;
}
bool SameBody(const NodeLostCommand& a, const NodeLostCommand& b) {
  return a.node == b.node && a.incarnation == b.incarnation;
}
bool SameBody(const ExpireCommand& a, const ExpireCommand& b) {
  return a.max == b.max && a.order == b.order;
}
bool SameBody(const OpenSessionCommand& a, const OpenSessionCommand& b) {
  return a.idle_limit == b.idle_limit;
}
bool SameBody(const CloseSessionCommand& a, const CloseSessionCommand& b) {
  return a.session == b.session;
}
bool SameBody(const PutSettingsCommand& a, const PutSettingsCommand& b) {
  return a.settings == b.settings;
}
bool SameBody(const PutClusterRecordCommand& a, const PutClusterRecordCommand& b) {
  return a.version == b.version && a.record == b.record;
}

bool SameBody(const RaiseLevelCommand& a, const RaiseLevelCommand& b) {
  return a.level == b.level && a.default_retry == b.default_retry;
}
bool SameBody(const MarkStateCommand& /*a*/, const MarkStateCommand& /*b*/) { return true; }
bool SameBody(const PutDefaultRetryCommand& a, const PutDefaultRetryCommand& b) {
  return a.retry == b.retry;
}
bool SameBody(const PutCatalogCommand& a, const PutCatalogCommand& b) {
  return SameLists(a.writes, b.writes);
}
bool SameBody(const PutScheduleCommand& a, const PutScheduleCommand& b) { return SameFields(a, b); }
bool SameBody(const DeleteScheduleCommand& a, const DeleteScheduleCommand& b) {
  return a.queue == b.queue && a.name == b.name;
}
bool SameBody(const TickCommand& a, const TickCommand& b) {
  return SameFields(a, b) && a.job.has_value() == b.job.has_value() &&
         SameFields(a.job.value_or(JobSpec()), b.job.value_or(JobSpec()));
}
bool SameBody(const CompleteCommand& a, const CompleteCommand& b) {
  return SameFields(a.held, b.held) && a.mode == b.mode && a.delay == b.delay &&
         a.failure == b.failure && SameLists(a.follow_ups, b.follow_ups) && a.result == b.result &&
         a.worker == b.worker && a.steps == b.steps && a.seen_steps == b.seen_steps &&
         a.wait == b.wait && a.unread == b.unread && a.progress == b.progress &&
         a.is_exhausted == b.is_exhausted && a.successor.has_value() == b.successor.has_value() &&
         (!a.successor.has_value() || (a.successor->job.bytes == b.successor->job.bytes &&
                                       a.successor->steps == b.successor->steps));
}
bool SameBody(const CancelChildrenCommand& a, const CancelChildrenCommand& b) {
  return a.parents == b.parents && a.waits == b.waits && SameLists(a.follow_ups, b.follow_ups);
}
bool SameBody(const SendCommand& a, const SendCommand& b) {
  return a.job == b.job && a.queue == b.queue && a.key == b.key && a.step == b.step &&
         SameLists(a.follow_ups, b.follow_ups) && a.rejects_missing == b.rejects_missing;
}
bool SameBody(const MoveCommand& a, const MoveCommand& b) {
  return a.queue == b.queue && a.state == b.state && SameLists(a.moves, b.moves) &&
         a.renews == b.renews && a.as_letters == b.as_letters && a.existence == b.existence;
}
bool SameBody(const DeliverCommand& a, const DeliverCommand& b) {
  return a.from == b.from && a.to == b.to && a.transfer == b.transfer &&
         SameLists(a.arrivals, b.arrivals);
}
bool SameBody(const AcknowledgeCommand& a, const AcknowledgeCommand& b) {
  return a.to == b.to && a.transfer == b.transfer && a.answered == b.answered &&
         SameLists(a.receipts, b.receipts);
}
bool SameBody(const DiscardCommand& a, const DiscardCommand& b) {
  return a.queue == b.queue && a.target == b.target && a.jobs == b.jobs;
}
bool SameBody(const UpdateGroupCommand& a, const UpdateGroupCommand& b) {
  return a.queue == b.queue && a.group == b.group && a.fields == b.fields &&
         a.overrides == b.overrides && a.groups_max == b.groups_max &&
         a.keeps_order == b.keeps_order;
}
bool SameBody(const PutOutboxCommand& a, const PutOutboxCommand& b) {
  return a.pause == b.pause && a.jobs_max == b.jobs_max && a.bytes_max == b.bytes_max;
}
bool SameBody(const CancelBatchCommand& a, const CancelBatchCommand& b) {
  return a.queue == b.queue && a.name == b.name;
}
bool SameBody(const FinishBatchCommand& a, const FinishBatchCommand& b) {
  return a.batch == b.batch && SameLists(a.follow_ups, b.follow_ups);
}
bool SameBody(const ConfigureQueueCommand& a, const ConfigureQueueCommand& b) {
  return a.queue == b.queue && a.presence == b.presence && a.options == b.options &&
         a.fields == b.fields && a.push_version == b.push_version && a.revision == b.revision &&
         a.push == b.push && a.retimes_ttl == b.retimes_ttl && a.delay_change == b.delay_change &&
         a.extends_ttl == b.extends_ttl;
}
bool SameBody(const SettlePushCommand& a, const SettlePushCommand& b) {
  return SameFields(a.held, b.held) && a.revision == b.revision && a.step == b.step &&
         a.delay == b.delay && a.statuses == b.statuses && a.failure == b.failure &&
         a.result == b.result && a.target == b.target && a.is_unsent == b.is_unsent &&
         SameFields(a.next, b.next) && SameLists(a.follow_ups, b.follow_ups);
}

bool SameRow(const OutboxRow& a, const OutboxRow& b) { return a == b; }
bool SameRow(const ChannelRow& a, const ChannelRow& b) {
  return a.acknowledged == b.acknowledged && Same(a.received, b.received);
}
bool SameRow(const BatchRow& a, const BatchRow& b) { return a == b; }
bool SameRow(const CatalogRow& a, const CatalogRow& b) { return a == b; }
bool SameRow(const ScheduleRow& a, const ScheduleRow& b) { return a == b; }
bool SameRow(const GlobalsRow& a, const GlobalsRow& b) {
  return a.machine_version == b.machine_version && a.next_sequence == b.next_sequence &&
         a.next_queue == b.next_queue && a.next_session == b.next_session && a.now == b.now &&
         a.settings == b.settings && a.default_retry == b.default_retry &&
         a.last_version == b.last_version && a.token_floor == b.token_floor;
}
bool SameRow(const HolderRow& a, const HolderRow& b) {
  return a.closed == b.closed && a.held == b.held && a.last_tries == b.last_tries &&
         a.lost == b.lost;
}
bool SameRow(const NodeFloorRow& a, const NodeFloorRow& b) {
  return a.lost_incarnation == b.lost_incarnation;
}
bool SameRow(const RequestRow& a, const RequestRow& b) {
  return a.share == b.share && a.sequence == b.sequence && a.is_slot == b.is_slot &&
         a.content == b.content && Same(a.outcome, b.outcome);
}
bool SameRow(const SessionRow& a, const SessionRow& b) {
  return a.idle_limit == b.idle_limit && a.expires == b.expires && a.floor == b.floor;
}
bool SameRow(const SessionOutcomeRow& a, const SessionOutcomeRow& b) {
  return Same(a.outcome, b.outcome);
}
bool SameRow(const GraveRow& a, const GraveRow& b) { return a.members == b.members; }
bool SameRow(const ClusterRecordRow& a, const ClusterRecordRow& b) {
  return a.version == b.version && a.record == b.record;
}

bool SameKey(const GlobalsKey& /*a*/, const GlobalsKey& /*b*/) { return true; }
bool SameKey(const ClusterRecordKey& /*a*/, const ClusterRecordKey& /*b*/) { return true; }
bool SameKey(const HolderKey& a, const HolderKey& b) { return a.holder == b.holder; }
bool SameKey(const NodeFloorKey& a, const NodeFloorKey& b) { return a.node == b.node; }
bool SameKey(const RequestKey& a, const RequestKey& b) { return a == b; }
bool SameKey(const SessionKey& a, const SessionKey& b) { return a.session == b.session; }
bool SameKey(const SessionOutcomeKey& a, const SessionOutcomeKey& b) {
  return a.session == b.session && a.sequence == b.sequence;
}
bool SameKey(const CatalogKey& a, const CatalogKey& b) { return a.key == b.key; }
bool SameKey(const ScheduleKey& a, const ScheduleKey& b) { return a == b; }
bool SameKey(const OutboxKey& /*a*/, const OutboxKey& /*b*/) { return true; }
bool SameKey(const ChannelKey& a, const ChannelKey& b) { return a.peer == b.peer; }
bool SameKey(const BatchKey& a, const BatchKey& b) { return a.batch == b.batch; }
bool SameKey(const GraveKey& a, const GraveKey& b) { return a.set == b.set; }

}  // namespace

bool Same(const Job& a, const Job& b) {
  // std::tie cannot take bit-fields.
  return SameFields(a, b) && a.keep_seconds == b.keep_seconds && a.ending == b.ending &&
         a.undelivered == b.undelivered && a.needs_target == b.needs_target &&
         a.is_letter == b.is_letter && a.awaits_outbox == b.awaits_outbox &&
         a.is_oversized == b.is_oversized && a.is_cancelled == b.is_cancelled && a.tie == b.tie &&
         a.has_own_ttl == b.has_own_ttl && a.has_lapsed == b.has_lapsed &&
         a.defers_letter == b.defers_letter && a.has_arrived == b.has_arrived;
}
bool Same(const DedupRecord& a, const DedupRecord& b) { return SameFields(a, b); }

bool Same(const QueueRecord& a, const QueueRecord& b) {
  const auto fields = [](const QueueRecord& v) {
    return std::tie(v.id, v.name, v.options, v.has_options, v.created, v.paused_until, v.pause,
                    v.idle_since, v.deadline, v.urgent, v.ttl_count, v.dedup_count, v.bytes,
                    v.total_enqueued, v.total_deleted, v.total_timeouts, v.total_pauses,
                    v.total_failed, v.total_buried, v.held_until, v.bucket, v.schedule_bytes,
                    v.paused_since, v.pause_reason, v.changed, v.keys_from);
  };
  const bool is_same_push = a.push && b.push ? SameFields(*a.push, *b.push) : a.push == b.push;
  return fields(a) == fields(b) && is_same_push && *a.groups == *b.groups &&
         a.lane.empty() == b.lane.empty() && *a.lane == *b.lane && *a.flow == *b.flow &&
         a.retiming.empty() == b.retiming.empty() && *a.retiming == *b.retiming &&
         std::ranges::equal(a.epochs, b.epochs) && std::ranges::equal(a.counts, b.counts) &&
         std::ranges::equal(a.hash_by_state, b.hash_by_state);
}

bool Same(const Outcome& a, const Outcome& b) {
  if (a.code != b.code || a.more != b.more || a.replayed != b.replayed || a.number != b.number ||
      a.session != b.session || !SameLists(a.items, b.items) ||
      a.grants.size() != b.grants.size()) {
    return false;
  }
  for (size_t i = 0; i < a.grants.size(); ++i) {
    if (!Same(a.grants[i].job, b.grants[i].job) || a.grants[i].queue != b.grants[i].queue ||
        a.grants[i].batch != b.grants[i].batch) {
      return false;
    }
  }
  return true;
}

bool Same(const SmallRow& a, const SmallRow& b) {
  return a.index() == b.index() &&
         std::visit(
             [&b](const auto& row) {
               return SameRow(row, std::get<std::decay_t<decltype(row)>>(b));
             },
             a);
}

bool Same(const SmallRowKey& a, const SmallRowKey& b) {
  return a.index() == b.index() &&
         std::visit(
             [&b](const auto& key) {
               return SameKey(key, std::get<std::decay_t<decltype(key)>>(b));
             },
             a);
}

bool Same(const Command& a, const Command& b) {
  return SameFields(a.request, b.request) && a.scope == b.scope && a.rejects == b.rejects &&
         a.body.index() == b.body.index() &&
         std::visit(
             [&b](const auto& body) {
               return SameBody(body, std::get<std::decay_t<decltype(body)>>(b.body));
             },
             a.body);
}

}  // namespace holdfast

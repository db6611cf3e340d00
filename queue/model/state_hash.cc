#include "queue/model/state_hash.h"

#include <bit>
#include <cstring>
#include <string>
#include <type_traits>

#include "base/mutant.h"
#include "queue/model/option_table.h"

namespace holdfast {
namespace {

constexpr uint64_t Pair(uint32_t high, uint32_t low) {
  return (static_cast<uint64_t>(high) << 32) | low;
}

uint64_t Bits(LogDuration d) { return static_cast<uint64_t>(d.micros()); }
uint64_t Bits(LogTime t) { return t.micros(); }

void AddRetry(const RetryPolicy& retry, RecordHash* hash) {
  hash->Add(retry.max_attempts, retry.multiplier_percent)
      .Add(Bits(retry.backoff_min), Bits(retry.backoff_max));
}

// The options of the first level. Their order is frozen, as is that of level 5.
void AddOptions(const QueueOptions& options, RecordHash* hash) {
  const RetryPolicy& retry = options.retry;
  hash->Add(Bits(options.default_lease), Pair(retry.max_attempts, retry.multiplier_percent))
      .Add(Bits(retry.backoff_min), Bits(retry.backoff_max))
      .Add(Bits(options.ttl), static_cast<uint64_t>(options.on_expiry))
      .Add(options.max_jobs, options.max_bytes)
      .Add(options.max_reserved, Bits(options.dedup_window));
}

void AddLevel5Fields(const QueueRecord& queue, RecordHash* hash) {
  const RateLimit& rate = queue.options.max_rate;
  hash->Add(Pair(rate.jobs, rate.burst), Bits(rate.period))
      .Add(Bits(queue.options.alert_age), Bits(queue.held_until))
      .Add(queue.total_failed, queue.total_buried)
      .Add(queue.bucket.level, Bits(queue.bucket.time))
      .Add(Bits(queue.bucket.wake), queue.schedule_bytes)
      .Add(Bits(queue.paused_since), 0)
      .Add(queue.pause_reason);
}

template <class Value>
void AddOptionValue(uint32_t bit, const Value& value, RecordHash* hash) {
  if constexpr (std::is_same_v<Value, LogDuration>) {
    hash->Add(bit, Bits(value));
  } else if constexpr (std::is_same_v<Value, std::string>) {
    hash->Add(bit, 0).Add(value);
  } else if constexpr (std::is_same_v<Value, RetryPolicy>) {
    AddRetry(value, &hash->Add(bit, 0));
  } else if constexpr (std::is_same_v<Value, RateLimit>) {
    hash->Add(bit, 0).Add(Pair(value.jobs, value.burst), Bits(value.period));
  } else if constexpr (std::is_same_v<Value, QueueLabels>) {
    hash->Add(bit, value.hash());
  } else if constexpr (std::is_same_v<Value, CancelMode>) {
    hash->Add(bit, StoredCancelMode(static_cast<uint8_t>(value)));
  } else {
    hash->Add(bit, static_cast<uint64_t>(value));
  }
}

// An option at its default adds nothing, so a new one leaves the hashes of existing queues alone.
void AddLaterOptions(const QueueOptions& options, RecordHash* hash) {
  ForEachOption(kLaterOptionFields, [&](const auto& option) {
    const auto& value = option.Of(options);
    if (value != option.Default()) AddOptionValue(option.bit, value, hash);
  });
}

void AddGroupTotals(const GroupTotals& totals, RecordHash* hash) {
  hash->Add(totals.groups, totals.hash)
      .Add(totals.turns, totals.wakes)
      .Add(totals.ready, totals.offered)
      .Add(totals.last_turn, totals.plain_turn)
      .Add(totals.review, totals.unreviewed)
      .Add(totals.resumed, Bits(totals.held_until));
  constexpr auto kPaused = static_cast<size_t>(GroupWait::kPaused);
  for (size_t wait = 0; wait < kPaused; ++wait) hash->Add(totals.waiting[wait], 0);
  for (const uint64_t review : totals.purged) hash->Add(review, 0);
  const OverrideTotals& overridden = totals.overridden;
  if (overridden.groups == 0) return;
  hash->Add(overridden.groups, overridden.rated)
      .Add(overridden.paused, overridden.paused_jobs)
      .Add(totals.waiting[kPaused], 0);
}

void AddRetiming(const Retiming& retiming, RecordHash* hash) {
  hash->Add(retiming.ttl_end.value(), Bits(retiming.ttl))
      .Add(Bits(retiming.known_ttl), Bits(retiming.known_since))
      .Add(retiming.delay_end.value(), Bits(retiming.delay))
      .Add(Bits(retiming.earlier_delay), static_cast<uint64_t>(retiming.stage))
      .Add(Bits(retiming.delay_changed), Bits(retiming.last_due))
      .Add(retiming.next.key, retiming.next.id)
      .Add(Bits(retiming.served), retiming.only_extends ? 1 : 0);
}

// Out of line, so that HashOf needs few registers.
[[gnu::noinline]] uint64_t FinishWithLaterFields(const Job& job, RecordHash hash) {
  if (HasHistoryFields(job)) {
    hash.Add(Pair(job.keep_seconds, job.note_bytes), EndingByteOf(job))
        .Add(Bits(job.first_started), Bits(job.started));
  }
  if (job.losses != 0 || job.last_try) hash.Add(job.losses, job.last_try);
  if (job.charged != LogTime()) hash.Add(Bits(job.charged), 0);
  if (HasGroup(job)) hash.Add(0, job.group.value());
  if (!job.kin.empty()) hash.Add(PackKinship(job.kin), 1);
  if (!job.flow.empty()) hash.Add(PackFlowMarks(job.flow), 2);
  if (!job.part_of.none() || IsOutboxEntry(job) || MarksOf(job) != 0) {
    hash.Add(job.part_of.stored(), Pair(static_cast<uint32_t>(job.travel), 2u + MarksOf(job)));
  }
  const FailureTally& tally = job.failure_records;
  for (uint32_t slot = 0; slot < tally.kept(); ++slot)
    hash.Add(tally.count, tally.text_bytes[slot]);
  return hash.Finish();
}

}  // namespace

RecordHash& RecordHash::Add(std::string_view bytes) {
  Add(bytes.size(), 0);
  while (!bytes.empty()) {
    uint64_t words[2] = {};
    const size_t size = bytes.size() < sizeof(words) ? bytes.size() : sizeof(words);
    std::memcpy(words, bytes.data(), size);
    Add(words[0], words[1]);
    bytes.remove_prefix(size);
  }
  return *this;
}

uint64_t HashOf(const Job& job) {
  const uint32_t words = (static_cast<uint32_t>(job.has_arrived) << 27) |
                         (static_cast<uint32_t>(job.defers_letter) << 26) |
                         (static_cast<uint32_t>(job.has_lapsed) << 25) |
                         (static_cast<uint32_t>(job.has_own_ttl) << 24) |
                         (static_cast<uint32_t>(job.key_scope) << 16) |
                         (static_cast<uint32_t>(job.state) << 8) |
                         static_cast<uint32_t>(job.buried_reason);
  RecordHash hash(1);
  hash.Add(job.id.value(), job.queue.value())
      .Add(Pair(words, job.priority), Bits(job.due))
      .Add(Bits(job.created), Bits(job.expires))
      .Add(Bits(job.lease), Bits(job.delay))
      .Add(job.token.value(), Pair(job.attempts, job.failures))
      .Add(Pair(job.reserves, job.timeouts), Pair(job.releases, job.buries))
      .Add(Pair(job.kicks, job.payload_size_bytes), job.payload_digest)
      .Add(job.holder.node.value(), job.holder.incarnation)
      .Add(job.holder.n, Bits(job.current_lease));
  // Most jobs have none of the later fields, and one test is cheaper than one for each.
  const uint64_t later = job.losses | job.failure_records.count | Bits(job.charged) |
                         job.group.value() | job.part_of.stored() |
                         static_cast<uint8_t>(job.travel) | MarksOf(job) |
                         static_cast<uint8_t>(job.last_try) | std::bit_cast<uint64_t>(job.kin) |
                         std::bit_cast<uint16_t>(job.flow);
  return later == 0 && !HasHistoryFields(job) ? hash.Finish() : FinishWithLaterFields(job, hash);
}

uint64_t HashOf(const QueueRecord& record) {
  RecordHash hash(2);
  hash.Add(record.name);
  AddOptions(record.options, &hash);
  hash.Add(record.id.value(), record.has_options)
      .Add(Bits(record.created), Bits(record.paused_until))
      .Add(Bits(record.pause), Bits(record.idle_since))
      .Add(Bits(record.deadline), record.urgent)
      .Add(record.counts[0], record.counts[1])
      .Add(record.counts[2], record.counts[3])
      .Add(record.ttl_count, record.dedup_count)
      .Add(record.hash_by_state[0], record.hash_by_state[1])
      .Add(record.hash_by_state[2], record.hash_by_state[3])
      .Add(record.bytes, record.total_enqueued)
      .Add(record.total_deleted, record.total_timeouts)
      .Add(record.total_pauses, 0);
  if (HasLevel5Fields(record)) AddLevel5Fields(record, &hash);
  AddLaterOptions(record.options, &hash);
  if (!record.groups.empty()) AddGroupTotals(*record.groups, &hash);
  if (record.push != nullptr) hash.Add(record.push->hash, 1);
  if (HasChangeMarks(record)) hash.Add(Bits(record.changed), record.keys_from.value());
  if (HasFlow(record)) {
    const QueueFlow& flow = *record.flow;
    hash.Add(flow.total_expired, flow.waiting_letters).Add(flow.oversized_bytes, flow.fence);
    if (flow.suspended != 0) hash.Add(flow.suspended, 0);
    if (flow.has_wait_counts()) {
      hash.Add(flow.timed, flow.set_aside).Add(flow.total_unread_messages, 1);
      if (flow.pending != 0) hash.Add(flow.pending, Bits(flow.pending_check));
    }
  }
  if (!record.retiming.empty()) AddRetiming(*record.retiming, &hash);
  if (!record.lane.empty()) {
    hash.Add(Bits(record.lane->waiting_since), Bits(record.lane->arrived))
        .Add(static_cast<uint64_t>(record.lane->refusal), 0);
  }
  return hash.Finish();
}

// The options count because `changed` stays 0 below kLevelOfRevisions.
QueueRevision RevisionOf(const QueueRecord& queue) {
  RecordHash hash(21);
  hash.Add(queue.id.value(), Bits(queue.created))
      .Add(MutantIs(Mutant::kRevisionComesBack) ? 0 : Bits(queue.changed), 0);
  ForEachOption(kAllQueueOptionFields, [&](const auto& option) {
    const auto& value = option.Of(queue.options);
    if (value != option.Default()) AddOptionValue(option.bit, value, &hash);
  });
  return QueueRevision(hash.Finish() % (kJobIdEnd - 1) + 1);
}

uint64_t HashOf(const GroupRecord& record) {
  const GroupState& state = record.state;
  const GroupPlaces& places = record.places;
  RecordHash hash(16);
  hash.Add(record.name)
      .Add(record.id.value(), record.queue.value())
      .Add(places.review, Bits(places.wake))
      .Add(places.turn.key, places.turn.id)
      .Add(static_cast<uint64_t>(record.wait), record.offered)
      .Add(state.counts[0], state.counts[1])
      .Add(state.counts[2], state.counts[3])
      .Add(state.retries, state.last_key)
      .Add(state.first.key, state.first.id)
      .Add(Bits(state.held_until), state.bucket.spent)
      .Add(Bits(state.bucket.time), Bits(state.bucket.period))
      .Add(state.bucket.jobs, 0);
  for (const SetKey& key : state.run) hash.Add(key.key, key.id);
  if (!state.overrides.empty()) {
    const GroupOverrides& own = *state.overrides;
    const RateLimit rate = own.max_rate.value_or(RateLimit());
    hash.Add(own.fields(), own.max_reserved.value_or(0))
        .Add(Pair(rate.jobs, rate.burst), Bits(rate.period))
        .Add(Bits(own.paused_since), own.max_jobs.value_or(0));
  }
  return hash.Finish();
}

uint64_t HashOf(const DedupRecord& record) {
  RecordHash hash(3);
  hash.Add(record.key)
      .Add(record.queue.value(), record.job.value())
      .Add(Bits(record.expires), Bits(record.window_end));
  if (record.note != KeyNote()) hash.Add(1, record.note.Pack());
  return hash.Finish();
}

uint64_t HashOf(const Outcome& outcome) {
  RecordHash hash(4);
  hash.Add(static_cast<uint64_t>(outcome.code), outcome.more)
      .Add(outcome.number.stored(), outcome.session.value())
      .Add(outcome.items.size(), outcome.grants.size());
  for (const ItemOutcome& item : outcome.items) {
    const uint64_t flags =
        (static_cast<uint64_t>(item.code) << 16) | (static_cast<uint64_t>(item.state) << 8) |
        (static_cast<uint64_t>(item.is_cancelled) << 4) |
        (static_cast<uint64_t>(item.is_outbox_entry) << 3) |
        (static_cast<uint64_t>(item.state_known) << 2) |
        (static_cast<uint64_t>(item.replaced) << 1) | static_cast<uint64_t>(item.deduplicated);
    hash.Add(flags, item.job.value()).Add(Bits(item.due), 0);
  }
  for (const Grant& grant : outcome.grants) hash.Add(grant.queue).Add(HashOf(grant.job), 0);
  return hash.Finish();
}

uint64_t HashOf(const GlobalsRow& row) {
  const Settings& settings = row.settings;
  RecordHash hash(5);
  hash.Add(row.machine_version, row.next_sequence)
      .Add(row.next_queue, row.next_session)
      .Add(Bits(row.now), Bits(settings.idle_queue_linger))
      .Add(settings.requests_max, settings.sessions_max)
      .Add(settings.session_outcomes_max, settings.queues_max);
  // Shards below kLevelOfDefaultRetry have none.
  if (row.default_retry != RetryPolicy()) AddRetry(row.default_retry, &hash);
  if (row.last_version != 0) hash.Add(row.last_version, 0);
  if (row.token_floor != LeaseToken()) hash.Add(row.token_floor.value(), 1);
  return hash.Finish();
}

uint64_t HashOf(const Holder& holder, const HolderRow& row) {
  RecordHash hash(6);
  hash.Add(holder.node.value(), holder.incarnation)
      .Add(holder.n, (row.held << 1) | static_cast<uint64_t>(row.closed != 0));
  // Rows of version 1 had no turns: their hash stays what it was.
  if (row.closed > 1) hash.Add(row.closed, 0);
  // Nor had rows of level 1 jobs on their last try.
  if (row.last_tries != 0 || row.lost) hash.Add(row.last_tries, 1 + (row.lost ? 1 : 0));
  return hash.Finish();
}

uint64_t HashOf(NodeId node, const NodeFloorRow& row) {
  return RecordHash(7).Add(node.value(), row.lost_incarnation).Finish();
}

uint64_t HashOf(const RequestKey& key, const RequestRow& row) {
  RecordHash hash(8);
  hash.Add(key.digest_high, key.digest_low).Add(Bits(key.expires), HashOf(row.outcome));
  if (row.share != RequestShare()) hash.Add(row.share.value(), row.sequence);
  if (row.is_slot) hash.Add(1, row.sequence);
  if (row.content != 0) hash.Add(2, row.content);
  return hash.Finish();
}

uint64_t HashOf(SessionId session, const SessionRow& row) {
  return RecordHash(9)
      .Add(session.value(), Bits(row.idle_limit))
      .Add(Bits(row.expires), row.floor)
      .Finish();
}

uint64_t HashOf(const SessionOutcomeKey& key, const SessionOutcomeRow& row) {
  return RecordHash(10).Add(key.session.value(), key.sequence).Add(HashOf(row.outcome), 0).Finish();
}

uint64_t HashOf(const ClusterRecordRow& row) {
  return RecordHash(12).Add(row.record).Add(row.version, 0).Finish();
}

uint64_t HashOf(std::string_view key, const CatalogRow& row) {
  return RecordHash(14).Add(key).Add(row.value).Add(row.version, 0).Finish();
}

uint64_t HashOf(const ScheduleKey& key, const ScheduleRow& row) {
  return RecordHash(15)
      .Add(key.queue)
      .Add(key.name)
      .Add(row.spec)
      .Add(row.version, Bits(row.next))
      .Add(Bits(row.shift), Bits(row.last_tick))
      .Add(row.last_job.value(), row.runs)
      .Add(row.missed, row.skipped)
      .Finish();
}

uint64_t HashOf(const OutboxRow& row) {
  return RecordHash(17)
      .Add(row.jobs_max, row.bytes_max)
      .Add(Bits(row.last_departure), Bits(row.paused_until))
      .Add(row.traffic, 0)
      .Finish();
}

uint64_t HashOf(ShardId peer, const ChannelRow& row) {
  return RecordHash(18).Add(peer.value(), row.acknowledged).Add(HashOf(row.received), 0).Finish();
}

uint64_t HashOf(BatchId id, const BatchRow& row) {
  RecordHash hash(19);
  if (row.has_ties()) {
    hash.Add(row.failed_members, row.stopping).Add(row.is_strict, row.is_strict_by_default);
  }
  return hash.Add(row.queue)
      .Add(row.name)
      .Add(id.value(), Pair(static_cast<uint32_t>(row.state), row.cancel_requested ? 1 : 0))
      .Add(row.counts.total, row.counts.done)
      .Add(row.counts.failed, row.counts.cancelled)
      .Add(row.arriving, Bits(row.keep))
      .Add(Bits(row.created), Bits(row.ended))
      .Add(row.on_success)
      .Add(row.on_end)
      .Finish();
}

}  // namespace holdfast

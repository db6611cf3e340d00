#include "server/engine/testing/random_values.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/check.h"

namespace holdfast {
namespace {

// --- Equality: the fields of each struct, then one rule for all of them.
auto Fields(const LeaseRef& v) { return std::tie(v.job, v.token); }
auto Fields(const RequestIdentity& v) {
  return std::tie(v.session, v.sequence, v.floor, v.digest_high, v.digest_low, v.lifetime);
}
auto Fields(const JobSpec& v) {
  return std::tie(v.priority, v.delay, v.lease, v.ttl, v.dedup_key, v.payload_size_bytes,
                  v.payload_digest, v.dedup_window, v.buried, v.past, v.dedup_scope, v.on_repeat,
                  v.group);
}
auto Fields(const Job& v) {
  return std::tie(v.id, v.queue, v.state, v.buried_reason, v.priority, v.epoch, v.due, v.created,
                  v.expires, v.lease, v.delay, v.token, v.attempts, v.failures, v.reserves,
                  v.timeouts, v.releases, v.buries, v.kicks, v.payload_size_bytes, v.payload_digest,
                  v.holder, v.current_lease, v.losses, v.last_try, v.failure_records, v.key_scope,
                  v.charged, v.group);
}
auto Fields(const ItemOutcome& v) {
  return std::tie(v.code, v.state, v.deduplicated, v.job, v.due, v.replaced, v.state_known);
}
auto Fields(const DedupRecord& v) { return std::tie(v.queue, v.key, v.job, v.expires); }
auto Fields(const CatalogWrite& v) { return std::tie(v.key, v.value, v.version); }
auto Fields(const PutScheduleCommand& v) {
  return std::tie(v.queue, v.name, v.spec, v.next, v.shift, v.expected_version, v.expected_next);
}
auto Fields(const TickCommand& v) {
  return std::tie(v.queue, v.name, v.version, v.expected, v.next, v.shift, v.missed, v.tick,
                  v.payload);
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
  return a.queue == b.queue && SameLists(a.jobs, b.jobs);
}
bool SameBody(const ReserveCommand& a, const ReserveCommand& b) {
  return a.queues == b.queues && a.max == b.max && a.holder == b.holder && a.lease == b.lease;
}
bool SameBody(const ReserveJobCommand& a, const ReserveJobCommand& b) {
  return a.job == b.job && a.holder == b.holder && a.lease == b.lease;
}
bool SameBody(const DeleteCommand& a, const DeleteCommand& b) {
  return SameLists(a.leases, b.leases);
}
bool SameBody(const DeleteJobCommand& a, const DeleteJobCommand& b) {
  return a.jobs == b.jobs && a.reserved == b.reserved;
}
bool SameBody(const ReleaseCommand& a, const ReleaseCommand& b) {
  return SameLists(a.leases, b.leases) && a.mode == b.mode && a.priority == b.priority &&
         a.delay == b.delay && a.hold == b.hold && a.hold_group == b.hold_group &&
         a.failure == b.failure;
}
bool SameBody(const TouchCommand& a, const TouchCommand& b) {
  return SameLists(a.leases, b.leases) && a.lease == b.lease;
}
bool SameBody(const BuryCommand& a, const BuryCommand& b) {
  return SameLists(a.leases, b.leases) && a.priority == b.priority && a.failure == b.failure;
}
bool SameBody(const ReturnUndeliveredCommand& a, const ReturnUndeliveredCommand& b) {
  return SameLists(a.leases, b.leases);
}
bool SameBody(const KickCommand& a, const KickCommand& b) {
  return a.queue == b.queue && a.bound == b.bound && a.from == b.from;
}
bool SameBody(const KickJobsCommand& a, const KickJobsCommand& b) { return a.jobs == b.jobs; }
bool SameBody(const PauseQueueCommand& a, const PauseQueueCommand& b) {
  return a.queue == b.queue && a.duration == b.duration && a.existence == b.existence &&
         a.reason == b.reason;
}
bool SameBody(const PurgeQueueCommand& a, const PurgeQueueCommand& b) {
  return a.queue == b.queue && a.states == b.states;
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
bool SameBody(const MarkStateCommand&, const MarkStateCommand&) { return true; }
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

bool SameRow(const CatalogRow& a, const CatalogRow& b) { return a == b; }
bool SameRow(const ScheduleRow& a, const ScheduleRow& b) { return a == b; }
bool SameRow(const GlobalsRow& a, const GlobalsRow& b) {
  return a.machine_version == b.machine_version && a.next_sequence == b.next_sequence &&
         a.next_queue == b.next_queue && a.next_session == b.next_session && a.now == b.now &&
         a.settings == b.settings && a.default_retry == b.default_retry &&
         a.last_version == b.last_version;
}
bool SameRow(const HolderRow& a, const HolderRow& b) {
  return a.closed == b.closed && a.held == b.held && a.last_tries == b.last_tries &&
         a.lost == b.lost;
}
bool SameRow(const NodeFloorRow& a, const NodeFloorRow& b) {
  return a.lost_incarnation == b.lost_incarnation;
}
bool SameRow(const RequestRow& a, const RequestRow& b) {
  return a.share == b.share && Same(a.outcome, b.outcome);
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

bool SameKey(const GlobalsKey&, const GlobalsKey&) { return true; }
bool SameKey(const ClusterRecordKey&, const ClusterRecordKey&) { return true; }
bool SameKey(const HolderKey& a, const HolderKey& b) { return a.holder == b.holder; }
bool SameKey(const NodeFloorKey& a, const NodeFloorKey& b) { return a.node == b.node; }
bool SameKey(const RequestKey& a, const RequestKey& b) { return a == b; }
bool SameKey(const SessionKey& a, const SessionKey& b) { return a.session == b.session; }
bool SameKey(const SessionOutcomeKey& a, const SessionOutcomeKey& b) {
  return a.session == b.session && a.sequence == b.sequence;
}
bool SameKey(const CatalogKey& a, const CatalogKey& b) { return a.key == b.key; }
bool SameKey(const ScheduleKey& a, const ScheduleKey& b) { return a == b; }
bool SameKey(const GraveKey& a, const GraveKey& b) { return a.set == b.set; }

}  // namespace

bool Same(const Job& a, const Job& b) { return SameFields(a, b); }
bool Same(const DedupRecord& a, const DedupRecord& b) { return SameFields(a, b); }

bool Same(const QueueRecord& a, const QueueRecord& b) {
  const auto fields = [](const QueueRecord& v) {
    return std::tie(v.id, v.name, v.options, v.has_options, v.created, v.paused_until, v.pause,
                    v.idle_since, v.deadline, v.urgent, v.ttl_count, v.dedup_count, v.bytes,
                    v.total_enqueued, v.total_deleted, v.total_timeouts, v.total_pauses,
                    v.total_failed, v.total_buried, v.held_until, v.bucket, v.schedule_bytes,
                    v.paused_since, v.pause_reason);
  };
  return fields(a) == fields(b) && *a.groups == *b.groups &&
         std::equal(a.epochs, a.epochs + 5, b.epochs) &&
         std::equal(a.counts, a.counts + kJobStates, b.counts) &&
         std::equal(a.hash_by_state, a.hash_by_state + kJobStates, b.hash_by_state);
}

bool Same(const Outcome& a, const Outcome& b) {
  if (a.code != b.code || a.more != b.more || a.replayed != b.replayed || a.count != b.count ||
      a.session != b.session || !SameLists(a.items, b.items) ||
      a.grants.size() != b.grants.size()) {
    return false;
  }
  for (size_t i = 0; i < a.grants.size(); ++i) {
    if (!Same(a.grants[i].job, b.grants[i].job) || a.grants[i].queue != b.grants[i].queue) {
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
  return SameFields(a.request, b.request) && a.scope == b.scope &&
         a.body.index() == b.body.index() &&
         std::visit(
             [&b](const auto& body) {
               return SameBody(body, std::get<std::decay_t<decltype(body)>>(b.body));
             },
             a.body);
}

uint64_t RandomValues::Number() {
  switch (prng_.Below(8)) {
    case 0:
      return 0;
    case 1:
      return UINT64_MAX;
    default:
      return prng_.Next() >> prng_.Below(64);
  }
}

std::string_view RandomValues::Bytes(size_t size_max) {
  std::string bytes(prng_.Below(size_max + 1), '\0');
  for (char& c : bytes) c = static_cast<char>(prng_.Next());
  return kept_.emplace_back(std::move(bytes));
}

LogTime RandomValues::Time() { return LogTime::FromMicros(Number()); }
LogDuration RandomValues::Duration() {
  return prng_.Chance(1, 8) ? LogDuration::Max()
                            : LogDuration::Micros(static_cast<int64_t>(Number()));
}
Holder RandomValues::AnyHolder() { return {NodeId(Number()), Number(), Number()}; }

PayloadView RandomValues::Payload(size_t body_bytes_max) {
  PayloadView payload;
  for (uint64_t i = prng_.Chance(1, 2) ? 0 : prng_.Below(kAttributesMax + 1); i > 0; --i) {
    payload.attributes.push_back({Bytes(100), Bytes(300)});
  }
  if (prng_.Chance(1, 3)) payload.dedup_key = Bytes(kDedupKeyBytesMax);
  if (prng_.Chance(1, 3)) payload.group = GroupName();
  payload.body = Bytes(body_bytes_max);
  return payload;
}

Job RandomValues::AnyJob(JobId id) {
  Job job;
  job.id = id;
  job.queue = QueueId(Number());
  job.state = static_cast<JobState>(prng_.Below(kJobStates));
  job.buried_reason = static_cast<BuriedReason>(prng_.Below(4));
  job.priority = Number32();
  job.epoch = Number32();
  job.due = Time();
  job.created = Time();
  job.expires = Time();
  job.lease = Duration();
  job.delay = Duration();
  job.token = LeaseToken(Number());
  for (uint32_t* counter : {&job.attempts, &job.failures, &job.reserves, &job.timeouts,
                            &job.releases, &job.buries, &job.kicks, &job.payload_size_bytes}) {
    *counter = Number32();
  }
  job.payload_digest = prng_.Next();
  job.holder = AnyHolder();
  job.current_lease = Duration();
  if (prng_.Chance(1, 2)) job.losses = Number32();
  job.last_try = prng_.Chance(1, 4);
  job.key_scope = static_cast<DedupScope>(prng_.Below(3));
  if (prng_.Chance(1, 4)) job.charged = LogTime::FromMicros(Number());
  if (prng_.Chance(1, 4)) job.group = GroupId(Number());
  FailureTally& tally = job.failure_records;
  if (prng_.Chance(1, 2)) tally.count = Number32();
  for (uint32_t slot = 0; slot < tally.kept(); ++slot) {
    tally.text_bytes[slot] = static_cast<uint16_t>(Number32());
  }
  return job;
}

RetryPolicy RandomValues::Retry() { return {Number32(), Duration(), Duration(), Number32()}; }

QueueOptions RandomValues::Options() {
  QueueOptions options;
  const auto draw = [&]<class Row>(const Row& option) {
    using Value = typename Row::Value;
    Value& value = *option.In(&options);
    if constexpr (std::is_same_v<Value, LogDuration>) {
      value = Duration();
    } else if constexpr (std::is_same_v<Value, bool>) {
      value = prng_.Chance(1, 2);
    } else if constexpr (std::is_enum_v<Value>) {
      value = static_cast<Value>(prng_.Below(option.range.size()));
    } else if constexpr (std::is_same_v<Value, std::string>) {
      value = Bytes(option.range.bytes_max);
    } else if constexpr (std::is_same_v<Value, RetryPolicy>) {
      value = Retry();
    } else if constexpr (std::is_same_v<Value, RateLimit>) {
      value = {.jobs = Number32() % kRateJobsMax + 1,
               .burst = Number32() % kRateJobsMax + 1,
               .period = prng_.Chance(1, 2) ? kRatePeriodMin : kRatePeriodMax};
    } else {
      value = Number();
    }
  };
  ForEachOption(kFirstLevelOptionFields, draw);
  if (!prng_.Chance(1, 2)) ForEachOption(~kFirstLevelOptionFields, draw);
  return options;
}

QueueRecord RandomValues::Queue() {
  QueueRecord record;
  record.id = QueueId(Number());
  record.name = std::string(Bytes(kQueueNameBytesMax));
  record.options = Options();
  record.has_options = prng_.Chance(1, 2);
  record.created = Time();
  record.paused_until = Time();
  record.pause = Duration();
  record.idle_since = Time();
  record.deadline = Time();
  for (uint32_t& epoch : record.epochs) epoch = Number32();
  for (uint64_t& count : record.counts) count = Number();
  for (uint64_t& hash : record.hash_by_state) hash = prng_.Next();
  for (uint64_t* number : {&record.urgent, &record.ttl_count, &record.dedup_count, &record.bytes,
                           &record.total_enqueued, &record.total_deleted, &record.total_timeouts,
                           &record.total_pauses}) {
    *number = Number();
  }
  if (prng_.Chance(1, 3)) record.groups.Mutable() = Totals();
  if (record.options.max_rate.none()) return record;
  record.total_failed = Number();
  record.total_buried = Number();
  record.held_until = Time();
  record.bucket = {Number(), Time(), Time()};
  record.schedule_bytes = Number();
  record.paused_since = Time();
  record.pause_reason = Bytes(20);
  return record;
}

std::string_view RandomValues::GroupName() {
  return kept_.emplace_back(std::string(Bytes(kGroupNameBytesMax - 1)) + 'g');
}

GroupTotals RandomValues::Totals() {
  GroupTotals totals;
  totals.groups = Number() | 1;
  for (uint64_t* number : {&totals.turns, &totals.wakes, &totals.hash, &totals.ready,
                           &totals.offered, &totals.last_turn, &totals.plain_turn, &totals.review,
                           &totals.unreviewed, &totals.resumed}) {
    *number = Number();
  }
  totals.held_until = Time();
  for (uint64_t& groups : totals.waiting) groups = Number();
  for (uint64_t& review : totals.purged) review = Number();
  return totals;
}

GroupRecord RandomValues::Group() {
  GroupRecord group;
  group.id = GroupId(Number() | 1);
  group.queue = QueueId(Number());
  group.name = GroupName();
  group.places = {Number(), {Number(), Number()}, Number32(), Time()};
  group.wait = static_cast<GroupWait>(prng_.Below(kGroupWaits));
  group.offered = Number();
  GroupState& state = group.state;
  for (uint64_t& count : state.counts) count = Number();
  state.retries = Number();
  state.first = {Number(), Number()};
  state.last_key = Number();
  state.run.resize(prng_.Chance(1, 20) ? kRunJobsMax : prng_.Below(3));
  for (SetKey& key : state.run) key = {Number(), Number()};
  state.held_until = Time();
  if (prng_.Chance(1, 2)) {
    state.bucket = {Number(), Time(), prng_.Chance(1, 2) ? kRatePeriodMin : kRatePeriodMax,
                    Number32() | 1};
  }
  return group;
}

SetRef RandomValues::Set() {
  return {static_cast<SetKind>(prng_.Below(kSetKinds)), QueueId(Number()), Number32(), AnyHolder(),
          GroupId(Number())};
}

Outcome RandomValues::AnyOutcome() {
  Outcome outcome;
  outcome.code = static_cast<OutcomeCode>(prng_.Below(24));
  outcome.more = prng_.Chance(1, 2);
  outcome.replayed = prng_.Chance(1, 2);
  outcome.count = Number();
  outcome.session = SessionId(Number());
  for (uint64_t i = prng_.Below(4); i > 0; --i) {
    outcome.items.push_back({static_cast<OutcomeCode>(prng_.Below(19)),
                             static_cast<JobState>(prng_.Below(kJobStates)), prng_.Chance(1, 2),
                             JobId(Number()), Time(), prng_.Chance(1, 2), prng_.Chance(1, 2)});
  }
  for (uint64_t i = prng_.Below(3); i > 0; --i) {
    outcome.grants.push_back({AnyJob(JobId(Number())), std::string(Bytes(kQueueNameBytesMax))});
  }
  return outcome;
}

SmallRowKey RandomValues::Key(int kind) {
  switch (kind) {
    case 0:
      return GlobalsKey{};
    case 1:
      return HolderKey{AnyHolder()};
    case 2:
      return NodeFloorKey{NodeId(Number())};
    case 3:
      return RequestKey{Time(), Number(), Number()};
    case 4:
      return SessionKey{SessionId(Number())};
    case 5:
      return SessionOutcomeKey{SessionId(Number()), Number()};
    case 7:
      return ClusterRecordKey{};
    case 8:
      return CatalogKey{std::string(Bytes(200))};
    case 9:
      return ScheduleKey{std::string(Bytes(200)), std::string(Bytes(200))};
    default: {
      // No set of a single group gets a grave.
      SetRef set = Set();
      if (set.kind > SetKind::kDedup) set.kind = SetKind::kGroups;
      set.group = GroupId();
      return GraveKey{set};
    }
  }
}

SmallRow RandomValues::Row(int kind) {
  const auto settings = [this] {
    return Settings{Number(), Number(), Number(), Number(), Duration()};
  };
  switch (kind) {
    case 0:
      return GlobalsRow{Number32(),
                        Number(),
                        Number(),
                        Number(),
                        Time(),
                        settings(),
                        prng_.Chance(1, 2) ? Retry() : RetryPolicy(),
                        prng_.Chance(1, 2) ? Number() : 0};
    case 1:
      return HolderRow{Number(), Number(), prng_.Chance(1, 2) ? Number() : 0, prng_.Chance(1, 4)};
    case 2:
      return NodeFloorRow{Number()};
    case 3:
      return RequestRow{AnyOutcome(), RequestShare(prng_.Chance(1, 2) ? Number() : 0)};
    case 4:
      return SessionRow{Duration(), Time(), Number()};
    case 5:
      return SessionOutcomeRow{AnyOutcome()};
    case 7:
      return ClusterRecordRow{Number(), std::string(Bytes(100))};
    case 8:
      return CatalogRow{Number(), std::string(Bytes(100))};
    case 9:
      return ScheduleRow{Number(), std::string(Bytes(100)), Time(),   Duration(),
                         Time(),   JobId(Number()),         Number(), Number(),
                         Number()};
    default:
      return GraveRow{Number()};
  }
}

RequestIdentity RandomValues::Request() {
  RequestIdentity request;
  switch (prng_.Below(3)) {
    case 0:
      request = {SessionId(Number() | 1), Number(), Number(), 0, 0};
      return request;
    case 1:
      request = {SessionId(), 0, 0, prng_.Next(), prng_.Next() | 1};
      if (prng_.Chance(1, 2)) request.lifetime = LogDuration::Micros(prng_.Between(0, 299'999'999));
      return request;
    default:
      return request;
  }
}

LeaseRefs RandomValues::Leases() {
  LeaseRefs leases;
  for (uint64_t i = prng_.Chance(1, 50) ? kItemsPerCommandMax : prng_.Below(4); i > 0; --i) {
    leases.push_back({JobId(Number()), LeaseToken(Number())});
  }
  return leases;
}

absl::InlinedVector<JobId, 1> RandomValues::Jobs() {
  absl::InlinedVector<JobId, 1> jobs;
  for (uint64_t i = prng_.Chance(1, 50) ? kItemsPerCommandMax : prng_.Below(4); i > 0; --i) {
    jobs.push_back(JobId(Number()));
  }
  return jobs;
}

RandomValues::EncodableCommand RandomValues::Enqueue() {
  EncodableCommand out;
  EnqueueCommand enqueue;
  enqueue.queue = Bytes(kQueueNameBytesMax);
  for (uint64_t i = prng_.Chance(1, 50) ? kItemsPerCommandMax : prng_.Below(4); i > 0; --i) {
    std::string payload;
    AppendPayload(&payload, Payload(40));
    out.payloads.push_back(kept_.emplace_back(std::move(payload)));
    JobSpec job = {Number32(),
                   Duration(),
                   Duration(),
                   Duration(),
                   prng_.Chance(1, 2) ? Bytes(kDedupKeyBytesMax) : std::string_view(),
                   static_cast<uint32_t>(out.payloads.back().size()),
                   PayloadDigest(out.payloads.back())};
    if (prng_.Chance(1, 4)) job.dedup_window = Duration();
    if (prng_.Chance(1, 8)) job.group = GroupName();
    job.buried = prng_.Chance(1, 4);
    if (prng_.Chance(1, 8)) job.dedup_scope = static_cast<DedupScope>(prng_.Below(3));
    if (prng_.Chance(1, 8)) job.on_repeat = OnRepeat::kReplace;
    if (prng_.Chance(1, 4)) {
      job.past = {JobId(Number()), LogTime::FromMicros(Number()),
                  Duration(),      Number32(),
                  Number32(),      Number32(),
                  Number32(),      Number32()};
    }
    enqueue.jobs.push_back(job);
  }
  out.command = {Request(), std::move(enqueue)};
  return out;
}

RandomValues::EncodableCommand RandomValues::AnyCommand(size_t kind) {
  if (kind == 0) return Enqueue();
  return {{Request(), kind < 25 ? Body(kind) : RowCommand(kind), prng_.Chance(1, 10) ? "a,b*" : ""},
          {}};
}

CommandBody RandomValues::RowCommand(size_t kind) {
  if (kind == 25) {
    PutCatalogCommand put;
    for (uint64_t i = prng_.Below(4); i > 0; --i) {
      put.writes.push_back({Bytes(3), Bytes(100), Number()});
      if (prng_.Chance(1, 3)) put.writes.back().value.reset();
    }
    return put;
  }
  const std::string_view queue = Bytes(kQueueNameBytesMax);
  const std::string_view name = prng_.Chance(1, 2) ? "s" : Bytes(300);
  if (kind == 26)
    return PutScheduleCommand{queue, name, Bytes(100), Time(), Duration(), Number(), Time()};
  if (kind == 27) return DeleteScheduleCommand{queue, name};
  CHECK_EQ(kind, 28u);
  TickCommand tick = {queue, name, Number(), Time(), Time(), Duration(), Number(), Time()};
  const EncodableCommand enqueue = Enqueue();
  if (enqueue.payloads.empty()) return tick;
  tick.job = std::get<EnqueueCommand>(enqueue.command.body).jobs[0];
  tick.payload = enqueue.payloads[0];
  return tick;
}

ReleaseCommand RandomValues::Release(std::optional<uint32_t> priority, const FailureText& failure) {
  ReleaseCommand release = {Leases(), static_cast<ReleaseMode>(prng_.Below(2)), priority,
                            std::nullopt, failure};
  if (prng_.Chance(1, 2)) release.delay = Duration();
  if (prng_.Chance(1, 4)) release.hold = Duration();
  if (prng_.Chance(1, 4)) release.hold_group = Duration();
  return release;
}

CommandBody RandomValues::Body(size_t kind) {
  const auto priority = [this] {
    return prng_.Chance(1, 2) ? std::optional<uint32_t>(Number32()) : std::nullopt;
  };
  const auto name = [this] { return Bytes(kQueueNameBytesMax); };
  const auto failure = [&] {
    return prng_.Chance(1, 2) ? FailureText{name(), name(), name(), name()} : FailureText();
  };
  switch (kind) {
    case 1: {
      ReserveCommand reserve{{}, Number32(), AnyHolder(), Duration()};
      for (uint64_t i = prng_.Below(4); i > 0; --i) reserve.queues.push_back(name());
      return reserve;
    }
    case 2:
      return ReserveJobCommand{JobId(Number()), AnyHolder(), Duration()};
    case 3:
      return DeleteCommand{Leases()};
    case 4:
      return DeleteJobCommand{Jobs(), static_cast<ReservedJobs>(prng_.Below(2))};
    case 5:
      return Release(priority(), failure());
    case 6:
      return TouchCommand{Leases(), Duration()};
    case 7:
      return BuryCommand{Leases(), priority(), failure()};
    case 8:
      return ReturnUndeliveredCommand{Leases()};
    case 9:
      return KickCommand{name(), Number32(), static_cast<KickFrom>(prng_.Below(3))};
    case 10:
      return KickJobsCommand{Jobs()};
    case 11:
      return PauseQueueCommand{name(), Duration(), static_cast<Existence>(prng_.Below(2)),
                               Bytes(2)};
    case 12:
      return PurgeQueueCommand{name(), static_cast<uint8_t>(prng_.Below(16))};
    case 13:
      return PutQueueOptionsCommand{name(), Options(), kAllQueueOptionFields};
    case 14:
      return DeleteQueueCommand{name()};
    case 15:
      return CloseHolderCommand{AnyHolder(), static_cast<HolderEnd>(prng_.Below(3))};
    case 16:
      return NodeLostCommand{NodeId(Number()), Number()};
    case 17:
      return ExpireCommand{Number32(), static_cast<DueOrder>(prng_.Between(0, 1))};
    case 18:
      return OpenSessionCommand{Duration()};
    case 19:
      return CloseSessionCommand{SessionId(Number())};
    case 20:
      return PutSettingsCommand{{Number(), Number(), Number(), Number(), Duration()}};
    case 21:
      return PutClusterRecordCommand{Number(), Bytes(100)};
    case 22:
      return RaiseLevelCommand{kNewestLevel, prng_.Chance(1, 2) ? Retry() : RetryPolicy()};
    case 23:
      return MarkStateCommand{};
    default:
      CHECK_EQ(kind, 24u);
      return PutDefaultRetryCommand{Retry()};
  }
}

}  // namespace holdfast

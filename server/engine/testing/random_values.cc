#include "server/engine/testing/random_values.h"

#include <optional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"
#include "server/engine/codec/outcome_codec.h"

namespace holdfast {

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
    if (prng_.Chance(1, 16)) payload.attributes.back().type = Bytes(kAttributeTypeBytesMax);
  }
  if (prng_.Chance(1, 3)) payload.dedup_key = Bytes(kDedupKeyBytesMax);
  if (prng_.Chance(1, 3)) payload.group = GroupName();
  if (prng_.Chance(1, 4))
    payload.provenance = kept_.emplace_back(EncodeProvenance(AnyProvenance()));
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
  job.key_scope = static_cast<DedupScope>(prng_.Below(4));
  if (prng_.Chance(1, 4)) job.charged = LogTime::FromMicros(Number());
  if (prng_.Chance(1, 4)) job.group = GroupId(Number());
  if (prng_.Chance(1, 4)) job.part_of = BatchOrParent::OfBatch(BatchId(Number()));
  if (prng_.Chance(1, 4)) job.travel = static_cast<Travel>(prng_.Below(4));
  job.is_letter = prng_.Chance(1, 8);
  job.awaits_outbox = prng_.Chance(1, 16);
  job.is_oversized = prng_.Chance(1, 16);
  job.is_cancelled = prng_.Chance(1, 16);
  if (prng_.Chance(1, 8)) job.tie = static_cast<BatchTie>(prng_.Below(4));
  job.has_own_ttl = prng_.Chance(1, 8);
  job.has_lapsed = prng_.Chance(1, 8);
  job.defers_letter = prng_.Chance(1, 8);
  job.has_arrived = job.state == JobState::kReserved && job.last_try;
  FailureTally& tally = job.failure_records;
  if (prng_.Chance(1, 2)) tally.count = Number32();
  for (uint32_t slot = 0; slot < tally.kept(); ++slot) {
    tally.text_bytes[slot] = static_cast<uint16_t>(Number32());
  }
  if (prng_.Chance(1, 8)) job.keep_seconds = Number32() & 0xffffff;
  if (prng_.Chance(1, 8)) job.ending = static_cast<Ending>(prng_.Below(7));
  if (prng_.Chance(1, 8)) job.undelivered = Number32() & kUndeliveredMax;
  job.needs_target = prng_.Chance(1, 8);
  if (prng_.Chance(1, 8)) job.note_bytes = Number32();
  if (prng_.Chance(1, 8)) job.first_started = Time();
  if (prng_.Chance(1, 8)) job.started = Time();
  if (prng_.Chance(7, 8)) return job;
  job.kin = UnpackKinship(Number() | uint64_t{1} << prng_.Below(64));
  if (prng_.Chance(1, 2)) job.flow = UnpackFlowMarks(Number32());
  job.travel = static_cast<Travel>(prng_.Below(6));
  if (prng_.Chance(1, 2)) job.ending = prng_.Chance(1, 2) ? Ending::kPurged : Ending::kFailed;
  return job;
}

JobNote RandomValues::Note() {
  std::vector<FollowUpSpan> spans(prng_.Chance(1, 50) ? kFollowUpSpansMax : prng_.Below(3));
  for (FollowUpSpan& span : spans) {
    span = {std::string(Bytes(20)), Number32(), JobId(Number()), JobId(Number())};
  }
  return {.time = Time(),
          .millionths = Number32(),
          .result = static_cast<ResultKind>(prng_.Below(5)),
          .value = std::string(Bytes(300)),
          .worker = std::string(Bytes(20)),
          .target = std::string(Bytes(20)),
          .group = std::string(Bytes(20)),
          .batch = std::string(Bytes(20)),
          .successor = JobId(Number()),
          .statuses = std::string(prng_.Chance(1, 2) ? Bytes(300) : ""),
          .follow_ups = std::move(spans)};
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
      value = ValidRate();
    } else if constexpr (std::is_same_v<Value, QueueLabels>) {
      QueueLabels::Map map;
      for (uint64_t i = prng_.Below(4); i > 0; --i) map[std::string(Bytes(20))] = Bytes(20);
      value = QueueLabels(std::move(map));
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
  if (prng_.Chance(1, 3)) record.lane.Mutable() = {Time(), Time(), Code()};
  if (prng_.Chance(1, 3)) record.push = MakePushRow(Number() | 1, std::string(Bytes(300)) + 'p');
  if (prng_.Chance(1, 3)) record.changed = Time();
  if (prng_.Chance(1, 3)) record.keys_from = JobId(Number());
  if (prng_.Chance(1, 3))
    record.flow.Mutable() = {Number(), Number(), Number(), Number(), Number() / 2};
  if (prng_.Chance(1, 8)) record.flow.Mutable() = {0, 0, 0, 0, 0, Number() | 1, Number(), Number()};
  if (prng_.Chance(1, 4)) {
    record.retiming.Mutable() = {JobId(Number()),
                                 Duration(),
                                 Duration(),
                                 Time(),
                                 JobId(Number()),
                                 Duration(),
                                 Duration(),
                                 Time(),
                                 Time(),
                                 static_cast<RetimingStage>(prng_.Below(5)),
                                 {Number(), Number()},
                                 Time(),
                                 prng_.Chance(1, 2)};
  }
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

RateLimit RandomValues::ValidRate() {
  return {.jobs = Number32() % kRateJobsMax + 1,
          .burst = Number32() % kRateJobsMax + 1,
          .period = prng_.Chance(1, 2) ? kRatePeriodMin : kRatePeriodMax};
}

GroupOverrides RandomValues::Overrides() {
  GroupOverrides own;
  if (prng_.Chance(1, 2)) own.max_reserved = Number();
  if (prng_.Chance(1, 2)) own.max_rate = prng_.Chance(1, 4) ? RateLimit() : ValidRate();
  own.paused = prng_.Chance(1, 2);
  if (own.paused) own.paused_since = Time();
  if (prng_.Chance(1, 2)) own.max_jobs = Number();
  return own;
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
  const bool has_overrides = prng_.Chance(1, 2);
  if (has_overrides) totals.overridden = {Number() | 1, Number(), Number(), Number()};
  const size_t waits = has_overrides ? kGroupWaits : static_cast<size_t>(GroupWait::kPaused);
  for (size_t wait = 1; wait < waits; ++wait) totals.waiting[wait] = Number();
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
  if (const GroupOverrides own = Overrides(); own.fields() != 0) state.overrides.Mutable() = own;
  return group;
}

SetRef RandomValues::Set() {
  return {static_cast<SetKind>(prng_.Below(kSetKinds)),
          QueueId(Number()),
          Number32(),
          AnyHolder(),
          GroupId(Number()),
          BatchId(Number())};
}

OutcomeCode RandomValues::Code() {
  return static_cast<OutcomeCode>(prng_.Below(static_cast<uint64_t>(kLastOutcomeCode) + 1));
}

Outcome RandomValues::AnyOutcome() {
  Outcome outcome;
  outcome.code = Code();
  outcome.more = prng_.Chance(1, 2);
  outcome.replayed = prng_.Chance(1, 2);
  outcome.number = OutcomeNumber::OfJobs(Number());
  outcome.session = SessionId(Number());
  for (uint64_t i = prng_.Below(4); i > 0; --i) {
    outcome.items.push_back({Code(), static_cast<JobState>(prng_.Below(kJobStates)),
                             prng_.Chance(1, 2), JobId(Number()), Time(), prng_.Chance(1, 2),
                             prng_.Chance(1, 2), prng_.Chance(1, 2), prng_.Chance(1, 4)});
  }
  for (uint64_t i = prng_.Below(3); i > 0; --i) {
    outcome.grants.push_back({AnyJob(JobId(Number())), std::string(Bytes(kQueueNameBytesMax))});
    Grant& grant = outcome.grants.back();
    if (IsInBatch(grant.job)) grant.batch = Bytes(kBatchNameBytesMax);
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
    case 10:
      return OutboxKey{};
    case 11:
      return ChannelKey{ShardId(Number32())};
    case 12:
      return BatchKey{BatchId(Number())};
    default: {
      // No set of a single group gets a grave.
      SetRef set = Set();
      if (set.kind > SetKind::kDedup) set.kind = SetKind::kGroups;
      set.group = GroupId();
      set.batch = BatchId();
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
                        prng_.Chance(1, 2) ? Number() : 0,
                        LeaseToken(prng_.Chance(1, 2) ? Number() : 0)};
    case 1:
      return HolderRow{Number(), Number(), prng_.Chance(1, 2) ? Number() : 0, prng_.Chance(1, 4)};
    case 2:
      return NodeFloorRow{Number()};
    case 3:
      if (prng_.Chance(1, 4)) {
        return RequestRow{AnyOutcome(), RequestShare(Number()), 0, false, Number()};
      }
      return RequestRow{AnyOutcome(), RequestShare(prng_.Chance(1, 2) ? Number() : 0),
                        prng_.Chance(1, 4) ? Number() : 0};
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
    case 10:
      return OutboxRow{Number(), Number(), Time(), Time(), Number()};
    case 11:
      return ChannelRow{Number(), AnyOutcome()};
    case 12:
      return Batch();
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
      if (prng_.Chance(1, 8)) request.lifetime = kSeriesLifetimeMax;
      if (request.digest_high % 8 == 0) {
        request.sequence = request.digest_low;
        request.lifetime = kSeriesLifetimeMax;
      }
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

JobSpec RandomValues::Spec(std::string_view payload) {
  JobSpec job = {Number32(),
                 Duration(),
                 Duration(),
                 Duration(),
                 prng_.Chance(1, 2) ? Bytes(kDedupKeyBytesMax) : std::string_view(),
                 static_cast<uint32_t>(payload.size()),
                 PayloadDigest(payload)};
  if (prng_.Chance(1, 4)) job.dedup_window = Duration();
  if (prng_.Chance(1, 8)) job.group = GroupName();
  if (prng_.Chance(1, 4)) job.keep_seconds = KeepSeconds();
  // Generated from queue/model/job_fields.toml (random values). Do not edit.
  if (prng_.Chance(1, 8)) job.max_delay = Duration();
  // End of generated code.
  job.buried = prng_.Chance(1, 4);
  if (prng_.Chance(1, 16)) job.restore_key = GroupName();
  job.or_queue_window = prng_.Chance(1, 16);
  if (prng_.Chance(1, 8)) job.dedup_scope = static_cast<DedupScope>(prng_.Below(4));
  if (prng_.Chance(1, 8)) job.on_repeat = OnRepeat::kReplace;
  if (prng_.Chance(1, 4)) {
    job.past = {JobId(Number()), LogTime::FromMicros(Number()),
                Duration(),      Number32(),
                Number32(),      Number32(),
                Number32(),      Number32()};
  }
  return job;
}

RandomValues::EncodableCommand RandomValues::Enqueue() {
  EncodableCommand out;
  EnqueueCommand enqueue;
  enqueue.queue = Bytes(kQueueNameBytesMax);
  for (uint64_t i = prng_.Chance(1, 50) ? kItemsPerCommandMax : prng_.Below(4); i > 0; --i) {
    std::string payload;
    AppendPayload(&payload, Payload(40));
    out.payloads.push_back(kept_.emplace_back(std::move(payload)));
    enqueue.jobs.push_back(Spec(out.payloads.back()));
  }
  out.command = {Request(), std::move(enqueue)};
  return out;
}

Rejections RandomValues::RejectionsFor(const CommandBody& body) {
  const bool is_enqueue = std::holds_alternative<EnqueueCommand>(body);
  const bool names_jobs = std::holds_alternative<DeleteJobCommand>(body) ||
                          std::holds_alternative<KickJobsCommand>(body);
  Rejections rejects;
  if ((is_enqueue || names_jobs || std::holds_alternative<KickCommand>(body)) &&
      prng_.Chance(1, 8)) {
    rejects.causes = static_cast<uint32_t>(prng_.Between(1, (1 << kRejectableCauses) - 1));
    rejects.is_dry_run = names_jobs && prng_.Chance(1, 2);
  }
  if (!is_enqueue || prng_.Chance(3, 4)) return rejects;
  rejects.is_guarded = prng_.Chance(2, 3);
  rejects.is_whole = prng_.Chance(1, 2);
  if (rejects.is_guarded) rejects.accepted = Number32() % (1 << kWarningCauses);
  return rejects;
}

void RandomValues::SetSwitch(CommandBody* any) {
  const bool on = prng_.Chance(1, 4);
  const auto set = [on]([[maybe_unused]] auto& body) {
    if constexpr (requires { body.accepts_lapsed; }) body.accepts_lapsed = on;
    if constexpr (requires { body.defers_letters; }) body.defers_letters = on;
    if constexpr (requires { body.backs_off; }) body.backs_off = on;
    if constexpr (requires { body.is_exhausted; }) body.is_exhausted = on;
    if constexpr (requires { body.skips_doubles; }) body.skips_doubles = on;
    if constexpr (requires { body.ends_only_holds; }) body.ends_only_holds = on;
    if constexpr (requires { body.awaits_leases; }) body.awaits_leases = on;
    if constexpr (requires { body.extends_ttl; }) body.extends_ttl = on;
    if constexpr (requires { body.keeps_order; }) body.keeps_order = on;
    if constexpr (requires { body.rejects_missing; }) body.rejects_missing = on;
    if constexpr (requires { body.rejects_waiting; })
      body.rejects_waiting = on && body.states % 2 == 0;
  };
  std::visit(set, *any);
}

RandomValues::EncodableCommand RandomValues::AnyCommand(size_t kind) {
  if (kind == 0) {
    EncodableCommand enqueue = Enqueue();
    auto& body = std::get<EnqueueCommand>(enqueue.command.body);
    if (prng_.Chance(1, 4)) body.batch = ChangeOfBatch();
    if (!body.batch.has_value() && prng_.Chance(1, 8)) {
      body.pending = {LeaseToken(Number() | 1), Duration()};
    } else if (!body.batch.has_value() && prng_.Chance(1, 8)) {
      body.edits = JobId(Number());
    }
    if (prng_.Chance(1, 8)) body.existence = Existence::kRequire;
    if (prng_.Chance(1, 16)) body.revision = QueueRevision(Number());
    body.has_typed_payloads = prng_.Chance(1, 8);
    enqueue.command.rejects = RejectionsFor(enqueue.command.body);
    return enqueue;
  }
  Command command = {Request(), kind < 25 ? Body(kind) : RowCommand(kind),
                     prng_.Chance(1, 10) ? "a,b*" : ""};
  command.rejects = RejectionsFor(command.body);
  SetSwitch(&command.body);
  return {std::move(command), {}};
}

CommandBody RandomValues::RowCommand(size_t kind) {
  if (kind == 36) return ConfigureQueue();
  if (kind == 37) return SettlePush();
  if (kind == 38)
    return DiscardCommand{Bytes(kQueueNameBytesMax), Bytes(kQueueNameBytesMax), Jobs()};
  if (kind == 39) {
    return UpdateGroupCommand{Bytes(kQueueNameBytesMax), Bytes(kGroupNameBytesMax + 1),
                              static_cast<uint8_t>(prng_.Below(16)), Overrides(), Number()};
  }
  if (kind == 42) return SettlePendingCommand{Leases(), static_cast<PendingAction>(prng_.Below(3))};
  if (kind == 43) {
    return AbandonCommand{Leases(), Duration(), prng_.Chance(1, 2) ? AnyHolder() : Holder(),
                          prng_.Chance(1, 4)};
  }
  if (kind == 46) {
    return AdoptCommand{Leases(), AnyHolder(), Duration(), prng_.Chance(1, 2), prng_.Chance(1, 2)};
  }
  if (kind == 44) return NotifyHolderCommand{Leases(), AnyHolder()};
  if (kind == 45) {
    const LeaseRefs leases = Leases();
    return ReportCommand{Bytes(kQueueNameBytesMax), AnyHolder(), {leases.begin(), leases.end()}};
  }
  if (kind > 28) return OutboxCommand(kind);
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
  if (prng_.Chance(1, 3)) release.rule = LeaseRule::kLatest;
  return release;
}

uint32_t RandomValues::KeepSeconds() {
  return prng_.Chance(1, 4) ? Number32() : static_cast<uint32_t>(prng_.Below(3));
}

ResultView RandomValues::AnyResult() {
  const auto kind = static_cast<ResultKind>(prng_.Below(5));
  return {kind, kind == ResultKind::kNone ? std::string_view() : Bytes(20), prng_.Chance(1, 8)};
}

DeleteJobCommand RandomValues::DeleteJob() {
  DeleteJobCommand command = {Jobs(), static_cast<ReservedJobs>(prng_.Below(2)), KeepSeconds()};
  if (command.keep_seconds == 0 && prng_.Chance(1, 2)) command.result = AnyResult();
  return command;
}

DeleteCommand RandomValues::Delete() {
  DeleteCommand command = {Leases()};
  if (prng_.Chance(1, 3)) command.results.resize(command.leases.size());
  for (ResultView& result : command.results) result = AnyResult();
  if (prng_.Chance(1, 3)) command.worker = Bytes(kWorkerNameBytesMax);
  if (prng_.Chance(1, 3)) command.rule = LeaseRule::kLatest;
  if (prng_.Chance(1, 6)) command.rule = LeaseRule::kIssued;
  return command;
}

TouchCommand RandomValues::Touch() {
  TouchCommand touch = {Leases(), Duration()};
  if (prng_.Chance(1, 2)) touch.progress = ProgressView{Number32() % (kNoFraction + 1), Bytes(20)};
  touch.new_token = !touch.progress.has_value() && prng_.Chance(1, 2);
  if (prng_.Chance(1, 3)) touch.rule = LeaseRule::kLatest;
  return touch;
}

ConfigureQueueCommand RandomValues::ConfigureQueue() {
  ConfigureQueueCommand configure = {.queue = Bytes(kQueueNameBytesMax),
                                     .presence = static_cast<Presence>(prng_.Below(3)),
                                     .push_version = Number()};
  if (prng_.Chance(1, 2)) {
    configure.options = Options();
    configure.fields = kAllQueueOptionFields;
  }
  if (prng_.Chance(3, 4)) configure.push = prng_.Chance(1, 4) ? "" : Bytes(300);
  if (prng_.Chance(1, 8)) configure.revision = QueueRevision(Number());
  configure.retimes_ttl = prng_.Chance(1, 4);
  if (prng_.Chance(1, 4)) configure.delay_change = DelayChange{Duration(), Duration()};
  return configure;
}

SettlePushCommand RandomValues::SettlePush() {
  return {.held = {JobId(Number()), LeaseToken(Number())},
          .revision = Number32(),
          .step = static_cast<PushStep>(prng_.Below(6)),
          .delay = Duration(),
          .statuses = Bytes(100),
          .failure = {Bytes(1), Bytes(1), Bytes(1), Bytes(1)},
          .result = AnyResult(),
          .target = Bytes(kWorkerNameBytesMax),
          .follow_ups = FollowUps(),
          .is_unsent = prng_.Chance(1, 2),
          .next = prng_.Chance(1, 4) ? LeaseRef{JobId(Number() | 1), LeaseToken(Number())}
                                     : LeaseRef()};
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
      if (prng_.Chance(1, 16)) reserve.revision = QueueRevision(Number());
      reserve.notes_start = prng_.Chance(1, 4);
      reserve.knows_waits = prng_.Chance(1, 4);
      if (prng_.Chance(1, 4)) reserve.turn = Number32();
      return reserve;
    }
    case 2:
      return ReserveJobCommand{JobId(Number()), AnyHolder(), Duration()};
    case 3:
      return Delete();
    case 4:
      return DeleteJob();
    case 5:
      return Release(priority(), failure());
    case 6:
      return Touch();
    case 7:
      return BuryCommand{Leases(), priority(), failure(), static_cast<LeaseRule>(prng_.Below(2))};
    case 8:
      return ReturnUndeliveredCommand{Leases()};
    case 9:
      return KickCommand{name(), Number32(), static_cast<KickFrom>(prng_.Below(3)),
                         prng_.Chance(1, 4)};
    case 10:
      return prng_.Chance(1, 4) ? KickJobsCommand{Jobs(), {EncodedStep()}, LeaseToken(Number())}
                                : KickJobsCommand{Jobs()};
    case 11:
      return PauseQueueCommand{name(), Duration(), static_cast<Existence>(prng_.Below(2)),
                               Bytes(2)};
    case 12:
      return PurgeQueueCommand{name(), static_cast<uint8_t>(prng_.Below(32)), prng_.Chance(1, 3)};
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

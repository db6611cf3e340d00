// The stored bytes of fixed values, against testdata/golden_v<level>.txt: lines of a name and hex.
// Those bytes are in people's logs and stores. A line never changes; a new version of something
// adds lines to the file of its feature level (FORMAT.md, "Changing the format"). The values of
// levels 7, 8 and 10 are in testing/golden_level*.h.
//
// With HOLDFAST_WRITE_GOLDEN=DIRECTORY the test writes what it made there.

#include <cstdlib>
#include <fstream>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "gtest/gtest.h"
#include "queue/model/option_table.h"
#include "queue/model/request_content.h"
#include "queue/testing/option_examples.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/entry_codec.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/outcome_codec.h"
#include "server/engine/codec/place_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/testing/golden_level10.h"
#include "server/engine/testing/golden_level7.h"
#include "server/engine/testing/golden_level8.h"

namespace holdfast {
namespace {

using Lines = GoldenLines;

constexpr ShardId kShard(3);

std::string Hex(const std::string& bytes) { return absl::BytesToHexString(bytes); }

const LogTime kNow = LogTime::FromMicros(1'764'000'000'000'000);

Job GoldenJob() {
  Job job;
  job.id = JobId(35);
  job.queue = QueueId(2);
  job.state = JobState::kReserved;
  job.buried_reason = BuriedReason::kByWorker;
  job.priority = 1000;
  job.epoch = 1;
  job.due = kNow + LogDuration::Seconds(60);
  job.created = kNow;
  job.expires = kNow + LogDuration::Seconds(3600);
  job.lease = LogDuration::Seconds(60);
  job.delay = LogDuration::Seconds(5);
  job.token = LeaseToken(9);
  job.attempts = 1;
  job.failures = 2;
  job.reserves = 3;
  job.timeouts = 4;
  job.releases = 5;
  job.buries = 6;
  job.kicks = 7;
  job.payload_size_bytes = 300;
  job.payload_digest = 0x0123456789abcdef;
  job.holder = {NodeId(1), 17, 400};
  job.current_lease = LogDuration::Seconds(30);
  return job;
}

Outcome GoldenOutcome() {
  Outcome outcome;
  outcome.code = OutcomeCode::kPartial;
  outcome.more = true;
  outcome.number = OutcomeNumber::OfJobs(2);
  outcome.session = SessionId(5);
  outcome.items = {{OutcomeCode::kOk, JobState::kDelayed, true, JobId(35), kNow},
                   {OutcomeCode::kLeaseInvalid, JobState::kReady, false, JobId(51), LogTime()}};
  outcome.grants = {{GoldenJob(), "mail"}};
  return outcome;
}

Lines Payloads() {
  PayloadView payload;
  payload.attributes = {{"content-type", "text/plain"}, {"trace", "1"}};
  payload.dedup_key = "order-7";
  payload.body = "hello";
  std::string bytes;
  AppendPayload(&bytes, payload);
  return {{"payload", bytes}};
}

EnqueueCommand GoldenEnqueue(std::string_view payload) {
  EnqueueCommand enqueue;
  enqueue.queue = "mail";
  enqueue.jobs = {{1000, LogDuration::Seconds(5), LogDuration::Seconds(60), LogDuration::Max(),
                   "order-7", static_cast<uint32_t>(payload.size()), PayloadDigest(payload)},
                  {0, LogDuration(), LogDuration(), LogDuration(), "",
                   static_cast<uint32_t>(payload.size()), PayloadDigest(payload)}};
  return enqueue;
}

Lines Commands() {
  const Holder holder = {NodeId(1), 17, 400};
  const LeaseRefs leases = {{JobId(35), LeaseToken(9)}, {JobId(51), LeaseToken(1)}};
  const RequestIdentity session = {SessionId(5), 300, 299, 0, 0};
  const RequestIdentity digest = {SessionId(), 0, 0, 0x1111111111111111, 0x2222222222222222};
  RequestIdentity minute = digest;
  minute.lifetime = LogDuration::Seconds(60);
  const std::string payload = Payloads()[0].second;
  QueueOptions options;
  options.default_lease = LogDuration::Seconds(30);
  options.retry = {5, LogDuration::Seconds(1), LogDuration::Seconds(100), 150};
  options.ttl = LogDuration::Seconds(86400);
  options.on_expiry = ExpiryAction::kDelete;
  options.max_jobs = 1000;
  options.max_bytes = 1'000'000;
  options.max_reserved = 10;
  options.dedup_window = LogDuration::Seconds(60);
  const LogDuration lease = LogDuration::Seconds(30);
  const std::vector<std::pair<const char*, Command>> commands = {
      {"reserve", {session, ReserveCommand{{"mail", "sms"}, 10, holder, lease}}},
      {"reserve_job", {digest, ReserveJobCommand{JobId(35), holder, lease}}},
      {"delete", {{}, DeleteCommand{leases}}},
      {"delete_for_a_minute", {minute, DeleteCommand{leases}}},
      {"delete_job", {{}, DeleteJobCommand{{JobId(35)}, ReservedJobs::kCancel}}},
      {"release", {{}, ReleaseCommand{leases, ReleaseMode::kFail, 7, lease}}},
      {"touch", {{}, TouchCommand{leases, lease}}},
      {"bury", {{}, BuryCommand{leases, 7}}},
      {"return_undelivered", {{}, ReturnUndeliveredCommand{leases}}},
      {"kick", {{}, KickCommand{"mail", 100, KickFrom::kDelayed}}},
      {"kick_jobs", {{}, KickJobsCommand{{JobId(35), JobId(51)}}}},
      {"pause_queue", {{}, PauseQueueCommand{"mail", LogDuration::Max(), Existence::kCreate}}},
      {"purge_queue", {{}, PurgeQueueCommand{"mail", 0x9}}},
      {"put_queue_options", {{}, PutQueueOptionsCommand{"mail", options, kFirstLevelOptionFields}}},
      {"delete_queue", {{}, DeleteQueueCommand{"mail"}}},
      {"close_holder", {{}, CloseHolderCommand{holder}}},
      {"close_lost_holder", {{}, CloseHolderCommand{holder, HolderEnd::kLost}}},
      {"node_lost", {{}, NodeLostCommand{NodeId(1), 17}}},
      {"expire", {{}, ExpireCommand{1000}}},
      {"open_session", {{}, OpenSessionCommand{LogDuration::Seconds(60)}}},
      {"close_session", {{}, CloseSessionCommand{SessionId(5)}}},
      {"put_settings", {{}, PutSettingsCommand{{1, 2, 3, 4, LogDuration::Seconds(60)}}}},
      {"put_cluster_record", {{}, PutClusterRecordCommand{300, "members"}}},
      {"raise_level", {{}, RaiseLevelCommand{FeatureLevel(2)}}},
      {"raise_level_to_7", {{}, RaiseLevelCommand{FeatureLevel(7)}}},
      {"raise_level_of_new_cluster", {{}, RaiseLevelCommand{FeatureLevel(3), options.retry}}},
      {"mark_state", {{}, MarkStateCommand{}}},
      {"put_default_retry", {{}, PutDefaultRetryCommand{options.retry}}},
  };
  Lines lines = {
      {"command.enqueue", EncodeCommand({digest, GoldenEnqueue(payload)}, {payload, payload})}};
  for (const auto& [name, command] : commands) {
    lines.emplace_back(std::string("command.") + name, EncodeCommand(command));
  }
  EnqueueCommand kept = GoldenEnqueue(payload);
  kept.jobs[0].dedup_window = LogDuration::Seconds(90);
  kept.jobs[0].buried = true;
  kept.jobs[1].past = {JobId(35), kNow, LogDuration::Seconds(9), 3, 4, 5, 6, 7};
  lines.emplace_back("command.enqueue_more", EncodeCommand({{}, kept}, {payload, payload}));
  lines.emplace_back("entry", *BuildEntry(kNow, {std::string_view(lines[0].second),
                                                 std::string_view(lines[1].second)}));
  return lines;
}

Lines Rows() {
  QueueRecord queue;
  queue.id = QueueId(2);
  queue.name = "mail";
  queue.has_options = true;
  queue.created = kNow;
  queue.paused_until = LogTime::Never();
  queue.pause = LogDuration::Max();
  queue.idle_since = kNow;
  for (uint32_t i = 0; i < 5; ++i) queue.epochs[i] = i;
  for (uint64_t i = 0; i < 4; ++i) queue.counts[i] = 100 * i;
  for (uint64_t i = 0; i < 4; ++i) queue.hash_by_state[i] = 0x0101010101010101 * i;
  queue.urgent = 1;
  queue.ttl_count = 2;
  queue.dedup_count = 3;
  queue.bytes = 400;
  queue.total_enqueued = 5;
  queue.total_deleted = 6;
  queue.total_timeouts = 7;
  queue.total_pauses = 8;
  Job fresh;
  fresh.queue = QueueId(2);
  fresh.created = kNow;
  fresh.expires = LogTime::Never();
  fresh.payload_size_bytes = 8;
  Job lost = GoldenJob();
  lost.losses = 300;
  lost.last_try = true;
  const DedupRecord dedup = {QueueId(2), "order-7", JobId(35), kNow};
  std::string outcome;
  AppendOutcome(&outcome, GoldenOutcome());
  return {
      {"row.job", EncodeJobRow(GoldenJob())},
      {"row.job_fresh", EncodeJobRow(fresh)},
      {"row.job_lost", EncodeJobRow(lost)},
      {"row.layout", EncodeLayoutRow(1)},
      {"row.applied", EncodeAppliedRow({LogIndex(1000), Term(7), 0x0123456789abcdef})},
      {"row.applied_2",
       EncodeAppliedRow({LogIndex(1000), Term(7), 0x0123456789abcdef, "members", true})},
      {"row.queue", EncodeQueueRow(queue)},
      {"row.dedup", EncodeDedupRow(dedup)},
      {"row.dedup_index", EncodeDedupIndexRow(dedup.key)},
      {"row.globals", EncodeSmallRow(GlobalsRow{1, 100, 3, 6, kNow, Settings()})},
      {"row.globals_retry",
       EncodeSmallRow(
           GlobalsRow{3, 100, 3, 6, kNow, Settings(),
                      RetryPolicy{25, LogDuration::Seconds(1), LogDuration::Seconds(3600), 200}})},
      {"row.holder", EncodeSmallRow(HolderRow{1, 12})},
      {"row.holder_2", EncodeSmallRow(HolderRow{300, 12})},
      {"row.holder_lost", EncodeSmallRow(HolderRow{300, 12, 3, true})},
      {"row.node_floor", EncodeSmallRow(NodeFloorRow{17})},
      {"row.request", EncodeSmallRow(RequestRow{GoldenOutcome()})},
      {"row.session", EncodeSmallRow(SessionRow{LogDuration::Seconds(60), kNow, 299})},
      {"row.session_outcome", EncodeSmallRow(SessionOutcomeRow{GoldenOutcome()})},
      {"row.grave", EncodeSmallRow(GraveRow{1000})},
      {"row.cluster_record", EncodeSmallRow(ClusterRecordRow{300, "members"})},
      {"outcome", outcome},
  };
}

Lines Keys() {
  const Holder holder = {NodeId(1), 17, 400};
  const auto index = [&](SetKind kind) {
    return IndexKey(kShard, {kind, QueueId(2), 1, holder}, {1000, 35});
  };
  const SetRef grave = {SetKind::kReserved, QueueId(2), 1, Holder()};
  return {
      {"key.job", JobRowKey(kShard, JobId(35))},
      {"key.layout", LayoutKey(kShard)},
      {"key.applied", AppliedKey(kShard)},
      {"key.queue", QueueRowKey(kShard, QueueId(2))},
      {"key.dedup", DedupRowKey(kShard, QueueId(2), "order-7")},
      {"key.globals", SmallRowKeyBytes(kShard, GlobalsKey{})},
      {"key.holder", SmallRowKeyBytes(kShard, HolderKey{holder})},
      {"key.node_floor", SmallRowKeyBytes(kShard, NodeFloorKey{NodeId(1)})},
      {"key.request", SmallRowKeyBytes(kShard, RequestKey{kNow, 1, 2})},
      {"key.session", SmallRowKeyBytes(kShard, SessionKey{SessionId(5)})},
      {"key.session_outcome", SmallRowKeyBytes(kShard, SessionOutcomeKey{SessionId(5), 300})},
      {"key.grave", SmallRowKeyBytes(kShard, GraveKey{grave})},
      {"key.cluster_record", SmallRowKeyBytes(kShard, ClusterRecordKey{})},
      {"key.index.ready", index(SetKind::kReady)},
      {"key.index.delayed", index(SetKind::kDelayed)},
      {"key.index.reserved", index(SetKind::kReserved)},
      {"key.index.buried", index(SetKind::kBuried)},
      {"key.index.ttl", index(SetKind::kTtl)},
      {"key.index.held", index(SetKind::kHeld)},
      {"key.index.dedup", index(SetKind::kDedup)},
  };
}

Lines FailuresAndShares() {
  const LeaseRefs leases = {{JobId(35), LeaseToken(9)}};
  const FailureText text = {"Timeout", "no answer", "send:12", "host:7"};
  FailureRecord record = {7, FailureCause::kBuried, kNow, 3, NodeId(1)};
  record.SetText(text);
  Job job = GoldenJob();
  job.failure_records = {7, {300, 0, 29, 1, 2}};
  const ReleaseCommand release = {leases, ReleaseMode::kFail, 7, LogDuration::Seconds(30), text};
  return {
      {"command.release_failure", EncodeCommand({{}, release})},
      {"command.bury_failure", EncodeCommand({{}, BuryCommand{leases, 7, text}})},
      {"key.failure", FailureRowKey(kShard, JobId(35), FailureSlotOf(record.number))},
      {"row.failure", EncodeFailureRow(record)},
      {"row.job_failed", EncodeJobRow(job)},
      {"row.request_share", EncodeSmallRow(RequestRow{Outcome(), RequestShare(301)})},
  };
}

Lines Level5Commands() {
  const LeaseRefs leases = {{JobId(35), LeaseToken(9)}};
  const LogDuration minute = LogDuration::Seconds(60);
  const std::string payload = Payloads()[0].second;
  EnqueueCommand unique = GoldenEnqueue(payload);
  unique.jobs[0].dedup_scope = DedupScope::kDone;
  unique.jobs[1].dedup_scope = DedupScope::kWaiting;
  unique.jobs[1].on_repeat = OnRepeat::kReplace;
  QueueOptions options;
  options.max_rate = {100, 20, minute};
  options.alert_age = LogDuration::Seconds(5);
  const auto bytes = [](CommandBody body) { return EncodeCommand({{}, std::move(body)}); };
  return {
      {"command.enqueue_unique", EncodeCommand({{}, unique}, {payload, payload})},
      {"command.delete_scoped", EncodeCommand({{}, DeleteCommand{leases}, "mail.*,sms"})},
      {"command.release_hold", bytes(ReleaseCommand{leases, {}, {}, {}, {}, minute})},
      {"command.pause_reason", bytes(PauseQueueCommand{"mail", minute, {}, "deploy"})},
      {"command.expire_newest", bytes(ExpireCommand{1000, DueOrder::kNewestFirst})},
      {"command.put_rate", bytes(PutQueueOptionsCommand{"mail", options, 0x300})},
      {"command.put_catalog", bytes(PutCatalogCommand{{{"token/a", "x", 3}, {"token/b"}}})},
      {"command.put_schedule",
       bytes(PutScheduleCommand{"mail", "s", "spec", kNow + minute, minute, 3, kNow})},
      {"command.delete_schedule", bytes(DeleteScheduleCommand{"mail", "s"})},
      {"command.tick", bytes(TickCommand{"mail", "s", 3, kNow, kNow + minute, minute, 2, kNow,
                                         unique.jobs[0], payload})},
  };
}

Lines Level5Rows() {
  const auto at = [](uint64_t micros) { return LogTime::FromMicros(micros); };
  Job job = GoldenJob();
  job.key_scope = DedupScope::kDone;
  QueueRecord queue;
  queue.name = "mail";
  queue.options.max_rate = {100, 20, LogDuration::Seconds(60)};
  queue.options.alert_age = LogDuration::Seconds(5);
  queue.total_failed = 1;
  queue.total_buried = 2;
  queue.held_until = at(3);
  queue.bucket = {4, at(5), at(6)};
  queue.schedule_bytes = 7;
  queue.paused_since = at(8);
  queue.pause_reason = "deploy";
  Outcome repeats;
  repeats.items.resize(2);
  repeats.items[0].replaced = true;
  repeats.items[1].state_known = true;
  const ScheduleRow schedule = {1, "spec", at(2), LogDuration::Micros(3), at(4), JobId(5), 6, 7, 8};
  return {
      {"entry.part", *BuildPartEntry(kNow, {.command_bytes = 300, .offset = 7, .bytes = "abc"})},
      {"key.first_parts", FirstPartsKey(kShard)},
      {"key.catalog", SmallRowKeyBytes(kShard, CatalogKey{"token/a"})},
      {"key.schedule", SmallRowKeyBytes(kShard, ScheduleKey{"mail", "s"})},
      {"row.catalog", EncodeSmallRow(CatalogRow{3, "x"})},
      {"row.schedule", EncodeSmallRow(schedule)},
      {"row.globals_version", EncodeSmallRow(GlobalsRow{5, 100, 3, 6, kNow, Settings(), {}, 9})},
      {"row.job_unique", EncodeJobRow(job)},
      {"row.queue_limited", EncodeQueueRow(queue)},
      {"row.request_repeats", EncodeSmallRow(RequestRow{repeats})},
  };
}

Lines Level6() {
  const LogDuration minute = LogDuration::Seconds(60);
  const PutScheduleCommand put = {"mail", "s", "\x02\x06spec", kNow + minute, minute, 3, kNow};
  const CloseHolderCommand left = {{NodeId(1), 17, 400}, HolderEnd::kLeft};
  Job charged = GoldenJob();
  charged.charged = kNow;
  return {
      {"command.put_extended_schedule", EncodeCommand({{}, put})},
      {"command.close_left_holder", EncodeCommand({{}, left})},
      {"row.job_charged", EncodeJobRow(charged)},
      {"row.holder_left", EncodeSmallRow(HolderRow{0, 12, 3, true})},
  };
}

Lines GroupCommands() {
  const LogDuration minute = LogDuration::Seconds(60);
  std::string payload;
  AppendPayload(&payload,
                {.attributes = {}, .dedup_key = "order-7", .body = "hello", .group = "acme"});
  EnqueueCommand enqueue = GoldenEnqueue(payload);
  for (JobSpec& job : enqueue.jobs) job.group = "acme";
  enqueue.jobs[0].buried = true;
  const ReleaseCommand release = {{{JobId(35), LeaseToken(9)}}, {}, {}, {}, {}, {}, minute};
  const TickCommand tick = {"mail",          "s",    3, kNow, kNow + minute, minute, 2, kNow,
                            enqueue.jobs[1], payload};
  return {
      {"payload.group", payload},
      {"command.enqueue_group", EncodeCommand({{}, enqueue}, {payload, payload})},
      {"command.release_hold_group", EncodeCommand({{}, release})},
      {"command.tick_group", EncodeCommand({{}, tick})},
  };
}

Lines GroupRows() {
  const auto at = [](uint64_t micros) { return LogTime::FromMicros(micros); };
  const GroupId id(19);
  Job job = GoldenJob();
  job.group = id;
  QueueRecord queue;
  queue.name = "mail";
  queue.groups.Mutable() = {
      1, 2, 3, 4, 5, 6, {0, 7, 8, 9, 10, 11, 12}, 13, 14, at(15), 16, 17, {18, 19, 20, 21}, 22};
  GroupRecord group = {.id = id, .queue = QueueId(2), .name = "acme"};
  std::string fresh;
  AppendGroupRow(&fresh, group);
  group.places = {3, {4, 5}, 6, at(7)};
  group.wait = GroupWait::kRetry;
  group.offered = 8;
  group.state = {{9, 10, 11, 12},
                 13,
                 {14, 15},
                 16,
                 {{17, 18}},
                 at(19),
                 {20, at(21), LogDuration::Micros(22), 23}};
  std::string row;
  AppendGroupRow(&row, group);
  const SetRef grave = {.kind = SetKind::kGroups, .queue = QueueId(2)};
  Lines lines = {
      {"key.group", GroupRowKey(kShard, id)},
      {"key.group_name", GroupNameKey(kShard, QueueId(2), "acme")},
      {"key.grave_of_groups", SmallRowKeyBytes(kShard, GraveKey{grave})},
      {"row.group", row},
      {"row.group_fresh", fresh},
      {"row.group_id", EncodeGroupIdRow(id)},
      {"row.job_group", EncodeJobRow(job)},
      {"row.queue_groups", EncodeQueueRow(queue)},
  };
  for (int kind = static_cast<int>(SetKind::kGroupReady);
       kind <= static_cast<int>(SetKind::kGroupWakes); ++kind) {
    const SetRef set = {static_cast<SetKind>(kind), QueueId(2), 1, Holder(), id};
    lines.emplace_back("key.index." + std::to_string(kind), IndexKey(kShard, set, {1000, 35}));
  }
  job.state = JobState::kReady;
  job.due = LogTime();
  const IndexPlace ready = IndexPlacesOf(job.id, PlacesOf(job)).places[0];
  lines.emplace_back("key.index.ready_group", IndexKey(kShard, ready.set, ready.key));
  return lines;
}

Lines OutboxCommands() {
  const LogDuration minute = LogDuration::Seconds(60);
  const LogTime later = kNow + minute;
  const std::string provenance =
      EncodeProvenance({JobOrigin{"mail", JobId(35), kNow, later, BuriedReason::kExpired, 3, 4},
                        EndedBatch{"mail", "june", true, {10, 5, 3, 2}, kNow, later}});
  JobSpec spec;
  spec.priority = 7;
  spec.group = "acme";
  const std::string addressed = EncodeAddressedJob(
      "sms", spec, {{}, "order-7", "hello", "acme", provenance}, JoinsBatch::kYes);
  const AddressedJob job = *DecodeAddressedJob(addressed);
  const FailureText text = {"Timeout", "no answer", "send:12", "host:7"};
  FailureRecord record = {1, FailureCause::kFailed, kNow, 3, NodeId(1)};
  record.SetText(text);
  const OutboxEntryRef entry = {JobId(35), kNow};
  const Arrival arrival = {entry, job, BatchId(19), true, {record}};
  const AcknowledgeCommand::Receipt receipt = {entry, OutcomeCode::kQueueFullJobs};
  const LeaseRef held = {JobId(35), LeaseToken(9)};
  const auto bytes = [](CommandBody body) { return EncodeCommand({{}, std::move(body)}); };
  return {
      {"provenance", provenance},
      {"payload.provenance", std::string(job.payload)},
      {"addressed_job", addressed},
      {"command.enqueue_batch",
       bytes(EnqueueCommand{"mail", {}, BatchChange{"june", true, addressed, "", minute}})},
      {"command.complete", bytes(CompleteCommand{held, CompleteMode::kFail, minute, text, {job}})},
      {"command.move", bytes(MoveCommand{"mail", JobState::kBuried, {{JobId(35), "sms"}}})},
      {"command.deliver", bytes(DeliverCommand{ShardId(2), kShard, 300, {arrival}})},
      {"command.acknowledge", bytes(AcknowledgeCommand{kShard, 300, 301, {receipt}})},
      {"command.put_outbox", bytes(PutOutboxCommand{minute, 1, 2})},
      {"command.cancel_batch", bytes(CancelBatchCommand{"mail", "june"})},
      {"command.finish_batch", bytes(FinishBatchCommand{BatchId(19), {job}})},
  };
}

Lines OutboxRows() {
  const auto at = [](uint64_t micros) { return LogTime::FromMicros(micros); };
  const BatchId id(19);
  Job member = GoldenJob();
  member.part_of = BatchOrParent::OfBatch(id);
  member.is_letter = true;
  Job entry = GoldenJob();
  entry.travel = Travel::kMove;
  QueueRecord lane;
  lane.name = ">sms mail";
  lane.lane.Mutable() = {at(1), at(2), OutcomeCode::kQueueFullJobs};
  Outcome outcome;
  outcome.code = OutcomeCode::kTooManyBatches;
  outcome.items.emplace_back().is_outbox_entry = true;
  outcome.grants = {{member, "mail", "june"}};
  const BatchRow batch = {"mail", "june", BatchState::kEnded,     true,      {10, 5, 3, 2}, 1,
                          at(6),  at(7),  LogDuration::Micros(8), "success", "end"};
  return {
      {"key.outbox", SmallRowKeyBytes(kShard, OutboxKey{})},
      {"key.channel", SmallRowKeyBytes(kShard, ChannelKey{ShardId(2)})},
      {"key.batch", SmallRowKeyBytes(kShard, BatchKey{id})},
      {"key.index.batch", IndexKey(kShard, {.kind = SetKind::kBatch, .batch = id}, {0, 35})},
      {"row.job_batch", EncodeJobRow(member)},
      {"row.job_parcel", EncodeJobRow(entry)},
      {"row.queue_lane", EncodeQueueRow(lane)},
      {"row.outbox", EncodeSmallRow(OutboxRow{1, 2, at(3), at(4), 5})},
      {"row.channel", EncodeSmallRow(ChannelRow{300, Outcome()})},
      {"row.batch", EncodeSmallRow(batch)},
      {"row.request_outbox", EncodeSmallRow(RequestRow{outcome})},
  };
}

Lines HistoryLines() {
  const LeaseRefs leases = {{JobId(35), LeaseToken(9)}, {JobId(51), LeaseToken(1)}};
  const ResultView result = {ResultKind::kJson, "[1]"};
  const std::string payload = Payloads()[0].second;
  EnqueueCommand enqueue = GoldenEnqueue(payload);
  enqueue.jobs[0].keep_seconds = 300;
  enqueue.jobs[0].max_delay = LogDuration::Seconds(60);
  Job job = GoldenJob();
  job.keep_seconds = 300;
  job.ending = Ending::kReplaced;
  job.note_bytes = 17;
  job.first_started = kNow;
  job.started = kNow + LogDuration::Seconds(1);
  const JobNote note = {kNow,   5,      ResultKind::kJson, "[1]", "host:7", "sms",
                        "acme", "june", JobId(51)};
  const auto bytes = [](CommandBody body) { return EncodeCommand({{}, std::move(body)}); };
  return {
      {"command.enqueue_kept", EncodeCommand({{}, enqueue}, {payload, payload})},
      {"command.delete_results", bytes(DeleteCommand{leases, {result, {}}, "host:7"})},
      {"command.delete_job_kept", bytes(DeleteJobCommand{{JobId(35)}, ReservedJobs::kCancel, 300})},
      {"command.touch_progress", bytes(TouchCommand{leases, {}, ProgressView{400'000, "row 2"}})},
      {"command.purge_finished", bytes(PurgeQueueCommand{"mail", kPurgeFinished})},
      {"command.complete_result",
       bytes(CompleteCommand{.held = leases[0], .result = result, .worker = "host:7"})},
      {"key.note", NoteRowKey(kShard, JobId(35))},
      {"row.note", EncodeNoteRow(note)},
      {"row.job_finished", EncodeJobRow(job)},
  };
}

Lines PushLines() {
  const auto at = [](uint64_t micros) { return LogTime::FromMicros(micros); };
  const std::string settings = EncodePushSettings(
      {.subscribers = {{"app", "http://localhost/", "", {{"X-A", "b"}}}, {"copy", "", "sms"}},
       .mode = PushMode::kUnicast,
       .ack_later = true,
       .ack_time = LogDuration::Micros(2),
       .timeout = LogDuration::Micros(3),
       .concurrency = 4,
       .secrets = {{"key", LogTime::FromMicros(5)}},
       .iron_project = "p",
       .iron_queue = "mail",
       .error_queue = "p.errors"});
  const std::string statuses = EncodePushStatuses(
      {7,
       {{"app", SubscriberState::kAccepted, 3, 2, 202, "ok", at(4), at(5), at(6), LeaseToken(9)}}});
  const std::string follow_up = EncodeAddressedJob("sms", {}, {{}, {}, "hello"}, JoinsBatch::kNo);
  const LeaseRef held = {JobId(35), LeaseToken(9)};
  QueueRecord queue;
  queue.push = MakePushRow(19, "settings");
  queue.options.max_jobs = 3;
  const auto bytes = [](CommandBody body) { return EncodeCommand({{}, std::move(body)}); };
  return {
      {"push.settings", settings},
      {"push.statuses", statuses},
      {"command.enqueue_existing", bytes(EnqueueCommand{"mail", {}, {}, Existence::kRequire})},
      {"command.touch_new_token", bytes(TouchCommand{{held}, {}, {}, true})},
      {"command.configure_queue",
       bytes(ConfigureQueueCommand{"mail", Presence::kPresent, queue.options, kFieldMaxJobs, 19,
                                   "settings"})},
      {"command.settle_push",
       bytes(SettlePushCommand{.held = held,
                               .revision = 2,
                               .step = PushStep::kDone,
                               .delay = LogDuration::Micros(3),
                               .statuses = "statuses",
                               .failure = {.message = "why"},
                               .result = {ResultKind::kJson, "[1]"},
                               .target = "app",
                               .follow_ups = {*DecodeAddressedJob(follow_up)}})},
      {"row.queue_push", EncodeQueueRow(queue)},
      {"row.note_statuses", EncodeNoteRow({.statuses = "statuses"})},
  };
}

Lines SeriesLines() {
  const RequestIdentity request = {
      .session = {}, .sequence = 300, .digest_low = 7, .lifetime = kSeriesLifetimeMax};
  return {
      {"command.enqueue_series", EncodeCommand({request, EnqueueCommand{"mail", {}}})},
      {"row.request_series", EncodeSmallRow(RequestRow{Outcome(), RequestShare(301), 300})},
  };
}

Lines RevisionAndLateCommands() {
  const LeaseRefs leases = {{JobId(35), LeaseToken(9)}};
  const QueueRevision revision(300);
  ReleaseCommand release;
  release.leases = leases;
  release.rule = LeaseRule::kLatest;
  const std::string addressed = EncodeAddressedJob("sms", {}, {{}, {}, "hello"}, JoinsBatch::kNo);
  const Arrival arrival = {.job = *DecodeAddressedJob(addressed), .existence = Existence::kRequire};
  const auto bytes = [](CommandBody body) { return EncodeCommand({{}, std::move(body)}); };
  return {
      {"command.enqueue_revision",
       bytes(EnqueueCommand{.queue = "mail", .jobs = {}, .revision = revision})},
      {"command.enqueue_typed",
       bytes(EnqueueCommand{.queue = "mail", .jobs = {}, .has_typed_payloads = true})},
      {"command.reserve_revision", bytes(ReserveCommand{{"mail"}, 1, {}, {}, revision})},
      {"command.reserve_noted", bytes(ReserveCommand{{"mail"}, 1, {}, {}, {}, true})},
      {"command.configure_revision",
       bytes(ConfigureQueueCommand{.queue = "mail", .revision = revision})},
      {"command.delete_late", bytes(DeleteCommand{.leases = leases, .rule = LeaseRule::kLatest})},
      {"command.release_late", bytes(release)},
      {"command.touch_late", bytes(TouchCommand{leases, {}, {}, false, LeaseRule::kLatest})},
      {"command.purge_keys", bytes(PurgeQueueCommand{"mail", 0xf, true})},
      {"command.move_renewing", bytes(MoveCommand{.queue = "mail", .renews = true})},
      {"command.move_existing",
       bytes(MoveCommand{.queue = "mail", .existence = Existence::kRequire})},
      {"command.deliver_existing", bytes(DeliverCommand{ShardId(2), kShard, 300, {arrival}})},
  };
}

Lines RevisionAndLateRows() {
  const auto at = [](uint64_t micros) { return LogTime::FromMicros(micros); };
  const JobOrigin origin = {.queue = "mail",
                            .first_job = JobId(35),
                            .first_created = at(1),
                            .earlier_attempts = 2,
                            .first_started = at(3)};
  PayloadView typed;
  typed.attributes = {{"n", "42", "Number"}, {"trace", "1"}};
  typed.body = "hello";
  std::string payload;
  AppendPayload(&payload, typed);
  Job job = GoldenJob();
  job.undelivered = 5;
  job.needs_target = true;
  QueueRecord queue;
  queue.changed = kNow;
  queue.keys_from = JobId(35);
  const std::string changed = EncodeQueueRow(queue);
  queue.options = ExampleOptions(kFirstLevelOptionFields | kFieldOf<&QueueOptions::labels>);
  return {
      {"payload.typed", payload},
      {"provenance.lineage", EncodeProvenance({.origin = origin})},
      {"provenance.envelope", EncodeProvenance({.envelope = {"app", "Root=1", "order-7"}})},
      {"row.job_undelivered", EncodeJobRow(job)},
      {"row.queue_changed", changed},
      // Logged commands hold revisions, so the way to compute them cannot change.
      {"revision", std::to_string(RevisionOf(queue).value())},
  };
}

Lines RequestContentRows() {
  JobSpec job;
  job.payload_size_bytes = 5;
  job.payload_digest = 300;
  Command enqueue = {{}, EnqueueCommand{.queue = "mail", .jobs = {job}}};
  enqueue.request.digest_low = 7;
  const uint64_t content = RequestContentOf(enqueue, kLevelOfRequestContents);
  return {{"row.request_content",
           EncodeSmallRow(RequestRow{Outcome(), RequestShare(301), 0, false, content})}};
}

// Rows that only a shard of a higher level writes, by their names. All others must be readable by
// the first release.
const std::map<std::string, FeatureLevel>& RowLevels() {
  static const auto* const kLevels =
      new std::map<std::string, FeatureLevel>{{"row.job_lost", kLevelOfLosses},
                                              {"row.holder_lost", kLevelOfLosses},
                                              {"row.globals_retry", kLevelOfDefaultRetry},
                                              {"key.failure", kLevelOfFailureRecords},
                                              {"row.failure", kLevelOfFailureRecords},
                                              {"row.job_failed", kLevelOfFailureRecords},
                                              {"row.request_share", kLevelOfRequestShares},
                                              {"row.request_series", kLevelOfRequestSeries},
                                              {"row.job_charged", kLevelOfExactReturns},
                                              {"row.holder_left", kLevelOfLeftHolders},
                                              {"payload.group", kLevelOfGroups},
                                              {"key.note", kLevelOfHistory},
                                              {"row.note", kLevelOfHistory},
                                              {"row.job_finished", kLevelOfHistory}};
  return *kLevels;
}

FeatureLevel LevelOfLine(const std::string& name, const std::string& bytes) {
  if (name.starts_with("command.")) return LevelOf(bytes);
  const auto row = RowLevels().find(name);
  return row == RowLevels().end() ? kFirstLevel : row->second;
}

std::string FileOf(FeatureLevel level) {
  return "server/engine/codec/testdata/golden_v" + std::to_string(level.value()) + ".txt";
}

std::map<std::string, std::string> ReadLines(const std::string& path) {
  std::map<std::string, std::string> lines;
  std::ifstream in(path);
  EXPECT_TRUE(in.good()) << path;
  std::string name;
  std::string hex;
  while (in >> name >> hex) lines[name] = hex;
  return lines;
}

Lines SlotCommands() {
  const LeaseRefs leases = {{JobId(35), LeaseToken(2)}};
  const Holder holder = {NodeId(1), 17, 400};
  const std::string job = EncodeAddressedJob("mail", JobSpec(), PayloadView());
  const std::string note =
      EncodeStep({.kind = StepKind::kNote, .name = "n", .received_ids = {"7"}});
  const std::string message = EncodeStep({.kind = StepKind::kMessage,
                                          .name = "m",
                                          .mark = OrEnqueueMark::kHasStartedJob,
                                          .or_enqueue = job});
  const CompleteCommand done = {.successor =
                                    SuccessorJob{DecodeAddressedJob(job).value(), {note, message}}};
  return {
      {"command.complete_successor", EncodeCommand({{}, done})},
      {"command.abandon", EncodeCommand({{}, AbandonCommand{leases, LogDuration::Seconds(30)}})},
      {"command.report", EncodeCommand({{}, ReportCommand{"mail", holder, {leases.front()}}})},
      {"command.bury_late", EncodeCommand({{}, BuryCommand{leases, {}, {}, LeaseRule::kLatest}})},
      {"command.notify_last", EncodeCommand({{}, NotifyHolderCommand{leases}})},
      {"command.notify_late", EncodeCommand({{}, NotifyHolderCommand{leases, holder}})}};
}

// What is written at each level is in that level's file, and nothing else is. The file of a
// released level never changes: a new line of level 1 means that a new command or field is not
// gated (queue/model/feature_level.h).
TEST(Golden, StoredBytesOfEachLevelHaveNotChanged) {
  std::map<FeatureLevel, std::map<std::string, std::string>> made;
  for (Lines (*part)() :
       {&Payloads, &Commands, &Rows, &Keys, &FailuresAndShares, &Level5Commands, &Level6,
        &GroupCommands, &HistoryLines, &SeriesLines, &RevisionAndLateCommands,
        &GoldenLevel7Commands, &GoldenLevel8Commands, &SlotCommands, &GoldenLevel10Commands}) {
    for (const auto& [name, bytes] : part()) made[LevelOfLine(name, bytes)][name] = Hex(bytes);
  }
  for (const auto& [name, bytes] : Level5Rows()) made[FeatureLevel(5)][name] = Hex(bytes);
  for (const auto& [name, bytes] : GroupRows()) made[kLevelOfGroups][name] = Hex(bytes);
  for (const auto& [name, bytes] : RevisionAndLateRows()) made[FeatureLevel(6)][name] = Hex(bytes);
  for (const auto& [name, bytes] : GoldenLevel7Rows(GoldenJob()))
    made[FeatureLevel(7)][name] = Hex(bytes);
  for (const auto& [name, bytes] : GoldenLevel8Rows(GoldenJob()))
    made[FeatureLevel(8)][name] = Hex(bytes);
  for (const auto& [name, bytes] : GoldenLevel10Rows(GoldenJob()))
    made[FeatureLevel(10)][name] = Hex(bytes);
  for (const auto& [name, bytes] : RequestContentRows())
    made[kLevelOfRequestContents][name] = Hex(bytes);
  for (const auto& [name, bytes] : OutboxRows()) made[kLevelOfOutbox][name] = Hex(bytes);
  for (const auto& [name, bytes] : OutboxCommands()) {
    made[name.starts_with("command.") ? LevelOf(bytes) : kLevelOfOutbox][name] = Hex(bytes);
  }
  for (const auto& [name, bytes] : PushLines()) {
    made[name.starts_with("command.") ? LevelOf(bytes) : kLevelOfPush][name] = Hex(bytes);
  }
  ForEachOption(kLaterOptionFields, [&](const auto& option) {
    QueueRecord queue;
    queue.options = ExampleOptions(option.field());
    const std::string name(option.name);
    const std::string put =
        EncodeCommand({{}, PutQueueOptionsCommand{"mail", queue.options, option.field()}});
    made[LevelOf(put)]["command.put_" + name] = Hex(put);
    made[option.level]["row.queue_" + name] = Hex(EncodeQueueRow(queue));
  });
  if (const char* directory = std::getenv("HOLDFAST_WRITE_GOLDEN"); directory != nullptr) {
    for (const auto& [level, lines] : made) {
      const std::string path = directory + ("/golden_v" + std::to_string(level.value())) + ".txt";
      std::ofstream out(path);
      for (const auto& [name, hex] : lines) out << name << ' ' << hex << '\n';
      ASSERT_TRUE(out.good()) << path;
    }
  }
  for (FeatureLevel level = kFirstLevel; level <= kNewestLevel;
       level = FeatureLevel(level.value() + 1)) {
    EXPECT_EQ(made[level], ReadLines(FileOf(level))) << "level " << level.value();
  }
}

}  // namespace
}  // namespace holdfast

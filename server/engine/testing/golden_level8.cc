#include "server/engine/testing/golden_level8.h"

#include <string>
#include <string_view>
#include <utility>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/naming_keys.h"
#include "queue/model/pending.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/inherited_ttl.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/codec/push_receipts.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {
namespace {

std::string GoldenReceiptProvenance() {
  Provenance provenance;
  AddPushReceipt("mail", {"c1", JobId(35)},
                 {.subscribers = {{.name = "app", .state = SubscriberState::kDone}}}, &provenance);
  return EncodeProvenance(provenance);
}

std::string GoldenInheritedTtl(const Provenance& provenance) {
  std::string bytes = EncodeProvenance(provenance);
  MarkInheritedTtl(&bytes);
  return bytes;
}

std::string GoldenDeliveryWith(std::string_view provenance) {
  PayloadView payload;
  payload.provenance = provenance;
  const std::string letter = EncodeAddressedJob("dead", JobSpec(), payload);
  const Arrival arrival = {.job = *DecodeAddressedJob(letter)};
  return EncodeCommand({{}, DeliverCommand{ShardId(2), ShardId(3), 300, {arrival}}});
}

void AddGoldenWaitCommands(GoldenLines* lines) {
  const auto add = [lines](const std::string& name, CommandBody body) {
    lines->emplace_back("command." + name, EncodeCommand({{}, std::move(body)}));
  };
  add("reserve_knowing_waits",
      ReserveCommand{.queues = {"mail"}, .holder = {}, .lease = {}, .knows_waits = true});
  add("kick_sleepers", KickCommand{.queue = "mail", .bound = 9, .takes_sleepers = true});
  const SuspensionWait wait = {3, 2, 1, LogTime::FromMicros(300), LogDuration::Seconds(1)};
  add("complete_wait", CompleteCommand{.mode = CompleteMode::kSuspend, .wait = wait});
  add("complete_progress",
      CompleteCommand{.mode = CompleteMode::kSuspend, .progress = ProgressView{500, "half"}});
  const std::string cancel = EncodeChild(JobRole::kCancel, "q", JobId(35), "a");
  add("continue_cancel", CompleteCommand{.mode = CompleteMode::kContinue,
                                         .follow_ups = {*DecodeAddressedJob(cancel)}});
  for (int kind = 6; kind <= 12; ++kind) {
    const std::string step = EncodeStep({.kind = static_cast<StepKind>(kind),
                                         .name = "a",
                                         .result = {ResultKind::kText, "v"},
                                         .failure = {.type = "E"},
                                         .delay = LogDuration::Seconds(1)});
    add("step_of_kind_" + std::to_string(kind),
        CompleteCommand{.mode = CompleteMode::kContinue, .steps = {step}});
  }
}

void AddGoldenMessageCommands(GoldenLines* lines) {
  const auto add = [lines](const char* name, const CommandBody& body) {
    lines->emplace_back(name, EncodeCommand({{}, body}));
  };
  const std::string addressed = EncodeAddressedJob("mail", {}, {});
  const AddressedJob job = DecodeAddressedJob(addressed).value();
  const ResultView data = {ResultKind::kJson, "7"};
  const std::string message =
      EncodeStep({.kind = StepKind::kMessage, .name = "paid", .result = data, .message_id = "e1"});
  const std::string restart = EncodeStep({.kind = StepKind::kRestart,
                                          .name = "restart",
                                          .result = data,
                                          .restarts = 2,
                                          .received_ids = {"e0"}});
  const std::string cleanup = EncodeStep(
      {.kind = StepKind::kOnAbort, .name = "on_abort", .digest = "d", .cleanup = addressed});
  const std::string reset = EncodeStep({.kind = StepKind::kReset, .name = "hotel"});
  const std::string end =
      EncodeStep({.kind = StepKind::kEnd, .name = "order", .ending = Ending::kFailed, .kept = ""});
  add("command.send", SendCommand{JobId(), "mail", "order-7", message, {job}});
  add("command.complete_unread", CompleteCommand{.seen_steps = 4, .unread = 1});
  add("command.restart",
      CompleteCommand{.mode = CompleteMode::kSuspend, .steps = {restart, message, cleanup}});
  add("command.kick_steps", KickJobsCommand{{JobId(35)}, {reset}, LeaseToken(9)});
  add("command.cancel_children_cleanup", CancelChildrenCommand{{JobId(35)}, {job}});
  add("command.cancel_children_wait", CancelChildrenCommand{.waits = {{JobId(35), 4, 2}}});
  add("command.deliver_kept_steps",
      DeliverCommand{.arrivals = {Arrival{.parent = JobId(35), .step = end, .kept_bytes = 0}}});
  add("command.deliver_inherited_steps",
      DeliverCommand{
          .arrivals = {Arrival{.job = job, .inherited = {{LogTime::FromMicros(5), reset}}}}});
}

// A command for each place where a dedup key can be.
GoldenLines GoldenKeyCommands() {
  JobSpec spec;
  spec.dedup_key = "order-7";
  spec.dedup_scope = DedupScope::kNaming;
  const std::string addressed = EncodeAddressedJob("q", spec, {}, JoinsBatch::kNo);
  const AddressedJob job = *DecodeAddressedJob(addressed);
  const std::string_view schedule = "\x03\x08\x01";
  const auto bytes = [](CommandBody body) { return EncodeCommand({{}, std::move(body)}); };
  return {
      {"command.enqueue_naming",
       EncodeCommand({{}, EnqueueCommand{"mail", {job.spec}}}, {job.payload})},
      {"command.on_success_naming",
       bytes(EnqueueCommand{"mail", {}, BatchChange{.name = "june", .on_success = addressed}})},
      {"command.on_end_naming",
       bytes(EnqueueCommand{"mail", {}, BatchChange{.name = "june", .on_end = addressed}})},
      {"command.complete_naming", bytes(CompleteCommand{.follow_ups = {job}})},
      {"command.settle_push_naming", bytes(SettlePushCommand{.follow_ups = {job}})},
      {"command.finish_batch_naming", bytes(FinishBatchCommand{.follow_ups = {job}})},
      {"command.deliver_naming",
       bytes(DeliverCommand{ShardId(2), ShardId(3), 300, {Arrival{.job = job}}})},
      {"command.put_schedule_naming",
       bytes(PutScheduleCommand{.queue = "mail", .name = "daily", .spec = schedule})},
      {"command.tick_naming",
       bytes(
           TickCommand{.queue = "mail", .name = "daily", .job = job.spec, .payload = job.payload})},
  };
}

}  // namespace

GoldenLines GoldenLevel8Commands() {
  GoldenLines lines = GoldenKeyCommands();
  lines.emplace_back("command.raise_level_to_8",
                     EncodeCommand({{}, RaiseLevelCommand{FeatureLevel(8)}}));
  lines.emplace_back(
      "command.enqueue_rejecting",
      EncodeCommand({.request = {}, .body = EnqueueCommand{"mail", {}}, .rejects = {.causes = 5}}));
  const UpdateGroupCommand cap = {"mail", "acme", kOverrideMaxJobs, {.max_jobs = 300}};
  lines.emplace_back("command.update_group_max_jobs", EncodeCommand({{}, cap}));
  const SettlePushCommand chained = {.is_unsent = true, .next = {JobId(35), LeaseToken(9)}};
  lines.emplace_back("command.settle_push_chained", EncodeCommand({{}, chained}));
  const std::string fixed_pace =
      EncodePushSettings({.timeout = LogDuration::Seconds(10), .pace = PushPace::kFixed});
  lines.emplace_back(
      "command.configure_fixed_pace",
      EncodeCommand({{}, ConfigureQueueCommand{.queue = "mail", .push = fixed_pace}}));
  lines.emplace_back("command.kick_jobs_dry_run",
                     EncodeCommand({.request = {},
                                    .body = KickJobsCommand{{JobId(35)}},
                                    .rejects = {.causes = 64, .is_dry_run = true}}));
  const MoveCommand move = {.queue = "mail",
                            .moves = {{JobId(35), "sms", "s", 3}, {JobId(36), "sms"}}};
  lines.emplace_back("command.move_statuses", EncodeCommand({{}, move}));
  lines.emplace_back("command.deliver_receipt", GoldenDeliveryWith(GoldenReceiptProvenance()));
  lines.emplace_back("command.deliver_inherited_ttl", GoldenDeliveryWith(GoldenInheritedTtl({})));
  const EnqueueCommand pending = {
      .queue = "mail", .jobs = {}, .pending = {LeaseToken(77), kPendingTimeoutDefault}};
  lines.emplace_back("command.enqueue_pending", EncodeCommand({{}, pending}));
  const SettlePendingCommand cancel = {{{JobId(35), LeaseToken(77)}}, PendingAction::kCancel};
  lines.emplace_back("command.settle_pending", EncodeCommand({{}, cancel}));
  const EnqueueCommand edit = {.queue = "mail", .jobs = {}, .edits = JobId(35)};
  lines.emplace_back("command.enqueue_edit", EncodeCommand({{}, edit}));
  AddGoldenWaitCommands(&lines);
  AddGoldenMessageCommands(&lines);
  return lines;
}

GoldenLines GoldenLevel8Rows(const Job& plain) {
  Job marked = plain;
  marked.flow = {
      .is_suspended = 1, .resends_children = 1, .has_kept_steps = 1, .unread_messages = 3};
  QueueRecord queue;
  queue.name = "mail";
  queue.flow.Mutable() = {.suspended = 4, .timed = 3, .set_aside = 2, .total_unread_messages = 1};
  Job named = plain;
  named.key_scope = DedupScope::kNaming;
  const DedupRecord key = {QueueId(2), "order-7", JobId(35), LogTime::Never(),
                           LogTime::FromMicros(1'764'000'000'000'000)};
  Job pending = plain;
  SetPending({LeaseToken(77), kPendingTimeoutDefault}, key.window_end, &pending);
  QueueRecord with_pending = queue;
  with_pending.flow.Mutable() = {.pending = 2, .pending_check = key.window_end};
  JobSpec parked;
  parked.dedup_key = key.key;
  parked.dedup_scope = DedupScope::kNaming;
  parked.on_repeat = OnRepeat::kReplace;
  parked.dedup_window = LogDuration::Seconds(5);
  parked.max_delay = LogDuration::Seconds(9);
  return {
      {"row.job_pending", EncodeJobRow(pending)},
      {"row.queue_pending", EncodeQueueRow(with_pending)},
      {"key.dedup_parked", DedupRowKey(ShardId(3), key.queue, ParkedKey(key.job, parked))},
      {"provenance.inherited_ttl", GoldenInheritedTtl({.predecessor = JobId(35)})},
      {"row.job_flow_marks", EncodeJobRow(marked)},
      {"row.queue_wait_counts", EncodeQueueRow(queue)},
      {"row.job_named", EncodeJobRow(named)},
      {"row.dedup_naming", EncodeDedupRow(key)},
      {"row.dedup_index_naming", EncodeDedupIndexRow(key.key, key.window_end)},
      {"key.dedup_last_alias",
       DedupRowKey(ShardId(3), key.queue, AliasOfKey(key.key, kAliasesMax - 1))},
      {"row.globals_token_floor",
       EncodeSmallRow(GlobalsRow{
           8, 100, 3, 6, key.window_end, Settings(), {}, 0, LeaseToken(uint64_t{1} << 32)})},
  };
}

}  // namespace holdfast

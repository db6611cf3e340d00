#include "server/engine/testing/golden_level7.h"

#include <string>
#include <utility>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/note_codec.h"
#include "server/engine/codec/place_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {
namespace {

constexpr ShardId kGoldenShard(3);
const LogTime kGoldenNow = LogTime::FromMicros(1'764'000'000'000'000);
const GroupOverrides kGoldenOverrides = {300, RateLimit{2, 3, kRatePeriodMin}, true, kGoldenNow};
constexpr ResultView kGoldenResult = {ResultKind::kJson, "[1]"};

GoldenLines CommandsBesideWorkflows() {
  const std::string addressed = EncodeAddressedJob("q", {}, {}, JoinsBatch::kNo);
  const AddressedJob job = *DecodeAddressedJob(addressed);
  const Arrival arrival = {.job = job, .is_retry = true};
  CompleteCommand many = {.held = {JobId(35), LeaseToken(9)}};
  many.follow_ups.resize(kFewFollowUpsMax + 1, job);
  const std::string push = EncodePushSettings(
      {.subscribers = {{"app", "http://localhost/", "", {}, {{"own", LogTime::FromMicros(5)}}},
                       {"copy", "", "sms"}},
       .timeout = LogDuration::Seconds(10),
       .secrets = {{"key"}},
       .send_attributes = true,
       .no_retry_statuses = {404, 410},
       .secret_per_subscriber = true});
  const auto bytes = [](CommandBody body) { return EncodeCommand({{}, std::move(body)}); };
  return {
      {"command.enqueue_strict",
       bytes(EnqueueCommand{"mail", {}, BatchChange{.name = "june", .strict = true}})},
      {"command.reserve_turn", bytes(ReserveCommand{{"mail", "sms"}, 1, {}, {}, {}, false, 300})},
      {"command.complete_many", bytes(many)},
      {"command.move_letters", bytes(MoveCommand{.queue = "mail",
                                                 .state = JobState::kBuried,
                                                 .moves = {{JobId(35), ""}},
                                                 .as_letters = true})},
      {"command.deliver_retry", bytes(DeliverCommand{ShardId(2), kGoldenShard, 300, {arrival}})},
      {"command.configure_push_options",
       bytes(ConfigureQueueCommand{.queue = "mail", .push = push})},
      {"command.retime_ttl", bytes(ConfigureQueueCommand{.queue = "mail", .retimes_ttl = true})},
      {"command.change_delay",
       bytes(ConfigureQueueCommand{.queue = "mail",
                                   .delay_change = DelayChange{.after = LogDuration::Seconds(1)}})},
      {"command.delete_issued",
       bytes(DeleteCommand{.leases = {{JobId(35), LeaseToken(2)}}, .rule = LeaseRule::kIssued})},
      {"command.enqueue_slot", EncodeCommand({{.session = {}, .digest_low = 7, .slot = {1, 2, 300}},
                                              EnqueueCommand{"mail", {}}})},
      {"command.discard", bytes(DiscardCommand{"mail", "sms", {JobId(35), JobId(51)}})},
      {"command.update_group", bytes(UpdateGroupCommand{"mail", "acme", 7, kGoldenOverrides})},
  };
}

GoldenLines RowsBesideWorkflows(const Job& plain) {
  const auto job_row = [&plain](void (*change)(Job&)) {
    Job job = plain;
    change(job);
    return EncodeJobRow(job);
  };
  QueueRecord queue;
  queue.flow.Mutable() = {1, 2, 3, 4, 5};
  QueueRecord retimed;
  const auto span = LogDuration::Micros;
  const auto at = LogTime::FromMicros;
  retimed.retiming.Mutable() = {JobId(1), span(2), span(3), at(4), JobId(5),
                                span(6),  span(7), at(8),   at(9), RetimingStage::kReady,
                                {10, 11}, at(12)};
  BatchRow batch = {.queue = "mail", .name = "june", .failed_members = 2, .stopping = 3};
  const std::string tied = EncodeSmallRow(batch);
  batch.is_strict = true;
  Outcome outcome;
  outcome.code = OutcomeCode::kInOtherBatch;
  outcome.items.emplace_back().is_cancelled = true;
  const JobNote note = {.follow_ups = {{"sms", 300, JobId(51), JobId(67)}, {"mail", 1}}};
  QueueRecord tenants;
  tenants.groups.Mutable() = {
      .groups = 9, .waiting = {0, 0, 0, 0, 0, 0, 0, 5}, .overridden = {1, 2, 3, 4}};
  GroupRecord group = {.name = "acme", .wait = GroupWait::kPaused};
  group.state.overrides.Mutable() = kGoldenOverrides;
  std::string group_row;
  AppendGroupRow(&group_row, group);
  return {
      {"row.group_overrides", group_row},
      {"row.queue_overrides", EncodeQueueRow(tenants)},
      {"provenance.predecessor", EncodeProvenance({.predecessor = JobId(35)})},
      {"row.job_awaits_outbox", job_row([](Job& job) { job.awaits_outbox = true; })},
      {"row.job_oversized", job_row([](Job& job) { job.is_oversized = true; })},
      {"row.job_cancelled", job_row([](Job& job) { job.is_cancelled = true; })},
      {"row.job_tie_failed", job_row([](Job& job) { job.tie = BatchTie::kFailed; })},
      {"row.job_tie_named", job_row([](Job& job) { job.tie = BatchTie::kNamed; })},
      {"row.job_tie_stopping", job_row([](Job& job) { job.tie = BatchTie::kStopping; })},
      {"row.queue_flow", EncodeQueueRow(queue)},
      {"row.queue_retiming", EncodeQueueRow(retimed)},
      {"row.job_own_ttl", job_row([](Job& job) { job.has_own_ttl = true; })},
      {"row.index_at_back", EncodeJobIndexRow({0, 99}, JobId(35))},
      {"row.batch_ties", tied},
      {"row.batch_strict", EncodeSmallRow(batch)},
      {"row.note_follow_ups", EncodeNoteRow(note)},
      {"row.request_slot", EncodeSmallRow(RequestRow{Outcome(), RequestShare(301), 300, true})},
      {"row.request_cancelled", EncodeSmallRow(RequestRow{outcome})},
  };
}

GoldenLines WorkflowCommands() {
  const auto child_bytes = [](JobRole role) { return EncodeChild(role, "sms", JobId(35), "a"); };
  const std::string child = child_bytes(JobRole::kChild);
  const std::string waiting = child_bytes(JobRole::kWaitingChild);
  const std::string cancel = child_bytes(JobRole::kCancel);
  const std::string step = EncodeStep({.kind = StepKind::kReset, .name = "a"});
  const LeaseRef held = {JobId(35), LeaseToken(9)};
  const OutboxEntryRef entry = {JobId(51), kGoldenNow};
  const ResultView for_parent = {ResultKind::kText, "x", true};
  const auto bytes = [](CommandBody body) { return EncodeCommand({{}, std::move(body)}); };
  const auto deliver = [&](const Arrival& arrival) {
    return bytes(DeliverCommand{ShardId(2), kGoldenShard, 300, {arrival}});
  };
  return {
      {"command.suspend", bytes(CompleteCommand{.held = held,
                                                .mode = CompleteMode::kSuspend,
                                                .follow_ups = {*DecodeAddressedJob(child),
                                                               *DecodeAddressedJob(waiting)},
                                                .steps = {step},
                                                .seen_steps = 300})},
      {"command.add_steps",
       bytes(CompleteCommand{.held = held, .mode = CompleteMode::kContinue, .steps = {step}})},
      {"command.complete_for_parent", bytes(CompleteCommand{.held = held, .result = for_parent})},
      {"command.delete_for_parent", bytes(DeleteCommand{{held}, {for_parent}})},
      {"command.settle_push_for_parent",
       bytes(SettlePushCommand{.held = held, .result = for_parent})},
      {"command.finish_job", bytes(DeleteJobCommand{.jobs = {JobId(35)}, .result = kGoldenResult})},
      {"command.deliver_child",
       deliver({.entry = entry, .job = *DecodeAddressedJob(child), .depth = 2})},
      {"command.deliver_cancel", deliver({.entry = entry, .job = *DecodeAddressedJob(cancel)})},
      {"command.deliver_result", deliver({.entry = entry, .parent = JobId(35), .step = step})},
      {"command.cancel_children",
       bytes(CancelChildrenCommand{{JobId(35), JobId(51)}, {*DecodeAddressedJob(cancel)}})},
  };
}

GoldenLines WorkflowRows(Job job) {
  job.part_of = BatchOrParent::OfParent(JobId(19));
  job.kin = {.steps = 300, .open_children = 2, .depth = 3, .has_strays = 1, .step_bytes = 9000};
  const std::string parent = EncodeJobRow(job);
  job.kin = {.depth = 1, .stays_buried = 1};
  job.travel = Travel::kResult;
  job.ending = Ending::kFailed;
  const std::string value = EncodeStep({.name = "a", .result = kGoldenResult});
  return {
      {"key.step", StepRowKey(kGoldenShard, JobId(35), 300)},
      {"provenance.step", EncodeProvenance({.step = "a"})},
      {"row.job_parent", parent},
      {"row.job_failed_child", EncodeJobRow(job)},
      {"row.step", EncodeStepRow({kGoldenNow, value})},
      {"step.call",
       EncodeStep({.kind = StepKind::kCall, .name = "a", .queue = "sms", .digest = "d"})},
      {"step.end", EncodeStep({.kind = StepKind::kEnd,
                               .name = "a",
                               .result = kGoldenResult,
                               .child = JobId(51),
                               .ending = Ending::kFailed,
                               .failure = {"Timeout", "no answer", "send:12", "host:7"}})},
      {"step.sleep",
       EncodeStep({.kind = StepKind::kSleep, .name = "a", .delay = LogDuration::Seconds(1)})},
  };
}

GoldenLines JoinedLines(GoldenLines first, const GoldenLines& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

}  // namespace

GoldenLines GoldenLevel7Commands() {
  return JoinedLines(CommandsBesideWorkflows(), WorkflowCommands());
}

GoldenLines GoldenLevel7Rows(const Job& plain) {
  return JoinedLines(RowsBesideWorkflows(plain), WorkflowRows(plain));
}

}  // namespace holdfast

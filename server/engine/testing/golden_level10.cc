#include "server/engine/testing/golden_level10.h"

#include <string>
#include <utility>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/option_table.h"
#include "queue/model/request_content.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/outcome_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {
namespace {

std::string GoldenGuardedEnqueue(Rejections guards, const JobSpec& spec = {}) {
  EnqueueEncoder encoder({.session = {}, .digest_high = 1, .digest_low = 2}, "mail", 0);
  encoder.Add(spec, {.attributes = {{"traceparent", "t"}}, .dedup_key = {}, .body = "body"});
  encoder.Reject(guards);
  return std::move(encoder).Finish();
}

std::string GoldenOutcomeBytes(const Outcome& outcome) {
  std::string bytes;
  AppendOutcome(&bytes, outcome);
  return bytes;
}

}  // namespace

GoldenLines GoldenLevel10Commands() {
  GoldenLines lines;
  const auto add = [&lines](const std::string& name, CommandBody body) {
    lines.emplace_back("command." + name, EncodeCommand({{}, std::move(body)}));
  };
  const LeaseRefs leases = {{JobId(35), LeaseToken(2)}};
  add("delete_lapsed", DeleteCommand{.leases = leases, .accepts_lapsed = true});
  add("reserve_deferring_letters",
      ReserveCommand{.queues = {"mail"}, .holder = {}, .lease = {}, .defers_letters = true});
  add("complete_exhausted",
      CompleteCommand{.held = leases[0], .mode = CompleteMode::kBury, .is_exhausted = true});
  add("release_backing_off", ReleaseCommand{.leases = leases, .backs_off = true});
  add("bury_exhausted", BuryCommand{.leases = leases, .is_exhausted = true});
  add("kick_skipping_doubles", KickCommand{.queue = "mail", .bound = 9, .skips_doubles = true});
  add("kick_jobs_skipping_doubles", KickJobsCommand{.jobs = {JobId(35)}, .skips_doubles = true});
  add("end_holds", PauseQueueCommand{.queue = "mail", .ends_only_holds = true});
  add("purge_awaiting_leases", PurgeQueueCommand{.queue = "mail", .awaits_leases = true});
  add("purge_rejecting_waiting",
      PurgeQueueCommand{.queue = "mail", .states = 2, .rejects_waiting = true});
  const std::string message = EncodeStep({.kind = StepKind::kMessage,
                                          .name = "paid",
                                          .result = {.kind = ResultKind::kJson, .value = "7"},
                                          .message_id = "e1"});
  add("send_rejecting_missing",
      SendCommand{.queue = "mail", .key = "k", .step = message, .rejects_missing = true});
  add("configure_extending_ttl", ConfigureQueueCommand{.queue = "mail", .extends_ttl = true});
  add("update_group_keeping_order",
      UpdateGroupCommand{.queue = "mail", .group = "g", .keeps_order = true});
  PutQueueOptionsCommand put = {"mail", {}, kFieldOf<&QueueOptions::cancel_mode>};
  put.options.cancel_mode = CancelMode::kNow;
  add("put_cancel_mode_now", put);
  add("raise_level_10", RaiseLevelCommand{FeatureLevel(10)});

  const RequestIdentity hour = {
      .session = {}, .digest_high = 1, .digest_low = 2, .lifetime = LogDuration::Seconds(3600)};
  lines.emplace_back("command.long_lifetime", EncodeCommand({hour, DeleteCommand{leases}}));
  lines.emplace_back("command.enqueue_guarded", GoldenGuardedEnqueue({.is_guarded = true}));
  lines.emplace_back("command.enqueue_whole", GoldenGuardedEnqueue({.is_whole = true}));
  lines.emplace_back("command.enqueue_accepting",
                     GoldenGuardedEnqueue({.causes = 4, .is_guarded = true, .accepted = 1 << 14}));
  JobSpec restored;
  restored.restore_key = "r";
  lines.emplace_back("command.enqueue_restored", GoldenGuardedEnqueue({}, restored));
  JobSpec least;
  least.dedup_window = LogDuration::Seconds(300);
  least.or_queue_window = true;
  lines.emplace_back("command.enqueue_least_window", GoldenGuardedEnqueue({}, least));

  Holder call = {NodeId(3), Holder::OutlivingIncarnation(1), 7};
  call.GiveSlots();
  const LogDuration time = LogDuration::Seconds(30);
  add("abandon_arrived", AbandonCommand{leases, time, call, /*has_arrived=*/true});
  add("adopt_or_lease",
      AdoptCommand{.leases = leases, .holder = call, .run = time, .or_lease = true});
  add("adopt_only_own",
      AdoptCommand{.leases = leases, .holder = call, .run = time, .only_own = true});
  add("report_takeover", ReportCommand{"mail", call, {leases.front()}});
  return lines;
}

GoldenLines GoldenLevel10Rows(const Job& plain) {
  Job lapsed = plain;
  lapsed.has_lapsed = true;
  Job deferring = plain;
  deferring.defers_letter = true;
  Job arrived = plain;
  arrived.state = JobState::kReserved;
  arrived.has_arrived = true;
  QueueRecord extending;
  extending.retiming.Mutable().only_extends = true;
  QueueRecord cancelling;
  cancelling.options.cancel_mode = CancelMode::kNow;
  const DedupRecord held = {QueueId(1), "k", JobId(35), LogTime::Never(), LogTime::FromMicros(300),
                            {5, 1, 0}};
  const DedupRecord cancelled = {QueueId(1), "k",      JobId(35), LogTime::FromMicros(300),
                                 {},         {0, 0, 1}};
  DedupRecord unfinished = cancelled;
  unfinished.note = {.content = 2, .left_unfinished = 1};
  const std::string enqueue = GoldenGuardedEnqueue({.is_guarded = true});
  const uint64_t content = RequestContentOf(DecodeCommand(enqueue).value().command, kLevelOfGuards);
  Outcome guarded;
  guarded.items.push_back(GuardedItem(WarningCause::kDuplicateOfCancelledJob));
  Outcome never_fits;
  never_fits.code = OutcomeCode::kNeverFits;
  Outcome reused;
  reused.code = OutcomeCode::kRequestIdReused;
  return {
      {"row.job_lapsed", EncodeJobRow(lapsed)},
      {"row.job_deferring_letter", EncodeJobRow(deferring)},
      {"row.job_arrived", EncodeJobRow(arrived)},
      {"row.queue_extending_ttl", EncodeQueueRow(extending)},
      {"row.queue_cancel_mode_now", EncodeQueueRow(cancelling)},
      {"row.dedup_content", EncodeDedupRow(held)},
      {"row.dedup_cancelled", EncodeDedupRow(cancelled)},
      {"row.dedup_unfinished", EncodeDedupRow(unfinished)},
      {"row.dedup_index_content", EncodeDedupIndexRow(held.key, held.window_end, held.note)},
      {"row.batch_strict_by_default",
       EncodeSmallRow(BatchRow{.is_strict = true, .is_strict_by_default = true})},
      {"row.request_guarded", EncodeSmallRow(RequestRow{{}, RequestShare(), 0, false, content})},
      {"provenance.restore_key", EncodeProvenance({.envelope = {.restore_key = "r"}})},
      {"outcome.guarded", GoldenOutcomeBytes(guarded)},
      {"outcome.never_fits", GoldenOutcomeBytes(never_fits)},
      {"outcome.request_id_reused", GoldenOutcomeBytes(reused)}};
}

}  // namespace holdfast

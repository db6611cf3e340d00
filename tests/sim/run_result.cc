#include "tests/sim/run_result.h"

#include <algorithm>
#include <utility>

namespace holdfast::sim {
namespace {

struct Column {
  const char* name;
  uint64_t RunStats::*value;
};

// Those that add up, in the order of the summary.
constexpr Column kColumns[] = {
    {"runs", &RunStats::runs},
    {"steps", &RunStats::steps},
    {"commits", &RunStats::commits},
    {"acknowledged", &RunStats::acknowledged},
    {"reads", &RunStats::reads},
    {"leader changes", &RunStats::leader_changes},
    {"crashes", &RunStats::crashes},
    {"lost writes", &RunStats::lost_writes},
    {"torn writes", &RunStats::torn_writes},
    {"failed writes", &RunStats::failed_writes},
    {"wiped disks", &RunStats::wiped_disks},
    {"pauses", &RunStats::pauses},
    {"partitions", &RunStats::partitions},
    {"messages", &RunStats::messages},
    {"lost", &RunStats::lost},
    {"duplicated", &RunStats::duplicated},
    {"truncations", &RunStats::truncations},
    {"snapshots", &RunStats::snapshots},
    {"log cuts", &RunStats::log_cuts},
    {"member changes", &RunStats::member_changes},
    {"transfers", &RunStats::transfers},
    {"clock steps", &RunStats::clock_steps},
    {"reboots", &RunStats::reboots},
    {"rate-limited hand-outs", &RunStats::limited_hand_outs},
    {"unique enqueues", &RunStats::unique_enqueues},
    {"hand-outs in turn", &RunStats::group_hand_outs},
    {"ticks", &RunStats::ticks},
    {"missed ticks", &RunStats::missed_ticks},
    {"Completes", &RunStats::completes},
    {"late Completes", &RunStats::late_completes},
    {"jobs finished after a lapse", &RunStats::lapsed_finishes},
    {"repeated Completes", &RunStats::repeated_completes},
    {"refusals of a full outbox", &RunStats::outbox_refusals},
    {"moves", &RunStats::moves},
    {"dead letters", &RunStats::letters},
    {"letters that died again", &RunStats::buried_letters},
    {"arrivals", &RunStats::arrivals},
    {"outbox entries refused", &RunStats::refused_entries},
    {"targets blocked to the end", &RunStats::blocked_targets},
    {"batches", &RunStats::batches},
    {"follow-ups of batches", &RunStats::batch_follow_ups},
    {"backups", &RunStats::backups},
    {"jobs in backups", &RunStats::backed_up_jobs},
    {"outbox entries in backups", &RunStats::backed_up_entries},
    {"letters that waited for room", &RunStats::waiting_letters},
    {"oversized arrivals", &RunStats::oversized_arrivals},
    {"own follow-ups past a full outbox", &RunStats::own_follow_ups},
    {"outbox entries deleted", &RunStats::discards},
    {"duplicates adopted", &RunStats::adoptions},
    {"members kicked", &RunStats::kicked_members},
    {"cancels that waited", &RunStats::slow_cancels},
    {"retries moved", &RunStats::moved_retries},
    {"exchanges on a full disk", &RunStats::disk_exchanges},
    {"exchanges at a quota", &RunStats::quota_exchanges},
    {"runs that drained at their limits", &RunStats::drained_runs},
    {"jobs in waits that need an operator", &RunStats::lasting_waits},
    {"outbox entries stuck for a minute", &RunStats::stuck_lanes},
    {"waits explained", &RunStats::explained_waits},
    {"records", &RunStats::records},
    {"records expired", &RunStats::expired_records},
    {"records over a limit", &RunStats::trimmed_records},
    {"records read", &RunStats::records_read},
    {"records turned on by a repeat", &RunStats::records_turned_on},
    {"late results", &RunStats::late_results},
    {"longest delays reached", &RunStats::longest_delays},
    {"edits", &RunStats::edits},
    {"waits answered", &RunStats::answered_waits},
    {"waits ended by progress", &RunStats::progress_waits},
    {"waits that outlasted an election", &RunStats::waits_over_elections},
    {"pushes", &RunStats::pushes},
    {"pushed jobs done", &RunStats::pushed_jobs},
    {"pushed jobs given up", &RunStats::pushes_given_up},
    {"successes repeated", &RunStats::repeated_pushes},
    {"pushes in strict groups", &RunStats::ordered_pushes},
    {"copies for subscribers", &RunStats::pushed_copies},
    {"holds of subscribers", &RunStats::push_holds},
    {"pushes acknowledged", &RunStats::push_acknowledgements},
    {"acknowledgements refused", &RunStats::refused_acknowledgements},
    {"acknowledgements missed", &RunStats::lapsed_acknowledgements},
    {"conflicts over statuses", &RunStats::status_conflicts},
    {"statuses read", &RunStats::statuses_read},
    {"graceful stops", &RunStats::graceful_stops},
    {"delays changed while waiting", &RunStats::changed_delays},
    {"hand-outs after a redrive", &RunStats::redriven_hand_outs},
    {"jobs sent to the back", &RunStats::jobs_sent_back},
    {"noisy groups passed", &RunStats::noisy_groups_passed},
    {"deletes with an earlier token", &RunStats::earlier_token_deletes},
    {"tokens refused", &RunStats::refused_tokens},
    {"jobs saved by a retention", &RunStats::jobs_kept_longer},
    {"jobs ended by a retention", &RunStats::jobs_expired_sooner},
    {"reserves while a retention changed", &RunStats::reserves_during_changes},
    {"suspensions", &RunStats::suspensions},
    {"stale suspensions", &RunStats::stale_suspensions},
    {"children", &RunStats::children},
    {"children sent again", &RunStats::resent_children},
    {"stray ends", &RunStats::stray_ends},
    {"children cancelled by parents", &RunStats::cancelled_children},
    {"approvals", &RunStats::approvals},
    {"calls reset", &RunStats::resets},
    {"steps after their lease", &RunStats::late_steps},
    {"roots evaluated", &RunStats::evaluated_roots},
    {"failures caught", &RunStats::caught_failures},
    {"results lost to a full disk", &RunStats::lost_results},
    {"transfers lost", &RunStats::lost_transfers},
    {"steps in backups", &RunStats::stored_steps},
    {"wakes by rows", &RunStats::row_wakes},
    {"timers fired", &RunStats::fired_timers},
    {"stale waits", &RunStats::stale_waits},
    {"losers cancelled", &RunStats::cancelled_losers},
    {"children of running jobs", &RunStats::early_children},
    {"messages received", &RunStats::received_messages},
    {"ends that missed a row", &RunStats::missed_messages},
    {"workflows restarted", &RunStats::workflow_restarts},
    {"cleanups", &RunStats::cleanups},
    {"ends that awaited descendants", &RunStats::awaited_descendants},
    {"steps inherited", &RunStats::inherited_steps},
    {"steps kicked", &RunStats::kicked_steps},
    {"jobs set aside", &RunStats::jobs_set_aside},
    {"sleepers skipped", &RunStats::skipped_sleepers},
    {"pending jobs renewed", &RunStats::pending_renewals},
    {"pending jobs released", &RunStats::pending_releases},
    {"pending jobs cancelled", &RunStats::pending_cancels},
    {"pending jobs timed out", &RunStats::pending_timeouts},
    {"pending jobs with a taken key", &RunStats::pending_repeats},
    {"leases adopted from open calls", &RunStats::adoptions_first},
    {"abandoned leases adopted", &RunStats::adoptions_after_cancel},
    {"reported leases adopted", &RunStats::adoptions_after_report},
    {"abandoned leases reported", &RunStats::reports_after_cancel},
    {"lapsed leases resumed", &RunStats::resumed_leases},
    {"unnamed jobs returned", &RunStats::unnamed_returns},
    {"leases named by late commands", &RunStats::late_commands},
    {"placement tables", &RunStats::tables},
    {"replicas moved", &RunStats::replica_moves},
    {"moves cancelled", &RunStats::cancelled_moves},
    {"replicas dropped", &RunStats::drops},
    {"replicas returned", &RunStats::returns},
    {"crashes at a chosen step", &RunStats::trapped_crashes},
    {"nodes declared lost", &RunStats::lost_nodes},
    {"calls in calm", &RunStats::calm_calls},
    {"ended leases heard", &RunStats::lease_notices},
    {"nodes sick for good", &RunStats::sick_nodes},
    {"shards stopped for good", &RunStats::stopped_shards},
    {"batches, ticks and pushes beside them", &RunStats::chores},
    {"acknowledgements on protected standbys", &RunStats::protected_acknowledgements},
    {"gaps on unprotected ones", &RunStats::unprotected_gaps},
    {"lags compared", &RunStats::standby_lags},
    {"barriers probed", &RunStats::standby_barriers},
    {"transfers timed", &RunStats::timed_transfers},
    {"transfers past a dead standby", &RunStats::skipping_transfers},
    {"calls faster than a standby", &RunStats::local_calls},
    {"standbys protected at the end", &RunStats::protected_standbys},
    {"switch-overs", &RunStats::switch_overs},
    {"calls timed in them", &RunStats::switch_over_calls},
    {"hand-overs timed in them", &RunStats::far_hand_overs},
    {"starts after a failover", &RunStats::held_starts},
    {"nodes fenced", &RunStats::fenced_nodes},
    {"rejections by other clusters", &RunStats::false_fences},
};

std::string WithCommas(uint64_t n) {
  std::string digits = std::to_string(n);
  for (int at = static_cast<int>(digits.size()) - 3; at > 0; at -= 3) {
    digits.insert(static_cast<size_t>(at), ",");
  }
  return digits;
}

}  // namespace

void RunStats::Add(const RunStats& other) {
  for (const Column& column : kColumns) this->*column.value += other.*column.value;
  simulated_micros += other.simulated_micros;
  heal_micros += other.heal_micros;
  heal_micros_max = std::max(heal_micros_max, other.heal_micros_max);
}

std::string Describe(const RunStats& stats) {
  std::string text;
  for (const Column& column : kColumns) {
    if (stats.*column.value == 0) continue;
    if (!text.empty()) text += ", ";
    text += WithCommas(stats.*column.value) + " " + column.name;
  }
  const uint64_t runs = std::max<uint64_t>(stats.runs, 1);
  text += "; " + WithCommas(stats.simulated_micros / 1'000'000) + " s simulated";
  text += "; healed in " + WithCommas(stats.heal_micros / runs / 1000) + " ms on average, " +
          WithCommas(stats.heal_micros_max / 1000) + " ms at most";
  return text;
}

}  // namespace holdfast::sim

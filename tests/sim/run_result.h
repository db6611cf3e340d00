// What a run found, and what happened in it.
//
// Plain values.

#ifndef HOLDFAST_TESTS_SIM_RUN_RESULT_H_
#define HOLDFAST_TESTS_SIM_RUN_RESULT_H_

#include <cstdint>
#include <optional>
#include <string>

namespace holdfast::sim {

// How often each thing happened: that a run without violations is worth something.
struct RunStats {
  uint64_t runs = 0;
  uint64_t steps = 0;
  uint64_t simulated_micros = 0;
  uint64_t messages = 0;
  uint64_t lost = 0;
  uint64_t duplicated = 0;
  uint64_t commits = 0;  // entries, each counted once
  uint64_t acknowledged = 0;
  uint64_t reads = 0;
  uint64_t leader_changes = 0;
  uint64_t crashes = 0;
  uint64_t pauses = 0;
  uint64_t partitions = 0;
  uint64_t lost_writes = 0;  // writes under way that a crash dropped
  uint64_t torn_writes = 0;
  uint64_t failed_writes = 0;
  uint64_t wiped_disks = 0;
  uint64_t truncations = 0;
  uint64_t snapshots = 0;
  uint64_t log_cuts = 0;
  uint64_t member_changes = 0;
  uint64_t transfers = 0;
  uint64_t clock_steps = 0;
  uint64_t reboots = 0;
  uint64_t limited_hand_outs = 0;
  uint64_t unique_enqueues = 0;
  uint64_t group_hand_outs = 0;
  uint64_t ticks = 0;
  uint64_t missed_ticks = 0;
  uint64_t completes = 0;
  uint64_t late_completes = 0;
  uint64_t lapsed_finishes = 0;
  uint64_t repeated_completes = 0;
  uint64_t outbox_refusals = 0;
  uint64_t moves = 0;
  uint64_t letters = 0;
  uint64_t buried_letters = 0;
  uint64_t arrivals = 0;
  uint64_t refused_entries = 0;
  uint64_t blocked_targets = 0;
  uint64_t batches = 0;
  uint64_t batch_follow_ups = 0;
  uint64_t backups = 0;
  uint64_t backed_up_jobs = 0;
  uint64_t backed_up_entries = 0;
  uint64_t waiting_letters = 0;
  uint64_t oversized_arrivals = 0;
  uint64_t own_follow_ups = 0;
  uint64_t discards = 0;
  uint64_t adoptions = 0;
  uint64_t kicked_members = 0;
  uint64_t slow_cancels = 0;
  uint64_t moved_retries = 0;
  uint64_t disk_exchanges = 0;
  uint64_t quota_exchanges = 0;
  uint64_t drained_runs = 0;
  uint64_t lasting_waits = 0;
  uint64_t stuck_lanes = 0;
  uint64_t explained_waits = 0;
  uint64_t records = 0;
  uint64_t expired_records = 0;
  uint64_t trimmed_records = 0;
  uint64_t records_read = 0;
  uint64_t records_turned_on = 0;
  uint64_t late_results = 0;
  uint64_t longest_delays = 0;
  uint64_t edits = 0;
  uint64_t answered_waits = 0;
  uint64_t progress_waits = 0;
  uint64_t waits_over_elections = 0;
  uint64_t pushes = 0;
  uint64_t pushed_jobs = 0;
  uint64_t pushes_given_up = 0;
  uint64_t repeated_pushes = 0;
  uint64_t ordered_pushes = 0;
  uint64_t pushed_copies = 0;
  uint64_t push_holds = 0;
  uint64_t push_acknowledgements = 0;
  uint64_t refused_acknowledgements = 0;
  uint64_t lapsed_acknowledgements = 0;
  uint64_t status_conflicts = 0;
  uint64_t statuses_read = 0;
  uint64_t graceful_stops = 0;
  uint64_t changed_delays = 0;
  uint64_t redriven_hand_outs = 0;
  uint64_t jobs_sent_back = 0;
  uint64_t noisy_groups_passed = 0;
  uint64_t earlier_token_deletes = 0;
  uint64_t refused_tokens = 0;
  uint64_t jobs_kept_longer = 0;
  uint64_t jobs_expired_sooner = 0;
  uint64_t reserves_during_changes = 0;
  uint64_t suspensions = 0;
  uint64_t stale_suspensions = 0;
  uint64_t children = 0;
  uint64_t resent_children = 0;
  uint64_t stray_ends = 0;
  uint64_t cancelled_children = 0;
  uint64_t approvals = 0;
  uint64_t resets = 0;
  uint64_t late_steps = 0;
  uint64_t evaluated_roots = 0;
  uint64_t caught_failures = 0;
  uint64_t lost_results = 0;
  uint64_t lost_transfers = 0;
  uint64_t stored_steps = 0;
  uint64_t row_wakes = 0;
  uint64_t fired_timers = 0;
  uint64_t stale_waits = 0;
  uint64_t cancelled_losers = 0;
  uint64_t early_children = 0;
  uint64_t received_messages = 0;
  uint64_t missed_messages = 0;
  uint64_t workflow_restarts = 0;
  uint64_t cleanups = 0;
  uint64_t awaited_descendants = 0;
  uint64_t inherited_steps = 0;
  uint64_t kicked_steps = 0;
  uint64_t jobs_set_aside = 0;
  uint64_t skipped_sleepers = 0;
  uint64_t pending_renewals = 0;
  uint64_t pending_releases = 0;
  uint64_t pending_cancels = 0;
  uint64_t pending_timeouts = 0;
  uint64_t pending_repeats = 0;
  uint64_t adoptions_first = 0;
  uint64_t adoptions_after_cancel = 0;
  uint64_t adoptions_after_report = 0;
  uint64_t reports_after_cancel = 0;
  uint64_t resumed_leases = 0;
  uint64_t unnamed_returns = 0;
  uint64_t late_commands = 0;
  uint64_t tables = 0;
  uint64_t replica_moves = 0;
  uint64_t cancelled_moves = 0;
  uint64_t drops = 0;
  uint64_t returns = 0;
  uint64_t trapped_crashes = 0;
  uint64_t lost_nodes = 0;
  uint64_t calm_calls = 0;
  uint64_t lease_notices = 0;
  uint64_t sick_nodes = 0;
  uint64_t stopped_shards = 0;
  uint64_t chores = 0;
  uint64_t protected_acknowledgements = 0;
  uint64_t unprotected_gaps = 0;
  uint64_t standby_lags = 0;
  uint64_t standby_barriers = 0;
  uint64_t timed_transfers = 0;
  uint64_t skipping_transfers = 0;
  uint64_t local_calls = 0;
  uint64_t protected_standbys = 0;
  uint64_t switch_overs = 0;
  uint64_t switch_over_calls = 0;
  uint64_t far_hand_overs = 0;
  uint64_t held_starts = 0;
  uint64_t fenced_nodes = 0;
  uint64_t false_fences = 0;
  uint64_t heal_micros = 0;      // the sum, and the longest, of the time from healing to progress
  uint64_t heal_micros_max = 0;  // of one run

  void Add(const RunStats& other);
};

// The summary line's text: "412 runs, 1,204,511 steps, ...".
std::string Describe(const RunStats& stats);

struct Violation {
  std::string rule;  // short and fixed: runs with the same rule failed the same way
  std::string what;
};

struct RunResult {
  std::optional<Violation> violation;
  RunStats stats;
  uint64_t hash = 0;  // of everything that happened, in order
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_RUN_RESULT_H_

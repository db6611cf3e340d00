// Every profile, over seeds: no promise is broken, and the faults that it is for have happened.
//
// HOLDFAST_SEEDS=A..B chooses the seeds. What is found is printed with the command that shows it.

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "gtest/gtest.h"
#include "tests/sim/profile.h"
#include "tests/sim/run.h"
#include "tests/sim/run_result.h"
#include "tests/sim/seed_pool.h"

namespace holdfast::sim {
namespace {

constexpr unsigned kJobs = 2;

// The workloads with features need more seeds, until their rare cases have happened.
uint64_t SeedsByDefault(Workload workload) {
  if (workload == Workload::kJobs || workload == Workload::kStories ||
      workload == Workload::kMessages || workload == Workload::kTopics ||
      workload == Workload::kPending || workload == Workload::kTakeovers)
    return 40;
  return workload == Workload::kPush || workload == Workload::kPipelines ? 60 : 150;
}

SeedRange SeedsToRun(const Profile& profile) {
  SeedRange seeds{1, SeedsByDefault(profile.workload)};
  const char* const text = std::getenv("HOLDFAST_SEEDS");
  if (text != nullptr && *text != '\0') {
    EXPECT_TRUE(ParseSeeds(text, &seeds)) << text;
  }
  return seeds;
}

class Sim : public ::testing::TestWithParam<Profile> {};

// What TravelJudge has judged.
void ExpectTravel(const RunStats& stats) {
  for (const uint64_t common :
       {stats.completes, stats.moves, stats.letters, stats.arrivals, stats.batches,
        stats.batch_follow_ups, stats.backups, stats.backed_up_jobs}) {
    EXPECT_GT(common, stats.runs);
  }
  for (const uint64_t rare : {stats.late_completes, stats.lapsed_finishes, stats.repeated_completes,
                              stats.outbox_refusals, stats.buried_letters, stats.refused_entries,
                              stats.blocked_targets, stats.backed_up_entries, stats.snapshots}) {
    EXPECT_GT(rare, 0u);
  }
}

// What the judges of pipelines have seen.
void ExpectPipelines(const RunStats& stats) {
  for (const uint64_t common :
       {stats.completes, stats.arrivals, stats.letters, stats.refused_entries,
        stats.waiting_letters, stats.lasting_waits, stats.explained_waits}) {
    EXPECT_GT(common, stats.runs);
  }
  for (const uint64_t rare :
       {stats.oversized_arrivals, stats.own_follow_ups, stats.discards, stats.adoptions,
        stats.kicked_members, stats.slow_cancels, stats.moved_retries, stats.disk_exchanges,
        stats.quota_exchanges, stats.drained_runs, stats.batch_follow_ups}) {
    EXPECT_GT(rare, 0u);
  }
}

// What HistoryTrial has judged.
void ExpectHistory(const RunStats& stats) {
  for (const uint64_t common :
       {stats.records, stats.expired_records, stats.trimmed_records, stats.records_read,
        stats.answered_waits, stats.waits_over_elections}) {
    EXPECT_GT(common, stats.runs);
  }
  for (const uint64_t rare : {stats.records_turned_on, stats.late_results, stats.longest_delays,
                              stats.edits, stats.progress_waits, stats.snapshots}) {
    EXPECT_GT(rare, 0u);
  }
}

// What the judges of pushes have seen.
void ExpectPush(const RunStats& stats) {
  for (const uint64_t common :
       {stats.pushes, stats.pushed_jobs, stats.pushes_given_up, stats.ordered_pushes,
        stats.pushed_copies, stats.push_holds, stats.push_acknowledgements, stats.statuses_read,
        stats.limited_hand_outs}) {
    EXPECT_GT(common, stats.runs);
  }
  for (const uint64_t rare :
       {stats.repeated_pushes, stats.refused_acknowledgements, stats.lapsed_acknowledgements,
        stats.status_conflicts, stats.graceful_stops, stats.moves, stats.snapshots}) {
    EXPECT_GT(rare, 0u);
  }
}

// What the judges of topics have seen.
void ExpectTopics(const RunStats& stats) {
  for (const uint64_t common :
       {stats.pushed_jobs, stats.pushed_copies, stats.ordered_pushes, stats.letters, stats.moves}) {
    EXPECT_GT(common, stats.runs);
  }
  EXPECT_GT(stats.pushes, 0u);
  EXPECT_GT(stats.push_holds, 0u);
}

// What the judges of messages/ have seen.
void ExpectMessages(const RunStats& stats) {
  for (const uint64_t common :
       {stats.group_hand_outs, stats.letters, stats.waiting_letters, stats.moves,
        stats.changed_delays, stats.redriven_hand_outs, stats.jobs_sent_back,
        stats.noisy_groups_passed, stats.earlier_token_deletes, stats.refused_tokens,
        stats.jobs_kept_longer, stats.jobs_expired_sooner}) {
    EXPECT_GT(common, stats.runs);
  }
  for (const uint64_t rare : {stats.reserves_during_changes, stats.snapshots}) EXPECT_GT(rare, 0u);
}

void ExpectPending(const RunStats& stats) {
  for (const uint64_t common :
       {stats.pending_renewals, stats.pending_releases, stats.pending_cancels,
        stats.pending_timeouts, stats.pending_repeats, stats.refused_tokens, stats.group_hand_outs,
        stats.explained_waits}) {
    EXPECT_GT(common, stats.runs);
  }
  EXPECT_GT(stats.snapshots, 0u);
}

void ExpectTakeovers(const RunStats& stats) {
  for (const uint64_t common : {stats.adoptions_first, stats.adoptions_after_cancel,
                                stats.adoptions_after_report, stats.reports_after_cancel,
                                stats.unnamed_returns, stats.late_commands, stats.refused_tokens}) {
    EXPECT_GT(common, stats.runs);
  }
  for (const uint64_t rare : {stats.resumed_leases, stats.snapshots}) EXPECT_GT(rare, 0u);
}

// What the judges of workflows/ have seen.
void ExpectWorkflows(Workload workload, const RunStats& stats) {
  for (const uint64_t common : {stats.suspensions, stats.children, stats.backups}) {
    EXPECT_GT(common, stats.runs);
  }
  for (const uint64_t rare :
       {stats.evaluated_roots, stats.stale_suspensions, stats.resent_children, stats.stray_ends,
        stats.cancelled_children, stats.approvals, stats.resets, stats.late_steps,
        stats.caught_failures, stats.stored_steps, stats.snapshots}) {
    EXPECT_GT(rare, 0u);
  }
  for (const uint64_t of_waits :
       {stats.row_wakes, stats.fired_timers, stats.stale_waits, stats.cancelled_losers,
        stats.early_children, stats.received_messages, stats.missed_messages,
        stats.workflow_restarts, stats.cleanups, stats.awaited_descendants, stats.inherited_steps,
        stats.kicked_steps, stats.jobs_set_aside, stats.skipped_sleepers}) {
    EXPECT_GT(of_waits, 0u);
  }
  EXPECT_EQ(stats.lost_transfers > 0, workload == Workload::kWorkflows);
  EXPECT_EQ(stats.outbox_refusals > 0, workload == Workload::kTightWorkflows);
  EXPECT_EQ(stats.lost_results > 0, workload == Workload::kTightWorkflows);
}

TEST_P(Sim, NoPromiseIsBroken) {
  const Profile& profile = GetParam();
  const SeedRange seeds = SeedsToRun(profile);
  RunStats stats;
  RunSeeds(RunOf(profile), seeds, kJobs, [&](uint64_t seed, const RunResult& result) {
    stats.Add(result.stats);
    if (!result.violation.has_value()) return true;
    ADD_FAILURE() << "tools/sim --profile " << profile.name << " --seeds " << seed
                  << " --shrink: " << result.violation->rule << ": " << result.violation->what;
    return false;
  });
  RecordProperty("happened", Describe(stats));
  std::printf("%s\n", Describe(stats).c_str());
  EXPECT_EQ(stats.runs, seeds.last - seeds.first + 1);
  EXPECT_GT(stats.acknowledged, stats.runs);
  EXPECT_GT(stats.leader_changes, stats.runs);
  EXPECT_GT(stats.lost, stats.runs);
  if (profile.workload == Workload::kTravel) ExpectTravel(stats);
  if (profile.workload == Workload::kPipelines) ExpectPipelines(stats);
  if (profile.workload == Workload::kHistory) ExpectHistory(stats);
  if (profile.workload == Workload::kPush) ExpectPush(stats);
  if (profile.workload == Workload::kTopics) ExpectTopics(stats);
  if (profile.workload == Workload::kMessages) ExpectMessages(stats);
  if (profile.workload == Workload::kPending) ExpectPending(stats);
  if (profile.workload == Workload::kTakeovers) ExpectTakeovers(stats);
  if (HasWorkflows(profile.workload)) ExpectWorkflows(profile.workload, stats);
  if (profile.workload != Workload::kJobsAndFeatures) return;
  EXPECT_GT(stats.limited_hand_outs, stats.runs);
  EXPECT_GT(stats.unique_enqueues, stats.runs);
  EXPECT_GT(stats.group_hand_outs, stats.runs);
  EXPECT_GT(stats.ticks, stats.runs);
  EXPECT_GT(stats.explained_waits, stats.runs);
  EXPECT_GT(stats.missed_ticks, 0u);
  EXPECT_GT(stats.records, 0u);
}

// Each of these has once shown a defect that none of the first seeds shows.
struct Found {
  std::string_view profile;
  uint64_t seed;
};
constexpr Found kFound[] = {
    // A candidate that counted by a configuration two changes old.
    {"everything", 89652},
    // The log was cut during each snapshot transfer, so a follower never caught up under load.
    {"everything", 4753},
    {"everything", 9899},
    // A restart after a reboot made a wrong wall clock count as exact log time.
    {"everything", 23697},
    // A rebooted node that led at once took a small step of its wall clock into log time.
    {"everything", 55507},
    // A leader that applied slowly found nothing ready after a follower had acknowledged the job.
    {"everything", 2730},
    // A job that was handed out right after a change of settings was copied by the old ones.
    {"push", 117},
    {"push", 188},
    // To wake a job, the pusher reserved it ahead of an earlier job of its strict group.
    {"push", 589},
    // A strict group's job paid for a first hand-out that sent nothing.
    {"push", 590},
    // A waiting letter left without the statuses of a late step, and was copied again.
    {"topics", 345},
    // A held lane ended the rest of a full target, so the dispatcher read it in a busy loop.
    {"pipelines", 82},
    // No outbox entry could be deleted while the target's disk was full and another lane had outbox
    // entries.
    {"pipelines", 429},
};

TEST(SimFound, StaysMended) {
  for (const Found& found : kFound) {
    const Profile* const profile = FindProfile(found.profile);
    ASSERT_NE(profile, nullptr) << found.profile;
    RunSeeds(RunOf(*profile), {found.seed, found.seed}, 1,
             [&](uint64_t seed, const RunResult& result) {
               EXPECT_FALSE(result.violation.has_value()) << found.profile << " " << seed;
               return true;
             });
  }
}

// Only every hundredth seed waits that long, and about half of them drain.
TEST(SimPipelines, BlockedLaneReachesTheThresholdOfItsProblem) {
  RunStats stats;
  for (uint64_t seed = 100; seed <= 5000 && stats.stuck_lanes == 0; seed += 100) {
    RunSeeds(RunOf(*FindProfile("pipelines")), {seed, seed}, 1,
             [&](uint64_t, const RunResult& result) {
               EXPECT_FALSE(result.violation.has_value()) << seed;
               stats.Add(result.stats);
               return true;
             });
  }
  EXPECT_GT(stats.stuck_lanes, 0u);
}

std::string NameOf(const ::testing::TestParamInfo<Profile>& info) {
  std::string name(info.param.name);
  for (char& c : name) {
    if (c == '-') c = '_';
  }
  return name;
}

INSTANTIATE_TEST_SUITE_P(Profiles, Sim, ::testing::ValuesIn(Profiles()), NameOf);

}  // namespace
}  // namespace holdfast::sim

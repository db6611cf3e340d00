#include "tests/sim/profile.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "base/check.h"
#include "base/prng.h"

namespace holdfast::sim {
namespace {

// How often a kind comes per second of faults at most, for how long, and what its `n` is drawn
// from.
struct KindShape {
  ActionKind kind;
  uint32_t per_second_max;
  uint32_t lasts_ms_min;
  uint32_t lasts_ms_max;
  uint64_t n_max;
};

constexpr KindShape kShapes[] = {
    {ActionKind::kCrash, 4, 10, 700, 0},
    {ActionKind::kPause, 3, 10, 600, 0},
    {ActionKind::kFailWrite, 2, 20, 500, 0},
    {ActionKind::kSlowDisk, 2, 50, 800, 150'000},
    {ActionKind::kSlowApply, 2, 50, 800, 100'000},
    {ActionKind::kWipe, 1, 10, 300, 0},
    {ActionKind::kIsolate, 3, 30, 900, 0},
    {ActionKind::kDeafen, 2, 30, 700, 0},
    {ActionKind::kMute, 2, 30, 700, 0},
    {ActionKind::kCutLink, 4, 30, 900, 0},
    {ActionKind::kHalves, 2, 30, 900, UINT64_MAX},
    {ActionKind::kRing, 1, 100, 900, 0},
    {ActionKind::kLoss, 2, 50, 900, 600},
    {ActionKind::kDelay, 2, 50, 900, 200'000},
    {ActionKind::kDuplicate, 2, 50, 900, 600},
    {ActionKind::kCampaign, 4, 0, 0, 0},
    {ActionKind::kTransfer, 4, 0, 0, 0},
    {ActionKind::kForgetLeader, 2, 0, 0, 0},
    {ActionKind::kMembers, 6, 0, 0, UINT64_MAX},
    {ActionKind::kFlush, 20, 0, 0, 0},
    {ActionKind::kCutLog, 12, 0, 0, 12},
    {ActionKind::kReboot, 2, 300, 1'500, 0},
    {ActionKind::kClockStep, 3, 0, 0, UINT64_MAX},
    {ActionKind::kClocksBack, 1, 0, 0, 86'400'000},
};

const KindShape& ShapeOf(ActionKind kind) {
  for (const KindShape& shape : kShapes) {
    if (shape.kind == kind) return shape;
  }
  CHECK(false);
  return kShapes[0];
}

template <class T, size_t kCount>
T Pick(Prng& random, const T (&choices)[kCount]) {
  return choices[random.Below(kCount)];
}

void DrawRaft(Prng& random, Setup* setup) {
  setup->nodes = Pick<uint32_t>(random, {3, 3, 3, 3, 5, 5, 5, 4, 2, 1});
  setup->faults_end = SimTime(random.Between(1'500'000, 4'000'000));
  setup->election_ticks = Pick<uint32_t>(random, {6, 10, 10, 16});
  setup->heartbeat_ticks = Pick<uint32_t>(random, {1, 1, 2});
  setup->write_apart = random.Chance(4, 5);
  setup->pre_vote = random.Chance(4, 5);
  setup->check_quorum = random.Chance(4, 5);
  setup->message_bytes_max = Pick<uint64_t>(random, {1, 200, 2'000, 1 << 20});
  setup->committed_bytes_max = Pick<uint64_t>(random, {200, 4'000, 4 << 20});
  setup->uncommitted_bytes_max = Pick<uint64_t>(random, {2'000, UINT64_MAX});
  setup->inflight_messages_max = Pick<uint32_t>(random, {1, 2, 8, 256});
  setup->inflight_bytes_max =
      random.Chance(1, 3) ? std::max<uint64_t>(setup->message_bytes_max, 400) : UINT64_MAX;
}

void DrawSurroundings(Prng& random, Setup* setup) {
  setup->delay_max = SimTime(Pick<uint32_t>(random, {500, 2'000, 10'000, 40'000}));
  setup->reorder = random.Chance(1, 2);
  setup->loss_per_1000 = Pick<uint32_t>(random, {0, 0, 10, 60});
  setup->duplicate_per_1000 = Pick<uint32_t>(random, {0, 0, 20, 100});
  setup->late_duplicate_per_1000 = Pick<uint32_t>(random, {0, 0, 20});
  setup->shorter_per_1000 = Pick<uint32_t>(random, {0, 0, 50});
  setup->write_max = SimTime(Pick<uint32_t>(random, {300, 2'000, 15'000, 60'000}));
  setup->apply_max = SimTime(Pick<uint32_t>(random, {100, 1'000, 15'000}));
  setup->cached_entries = Pick<uint32_t>(random, {0, 5, 1'000, 1'000});
  setup->write_bytes_max = Pick<uint32_t>(random, {20, 200, 1'000});
}

// At most a minority of the initial members stays away after healing, in half of the seeds.
void DrawLostMinority(Prng& random, Setup* setup) {
  const uint32_t minority = (setup->nodes - 1) / 2;
  if (minority == 0 || random.Chance(1, 2)) return;
  for (uint64_t i = random.Between(1, minority); i > 0; --i) {
    setup->lost_minority |= uint64_t{1} << random.Below(setup->nodes);
  }
  setup->lost_how =
      Pick(random, {ActionKind::kCrash, ActionKind::kIsolate, ActionKind::kFailWrite});
  // A failed write ends one replica here, while a real node stops with all its shards.
  if (setup->shards > 1 && setup->lost_how == ActionKind::kFailWrite)
    setup->lost_how = ActionKind::kCrash;
}

// Each shard costs as much as a whole run of another profile. So these runs are shorter, and have
// fewer nodes and heartbeats.
void DrawShards(Prng& random, Setup* setup) {
  setup->shards = Pick<uint32_t>(random, {2, 2, 3});
  setup->nodes = Pick<uint32_t>(random, {3, 3, 3, 3, 3, 3, 3, 3, 5, 1});
  setup->faults_end = SimTime(random.Between(1'200'000, 2'200'000));
  setup->tick = SimTime(20'000);
  setup->election_ticks = 6;
  setup->heartbeat_ticks = 2;
  setup->newest_level = true;
  setup->window_jobs_max = Pick<uint32_t>(random, {1, 2, 4, 0});
  // A job needs several commits to travel, and should get somewhere during the faults.
  setup->delay_max = std::min(setup->delay_max, SimTime(10'000));
  setup->write_max = std::min(setup->write_max, SimTime(15'000));
}

// Each operation leads to several commands, and the run goes on until its records have expired.
void DrawHistory(Prng& random, Setup* setup) {
  setup->history_per_100 = 100;
  setup->newest_level = true;
  setup->nodes = Pick<uint32_t>(random, {3, 3, 3, 3, 3, 3, 3, 3, 5, 1});
  setup->faults_end = SimTime(random.Between(1'500'000, 3'000'000));
  setup->tick = SimTime(20'000);
  setup->election_ticks = 6;
  setup->heartbeat_ticks = 2;
  setup->window_jobs_max = Pick<uint32_t>(random, {1, 2, 4, 0});
  setup->delay_max = std::min(setup->delay_max, SimTime(10'000));
  setup->write_max = std::min(setup->write_max, SimTime(15'000));
}

// As with several shards, but half of the runs have one, whose members can change.
void DrawPush(Prng& random, Setup* setup) {
  DrawShards(random, setup);
  setup->shards = Pick<uint32_t>(random, {1, 2});
  setup->pushes = true;
  setup->gentle = random.Chance(1, 5);
  if (setup->gentle) setup->loss_per_1000 = 0;
}

// A call takes six commits, so these runs are shorter still.
void DrawWorkflows(Prng& random, Workload workload, Setup* setup) {
  DrawShards(random, setup);
  setup->faults_end = SimTime(random.Between(700'000, 1'200'000));
  setup->shards = Pick<uint32_t>(random, {2, 2, 2, 2, 2, 3});
  setup->nodes = Pick<uint32_t>(random, {3, 3, 3, 1});
  if (workload == Workload::kTightWorkflows) setup->window_jobs_max = random.Chance(1, 2) ? 1 : 2;
  if (workload == Workload::kLastingWorkflows) setup->nodes = random.Chance(1, 12) ? 5 : 3;
}

// The kinds of fault that one seed has.
std::vector<ActionKind> DrawKinds(Prng& random, const Profile& profile, const Setup& setup) {
  if (setup.gentle) return {ActionKind::kTransfer, ActionKind::kFlush, ActionKind::kCrash};
  std::vector<ActionKind> kinds = profile.always;
  for (const ActionKind kind : profile.sometimes) {
    if (random.Chance(setup.shards > 1 ? 1 : 2, 5)) kinds.push_back(kind);
  }
  if (setup.shards > 1) std::erase(kinds, ActionKind::kMembers);
  return kinds;
}

Slot DrawSlot(Prng& random, const Setup& setup) {
  if (random.Chance(2, 5)) return kLeaderSlot;
  return static_cast<Slot>(random.Below(setup.nodes + setup.spares));
}

void DrawFaults(Prng& random, ActionKind kind, Schedule* schedule) {
  const Setup& setup = schedule->setup;
  const KindShape& shape = ShapeOf(kind);
  const uint64_t micros = static_cast<uint64_t>(setup.faults_end.count());
  const uint64_t count_max = std::max<uint64_t>(1, shape.per_second_max * micros / 1'000'000);
  for (uint64_t i = random.Between(1, count_max); i > 0; --i) {
    Action action;
    action.at = SimTime(random.Below(micros));
    action.kind = kind;
    action.node = DrawSlot(random, setup);
    action.peer = static_cast<Slot>(random.Below(setup.nodes + setup.spares));
    action.lasts = SimTime(1000 * random.Between(shape.lasts_ms_min, shape.lasts_ms_max));
    if (kind == ActionKind::kClockStep) {
      const uint64_t far = Pick<uint64_t>(random, {50, 2'000, 86'400'000});
      action.n = (uint64_t{1} << 31) - far + random.Below(2 * far);
    } else if (kind == ActionKind::kHalves) {
      action.n = random.Below(uint64_t{1} << (setup.nodes + setup.spares));
    } else if (shape.n_max > 0) {
      action.n = shape.n_max == UINT64_MAX ? random.Next() : random.Between(1, shape.n_max);
    }
    schedule->actions.push_back(action);
  }
}

void DrawClients(Prng& random, Layer layer, Schedule* schedule) {
  const Setup& setup = schedule->setup;
  uint64_t every = Pick<uint64_t>(random, {4'000, 8'000, 8'000, 30'000});
  // The features take a third of the load, so a run costs about the same with them.
  if (setup.job_features) every += every / 2;
  const bool has_long_jobs = setup.shards > 1 || setup.pushes;
  if (has_long_jobs) every = Pick<uint64_t>(random, {20'000, 30'000, 50'000});
  const bool only_history = setup.history_per_100 == 100;
  if (only_history) every = Pick<uint64_t>(random, {10'000, 20'000, 30'000});
  const uint64_t reads_per_10 =
      has_long_jobs || only_history ? 0 : Pick<uint64_t>(random, {0, 2, 6});
  for (uint64_t at = random.Below(every); at < static_cast<uint64_t>(setup.faults_end.count());
       at += 1 + random.Below(2 * every)) {
    Action action;
    action.at = SimTime(at);
    action.kind = random.Chance(reads_per_10, 10) ? ActionKind::kRead
                  : layer == Layer::kCore         ? ActionKind::kWrite
                                                  : ActionKind::kJobs;
    action.node = random.Chance(2, 3) ? kLeaderSlot
                                      : static_cast<Slot>(random.Below(setup.nodes + setup.spares));
    action.n = random.Next();
    schedule->actions.push_back(action);
  }
}

// Everything that can happen to links, between `before` and `after`.
std::vector<ActionKind> WithLinks(std::vector<ActionKind> before,
                                  const std::vector<ActionKind>& after = {}) {
  using enum ActionKind;
  before.insert(before.end(),
                {kIsolate, kDeafen, kMute, kCutLink, kHalves, kRing, kLoss, kDelay, kDuplicate});
  before.insert(before.end(), after.begin(), after.end());
  return before;
}

std::vector<Profile> CoreProfiles() {
  using enum ActionKind;
  return {
      {"core",
       "the bare Raft core, every fault",
       Layer::kCore,
       WithLinks(
           {kCrash, kPause, kSlowDisk, kSlowApply},
           {kFailWrite, kCampaign, kTransfer, kForgetLeader, kMembers, kFlush, kCutLog, kWipe}),
       {}},
      {"core-members",
       "the bare core, members change all the time",
       Layer::kCore,
       WithLinks({kCrash, kPause, kSlowDisk, kTransfer, kFlush, kCutLog}),
       {kMembers}},
      {"core-snapshots",
       "the bare core, logs are cut all the time",
       Layer::kCore,
       WithLinks({kCrash, kSlowDisk, kSlowApply, kMembers, kFailWrite}),
       {kFlush, kCutLog}},
      {"core-disks",
       "the bare core, crashes, failing, slow and wiped disks",
       Layer::kCore,
       {kIsolate, kPause, kCampaign, kTransfer, kFlush, kCutLog, kSlowDisk, kWipe, kFailWrite},
       {kCrash}},
      {"core-writes",
       "the bare core, slow disks while leadership changes",
       Layer::kCore,
       WithLinks({kPause, kTransfer, kFailWrite}),
       {kSlowDisk, kSlowDisk, kSlowDisk, kCampaign, kIsolate}},
      {"core-elections",
       "the bare core, leadership changes all the time",
       Layer::kCore,
       WithLinks({kCrash, kSlowDisk, kPause, kForgetLeader}),
       {kCampaign, kTransfer}},
  };
}

std::vector<Profile> EngineProfiles() {
  using enum ActionKind;
  return {
      {"engine",
       "groups, shards and queues, crashes and partitions",
       Layer::kEngine,
       WithLinks({kCrash, kPause, kSlowDisk, kTransfer, kFlush}),
       {}},
      {"membership",
       "the engine, members change all the time",
       Layer::kEngine,
       WithLinks({kCrash, kPause, kTransfer, kFlush}),
       {kMembers}},
      {"snapshots",
       "the engine, the log keeps next to nothing",
       Layer::kEngine,
       WithLinks({kCrash, kPause, kMembers}),
       {kFlush, kCutLog}},
      {"disk",
       "the engine, failing, full and slow disks",
       Layer::kEngine,
       {kPause, kIsolate, kTransfer, kFlush, kSlowDisk, kFailWrite},
       {kCrash}},
      {"clocks",
       "the engine, wall clocks that jump, machines that start again",
       Layer::kEngine,
       WithLinks({kCrash, kPause, kTransfer, kClocksBack, kReboot}),
       {kClockStep}},
      {"wiped",
       "the engine, disks are wiped and come back as somebody else",
       Layer::kEngine,
       WithLinks({kCrash, kMembers, kFlush, kTransfer}),
       {kWipe}},
      {"everything",
       "the engine, every fault, with rates, unique keys, schedules, job groups and history",
       Layer::kEngine,
       WithLinks({kCrash, kPause, kSlowDisk, kFailWrite, kTransfer},
                 {kMembers, kFlush, kCutLog, kWipe, kClockStep}),
       {},
       {kClocksBack, kReboot},
       Workload::kJobsAndFeatures},
      {"travel",
       "several shards, with Complete, dead letters, moves, batches and backups",
       Layer::kEngine,
       WithLinks({kCrash, kPause, kSlowDisk, kFailWrite, kCutLog, kWipe, kClockStep}),
       {kTransfer, kFlush},
       {kClocksBack, kReboot},
       Workload::kTravel},
      {"history",
       "records of finished jobs, results, progress, longest delays and waiters",
       Layer::kEngine,
       WithLinks({kCrash, kPause, kSlowDisk, kFailWrite, kWipe, kClockStep}),
       {kTransfer, kFlush, kCutLog},
       {kClocksBack, kReboot},
       Workload::kHistory},
      {"push",
       "push queues, whose receivers fail, hang, ask for pauses and acknowledge later",
       Layer::kEngine,
       WithLinks({kCrash, kPause, kSlowDisk, kFailWrite, kCutLog, kWipe, kClockStep, kMembers}),
       {kTransfer, kFlush},
       {kClocksBack, kReboot},
       Workload::kPush},
  };
}

Profile StoryProfile() {
  using enum ActionKind;
  return {"stories",
          "several shards, with revisions, late leases, forgotten keys and chains of letters",
          Layer::kEngine,
          WithLinks({kCrash, kPause, kSlowDisk, kFailWrite, kCutLog, kWipe, kClockStep}),
          {kTransfer, kFlush},
          {kClocksBack, kReboot},
          Workload::kStories};
}

Profile TopicProfile() {
  using enum ActionKind;
  return {"topics",
          "a topic with filters and groups, whose subscribers come, go and stay full",
          Layer::kEngine,
          WithLinks({kCrash, kPause, kSlowDisk, kFailWrite, kCutLog, kWipe, kClockStep}),
          {kTransfer, kFlush},
          {kClocksBack, kReboot},
          Workload::kTopics};
}

Profile PipelineProfile() {
  using enum ActionKind;
  return {"pipelines",
          "several shards, with pipelines, fan-outs and cycles at limits that stay reached",
          Layer::kEngine,
          WithLinks({kCrash, kPause, kSlowDisk, kFailWrite, kCutLog, kWipe, kClockStep}),
          {kTransfer, kFlush},
          {kClocksBack, kReboot},
          Workload::kPipelines};
}

Profile MessageProfile() {
  using enum ActionKind;
  return {"messages",
          "SQS's rules: FIFO order, failing messages, noisy tenants, retention and late deletes",
          Layer::kEngine,
          WithLinks({kCrash, kPause, kSlowDisk, kFailWrite, kCutLog, kWipe, kClockStep}),
          {kTransfer, kFlush},
          {kClocksBack, kReboot},
          Workload::kMessages};
}

Profile PendingProfile() {
  Profile profile = MessageProfile();
  profile.name = "pending";
  profile.what = "transactions that commit, roll back or die, with keys and groups";
  profile.workload = Workload::kPending;
  return profile;
}

Profile TakeoverProfile() {
  Profile profile = MessageProfile();
  profile.name = "takeovers";
  profile.what = "basic workers that cancel their calls and take over, with late commands";
  profile.workload = Workload::kTakeovers;
  return profile;
}

Profile WorkflowProfile(Workload workload, std::string_view name, const char* what) {
  Profile profile = PipelineProfile();
  profile.name = name;
  profile.what = what;
  profile.workload = workload;
  return profile;
}

std::vector<Profile> MakeProfiles() {
  std::vector<Profile> profiles = CoreProfiles();
  for (Profile& profile : EngineProfiles()) profiles.push_back(std::move(profile));
  profiles.push_back(StoryProfile());
  profiles.push_back(PipelineProfile());
  profiles.push_back(MessageProfile());
  profiles.push_back(TopicProfile());
  profiles.push_back(PendingProfile());
  profiles.push_back(TakeoverProfile());
  profiles.push_back(
      WorkflowProfile(Workload::kWorkflows, "workflows",
                      "trees of steps and children, with kicks, cancels and purges"));
  profiles.push_back(WorkflowProfile(Workload::kTightWorkflows, "workflows-tight",
                                     "the same with full queues, outboxes and disks"));
  profiles.push_back(WorkflowProfile(Workload::kLastingWorkflows, "workflows-lasting",
                                     "the same beside a minority that never heals"));
  profiles.push_back(
      WorkflowProfile(Workload::kInboxes, "inboxes", "keyed workflows that live on messages"));
  return profiles;
}

}  // namespace

const std::vector<Profile>& Profiles() {
  static const std::vector<Profile>& profiles = *new std::vector<Profile>(MakeProfiles());
  return profiles;
}

const Profile* FindProfile(std::string_view name) {
  for (const Profile& profile : Profiles()) {
    if (profile.name == name) return &profile;
  }
  return nullptr;
}

Schedule DrawSchedule(const Profile& profile, uint64_t seed) {
  Prng random(seed * 0x9e3779b97f4a7c15 + 1);
  Schedule schedule;
  schedule.seed = seed;
  schedule.profile = std::string(profile.name);
  Setup& setup = schedule.setup;
  setup.newest_level = seed % 4 != 0;
  setup.job_features = setup.newest_level && profile.workload == Workload::kJobsAndFeatures;
  if (setup.job_features && seed % 5 == 1) setup.history_per_100 = 40;
  DrawRaft(random, &setup);
  DrawSurroundings(random, &setup);
  if (profile.workload == Workload::kTravel || profile.workload == Workload::kStories ||
      profile.workload == Workload::kPipelines || profile.workload == Workload::kMessages ||
      profile.workload == Workload::kTopics || profile.workload == Workload::kPending ||
      profile.workload == Workload::kTakeovers) {
    DrawShards(random, &setup);
  }
  // The shortest timeout is a second, and some should end during the faults.
  if (profile.workload == Workload::kPending) setup.faults_end *= 2;
  if (profile.workload == Workload::kHistory) DrawHistory(random, &setup);
  if (profile.workload == Workload::kPush) DrawPush(random, &setup);
  if (HasWorkflows(profile.workload) || profile.workload == Workload::kInboxes)
    DrawWorkflows(random, profile.workload, &setup);
  // As with old data, the raise comes late: in the first third of the faults.
  if (seed % 4 == 0) setup.raised_at = setup.faults_end * static_cast<int>(seed / 4 % 8 + 1) / 24;
  if (!setup.gentle) DrawLostMinority(random, &setup);
  std::vector<ActionKind> kinds = DrawKinds(random, profile, setup);
  const auto has_any = [&kinds](std::initializer_list<ActionKind> any) {
    return std::find_first_of(kinds.begin(), kinds.end(), any.begin(), any.end()) != kinds.end();
  };
  // One wrong clock is no majority, but a group that changes may have no other.
  if (has_any({ActionKind::kMembers, ActionKind::kWipe})) std::erase(kinds, ActionKind::kClockStep);
  const auto has = [&kinds](ActionKind kind) {
    return std::find(kinds.begin(), kinds.end(), kind) != kinds.end();
  };
  if (has(ActionKind::kCutLog)) setup.keep_bytes = Pick<uint64_t>(random, {0, 500, 5'000});
  setup.hot_jobs_max = Pick<uint64_t>(random, {8, 64, 1 << 20});
  if (has(ActionKind::kMembers)) setup.spares = static_cast<uint32_t>(random.Between(1, 2));
  // Where clocks are the matter they run as real ones do.
  const int32_t drift = has(ActionKind::kClockStep) ? 1 : 20;
  for (uint32_t i = 0; i < setup.nodes + setup.spares; ++i) {
    setup.drift_per_1000.push_back(static_cast<int32_t>(random.Below(2 * drift + 1)) - drift);
  }
  for (const ActionKind kind : kinds) DrawFaults(random, kind, &schedule);
  DrawClients(random, profile.layer, &schedule);
  Prng apart(seed * 0x9e3779b97f4a7c15 + 2);
  for (const ActionKind kind : profile.apart) {
    if (apart.Chance(1, 4) && !setup.gentle) DrawFaults(apart, kind, &schedule);
  }
  std::stable_sort(schedule.actions.begin(), schedule.actions.end(),
                   [](const Action& a, const Action& b) { return a.at < b.at; });
  return schedule;
}

}  // namespace holdfast::sim

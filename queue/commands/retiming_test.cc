// What the oracle cannot check, because it applies a change at once: the middle of a pass.

#include "queue/model/retiming.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "queue/testing/machine_driver.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

constexpr LogDuration Secs(uint64_t count) {
  return LogDuration::Seconds(static_cast<int64_t>(count));
}

// A machine that keeps few jobs in memory, and restarts now and then.
class RetimedShard {
 public:
  explicit RetimedShard(uint64_t seed = 1, FeatureLevel level = kLevelOfRetiming)
      : driver_({.machine = {.window_jobs_max = 4, .window_jobs_low = 2, .hot_jobs_max = 16},
                 .schedule = {.begin_flush = 2, .refill_ask = 3, .restart = 40},
                 .seed = seed}) {
    Apply(RaiseLevelCommand{level});
  }

  Outcome Apply(const CommandBody& body) { return driver_.Apply({{}, body}, now_); }
  void Pass(LogDuration time) { now_ = now_ + time; }
  void Enqueue(std::string_view queue, size_t jobs, const JobSpec& spec = {}) {
    EnqueueCommand command;
    command.queue = queue;
    command.jobs.assign(jobs, spec);
    EXPECT_EQ(Apply(command).code, OutcomeCode::kOk);
  }
  Outcome Reserve(uint32_t max) {
    ReserveCommand command;
    command.queues = {"q"};
    command.max = max;
    return Apply(command);
  }
  static ConfigureQueueCommand Ttl(LogDuration ttl) {
    ConfigureQueueCommand command = {.queue = "q", .fields = kFieldTtl | kFieldOnExpiry};
    command.options.ttl = ttl;
    command.options.on_expiry = ExpiryAction::kDelete;
    return command;
  }
  void SetRetention(LogDuration ttl) {
    ConfigureQueueCommand command = Ttl(ttl);
    command.retimes_ttl = true;
    EXPECT_EQ(Apply(command).code, OutcomeCode::kOk);
  }
  bool Step() { return Apply(ExpireCommand{.max = 7}).more; }
  void Settle() {
    for (int steps = 0; Step(); ++steps) ASSERT_LT(steps, 10'000);
  }

  const QueueRecord& queue(std::string_view name = "q") const {
    return *driver_.machine().FindQueue(name);
  }
  // The number of ready jobs for each time from enqueue to expiry.
  std::map<LogDuration, int> Lifetimes() {
    std::map<LogDuration, int> jobs;
    for (const Job& job : driver_.Range(queue().id, JobState::kReady)) {
      ++jobs[job.expires - job.created];
    }
    return jobs;
  }
  MachineDriver& driver() { return driver_; }
  LogTime now() const { return now_; }

 private:
  MachineDriver driver_;
  LogTime now_ = kTestOrigin;
};

using JobsByLifetime = std::map<LogDuration, int>;

TEST(Retiming, LongerRetentionHoldsBeforeThePassArrives) {
  for (const std::string_view group : {"", "a"}) {
    RetimedShard shard;
    JobSpec spec;
    spec.group = group;
    shard.Apply(RetimedShard::Ttl(Secs(10)));
    shard.Enqueue("q", 200, spec);
    shard.SetRetention(Secs(100));
    shard.Pass(Secs(50));
    // These are reserved when the pass visits the ready jobs.
    for (int steps = 0; steps < 3; ++steps) shard.Step();
    ASSERT_TRUE(IsRetiming(shard.queue()));
    const Outcome taken = shard.Reserve(150);
    ASSERT_EQ(taken.grants.size(), 150u);
    shard.Settle();
    EXPECT_FALSE(IsRetiming(shard.queue()));
    ReleaseCommand release;
    for (const Grant& grant : taken.grants)
      release.leases.push_back({grant.job.id, grant.job.token});
    shard.Apply(release);
    EXPECT_EQ(shard.Lifetimes(), (JobsByLifetime{{Secs(100), 200}}));
  }
}

TEST(Retiming, ShorterRetentionHoldsBeforeThePassArrives) {
  RetimedShard shard;
  shard.Enqueue("q", 100);
  shard.Pass(Secs(50));
  shard.Enqueue("q", 3);
  shard.SetRetention(Secs(10));
  // Each reserve ends only so many expired jobs.
  Outcome taken;
  for (int tries = 0; tries < 100 && taken.grants.empty(); ++tries) taken = shard.Reserve(10);
  ASSERT_EQ(taken.grants.size(), 3u);
  EXPECT_EQ(taken.grants[0].job.expires, shard.now() + Secs(10));
  EXPECT_EQ(shard.queue().flow->total_expired, 100u);
}

TEST(Retiming, SecondChangeReplacesTheFirstAndTheOptionAloneChangesNeither) {
  RetimedShard shard;
  shard.Apply(RetimedShard::Ttl(Secs(10)));
  shard.Pass(Secs(1));
  shard.Enqueue("q", 100);
  shard.SetRetention(Secs(20));
  for (int steps = 0; steps < 5; ++steps) shard.Step();
  shard.SetRetention(Secs(30));
  shard.Step();
  shard.Apply(RetimedShard::Ttl(Secs(40)));
  shard.Enqueue("q", 5);
  shard.Settle();
  EXPECT_EQ(shard.Lifetimes(), (JobsByLifetime{{Secs(30), 100}, {Secs(40), 5}}));
}

TEST(Retiming, JobOfAnEarlierLevelKeepsATtlThatCannotBeItsQueues) {
  RetimedShard shard(1, FeatureLevel(6));
  JobSpec own;
  own.ttl = Secs(77);
  shard.Apply(RetimedShard::Ttl(Secs(50)));
  shard.Pass(Secs(1));
  shard.Enqueue("q", 2);
  shard.Apply(RetimedShard::Ttl(Secs(60)));
  shard.Pass(Secs(1));
  shard.Enqueue("q", 3);
  shard.Enqueue("q", 4, own);
  shard.Apply(RaiseLevelCommand{kLevelOfRetiming});
  for (const LogDuration retention : {Secs(100), Secs(30)}) {
    shard.Pass(Secs(1));
    shard.SetRetention(retention);
    shard.Settle();
    EXPECT_EQ(shard.Lifetimes(), (JobsByLifetime{{retention, 5}, {Secs(77), 4}}));
  }
}

TEST(Retiming, PassKeepsFewJobsInMemoryAndQueuesTakeTurns) {
  RetimedShard shard;
  shard.Enqueue("q", 1000);
  shard.Enqueue("small", 3);
  shard.driver().Flush();
  shard.driver().Restart();
  shard.SetRetention(Secs(100));
  shard.Apply(ConfigureQueueCommand{.queue = "small", .delay_change = DelayChange{{}, Secs(5)}});
  for (int steps = 0; steps < 100; ++steps) {
    shard.Pass(LogDuration::Micros(1));
    EXPECT_LE(shard.Apply(ExpireCommand{.max = 7}).number.jobs(), 7u);
    shard.driver().Flush();
    ASSERT_LT(shard.driver().machine().totals().hot_jobs, 60u);
    ASSERT_TRUE(steps < 4 || !IsRetiming(shard.queue("small")));
  }
  EXPECT_TRUE(IsRetiming(shard.queue()));
}

TEST(Retiming, EndOfADelaysPassWakesTheQueue) {
  RetimedShard shard;
  shard.Enqueue("q", 50);
  shard.Apply(ConfigureQueueCommand{.queue = "q", .delay_change = DelayChange{{}, Secs(5)}});
  shard.Step();
  EXPECT_EQ(shard.Reserve(1).code, OutcomeCode::kNothingReady);
  shard.driver().TakeWakeups();
  shard.Settle();
  EXPECT_TRUE(shard.driver().TakeWakeups().contains("q"));
  EXPECT_EQ(shard.Reserve(99).grants.size(), 50u);
}

TEST(Retiming, DeletedQueueLeavesNoPass) {
  RetimedShard shard;
  shard.Enqueue("q", 50);
  shard.SetRetention(Secs(100));
  shard.Step();
  shard.Apply(DeleteQueueCommand{"q"});
  shard.Settle();
  EXPECT_FALSE(shard.driver().machine().HasGarbage());
}

// Sends, changes of the delay, short steps and receives in any order.
void CheckOrderOfOneGroup(uint64_t seed) {
  RetimedShard shard(seed);
  Prng prng(seed);
  JobSpec spec;
  spec.group = "a";
  std::vector<LogTime> dues;  // of all jobs, by id
  uint64_t received = 0;
  const auto receive = [&] {
    const Outcome taken = shard.Reserve(3);
    for (const Grant& grant : taken.grants) {
      EXPECT_EQ(grant.job.id, JobId(++received));
      EXPECT_LE(dues.at(received - 1), shard.now());
      shard.Apply(DeleteCommand{{{grant.job.id, grant.job.token}}});
    }
    return !taken.grants.empty();
  };
  for (int round = 0; round < 300 && !testing::Test::HasFailure(); ++round) {
    shard.Pass(LogDuration::Millis(static_cast<int64_t>(prng.Below(400))));
    if (prng.Chance(1, 25)) {
      const DelayChange change = {spec.delay, prng.Chance(1, 3) ? Secs(0) : Secs(prng.Below(20))};
      spec.delay = change.after;
      for (LogTime& due : dues) {
        if (due > shard.now()) due = due + (change.after - change.before);
      }
      shard.Apply(ConfigureQueueCommand{.queue = "q", .delay_change = change});
    }
    if (prng.Chance(1, 3)) {
      shard.Enqueue("q", 4, spec);
      dues.resize(dues.size() + 4, shard.now() + spec.delay);
    }
    if (prng.Chance(2, 3)) shard.Step();
    if (prng.Chance(1, 2)) receive();
  }
  shard.Pass(spec.delay);
  shard.Settle();
  while (!testing::Test::HasFailure() && receive()) {
  }
  EXPECT_EQ(received, dues.size());
}

TEST(Retiming, NoJobOvertakesOrComesEarlyWhileTheDelayChanges) {
  for (uint64_t seed = 1; seed <= 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    CheckOrderOfOneGroup(seed);
  }
}

}  // namespace
}  // namespace holdfast

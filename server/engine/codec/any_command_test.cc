// Any command that can be decoded may be in the log, whatever its values: another node's program
// may have a defect, or check less. The machine refuses or applies it, and stays whole.
//
// HOLDFAST_SEEDS=A..B chooses the seeds.

#include <string>
#include <variant>

#include "gtest/gtest.h"
#include "queue/testing/machine_driver.h"
#include "queue/testing/random_commands.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/testing/neighbourhood.h"
#include "server/engine/testing/random_values.h"

namespace holdfast {
namespace {

// Some keep all jobs in memory, others next to none, and are restarted now and then.
MachineDriver::Options DriverOptions(uint64_t seed) {
  MachineDriver::Options options;
  options.machine.shard = ShardId(0);
  options.seed = seed;
  options.schedule.check_invariants = 4;
  if (seed % 2 == 0) return options;
  options.machine.window_jobs_max = 1 + seed % 10;
  options.machine.window_jobs_low = 1;
  options.machine.hot_jobs_max = 1 + seed % 50;
  options.schedule.begin_flush = 5;
  options.schedule.complete_flush = 3;
  options.schedule.refill_ask = 3;
  options.schedule.restart = 100;
  return options;
}

TEST(AnyCommand, LeavesTheMachineWhole) {
  constexpr int kRounds = 500;
  constexpr uint64_t kSeeds = 40;
  const auto [first, last] = SeedRange(kSeeds);
  uint64_t granted = 0;
  for (uint64_t seed = first; seed <= last; ++seed) {
    SCOPED_TRACE(seed);
    RandomValues values(seed);
    Prng& prng = values.prng();
    Neighbourhood near(&prng);
    MachineDriver machine(DriverOptions(seed));
    LogTime now = LogTime::FromMicros(1'700'000'000'000'000);
    for (int round = 0; round < kRounds; ++round) {
      // Enqueues and reserves are what the others need.
      const size_t kinds = std::variant_size_v<CommandBody>;
      const size_t kind = prng.Chance(1, 3) ? prng.Below(2) : prng.Below(kinds);
      RandomValues::EncodableCommand any = values.AnyCommand(kind);
      near.Set(&any.command);
      ASSERT_TRUE(DecodeCommand(EncodeCommand(any.command, any.payloads)).ok());
      // Up to a second, or now and then up to some hours.
      const uint64_t micros = prng.Next() >> (prng.Chance(1, 30) ? 30 : 44 + prng.Below(20));
      now = now + LogDuration::Micros(static_cast<int64_t>(micros));
      granted += machine.Apply(any.command, now).grants.size();
    }
  }
  if (last - first + 1 < kSeeds) return;
  EXPECT_GT(granted, 1000u) << "the commands must find what others have left";
}

}  // namespace
}  // namespace holdfast

// Adoptions, abandonments and reports in random orders, on the machine and on the oracle. The
// general random streams seldom have a basic call with jobs.

#include <cstdint>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/prng.h"
#include "gtest/gtest.h"
#include "queue/testing/comparison.h"
#include "queue/testing/oracle.h"
#include "queue/testing/random_commands.h"
#include "queue/testing/random_holders.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

Command TakeoverLine(const std::string& line) {
  std::string error;
  const std::optional<Command> command = ParseCommand(line, &error);
  CHECK(command.has_value());
  return *command;
}

// Any command but a takeover. `call`: a number that has not been used long.
std::string DrawLineBetweenTakeovers(const Oracle& oracle, uint64_t call, Prng* prng) {
  const auto number = [prng](uint64_t least, uint64_t most) {
    return std::to_string(prng->Between(least, most));
  };
  const std::string queue = prng->Chance(1, 2) ? " a" : " b";
  const uint64_t kind = prng->Below(20);
  if (kind == 0) {
    return "options" + queue + " retry=" + number(1, 4) + ":" + number(0, 2) +
           "s:2s:200 max_reserved=" + (prng->Chance(1, 3) ? "3" : "0");
  }
  if (kind == 1) return "kick" + queue + " bound=5";
  if (oracle.jobs().size() < 10) {
    return "enqueue" + queue + " lease=" + number(1, 6) + "s" +
           (prng->Chance(1, 5) ? " bytes=5000000" : "");
  }
  if (kind < 14) {
    return "reserve a,b max=" + number(1, 4) +
           (kind == 2 ? " holder=1/1/1" : " holder=call" + number(call, call + 2));
  }
  const Job& job = std::next(oracle.jobs().begin(), static_cast<int>(prng->Below(10)))->second;
  const std::string lease =
      " " + std::to_string(job.id.value()) + "/" + std::to_string(job.token.value());
  if (kind == 14) return "return" + lease;
  if (kind == 15) return "release" + lease + " fail";
  if (kind == 16) return "touch" + lease + " ; late";
  return "delete" + lease + " ; lapsed";
}

CommandStream TakeoverStream(uint64_t seed, Expiring expiring) {
  Prng prng(seed);
  Oracle oracle(ShardId(0), 1);
  CommandStream stream;
  LogTime now = kTestOrigin;
  const auto emit = [&](const Command& command) {
    stream.push_back({command, now});
    oracle.Apply(command, now);
  };
  const auto expire = [&] {
    if (expiring == Expiring::kPromptly || prng.Chance(1, 6)) emit({{}, ExpireCommand{}});
  };
  emit({{}, RaiseLevelCommand{kLevelOfTakeovers}});
  for (uint64_t step = 0; step < 400; ++step) {
    if (prng.Chance(1, 5)) {
      now = now + LogDuration::Seconds(1);
      expire();
    }
    Command command = TakeoverLine(DrawLineBetweenTakeovers(oracle, 1 + step / 10, &prng));
    const LogDuration time = LogDuration::Seconds(static_cast<int64_t>(prng.Between(1, 8)));
    if (prng.Chance(2, 5)) DrawTakeover(oracle, time, &prng, &command.body);
    emit(command);
    expire();
  }
  return stream;
}

TEST(Takeovers, MachineAnswersAsTheOracle) {
  constexpr uint64_t kTakeoverSeeds = 12;
  const auto [first, last] = SeedRange(kTakeoverSeeds);
  std::set<std::string_view> rules;
  for (uint64_t seed = first; seed <= last; ++seed) {
    NameRun("HOLDFAST_SEEDS=" + std::to_string(seed));
    MachineDriver::Options options;
    options.seed = seed;
    options.machine.window_jobs_max = options.machine.hot_jobs_max = 1 + seed % 5;
    options.machine.window_jobs_low = 1;
    options.schedule.begin_flush = options.schedule.complete_flush = 3;
    options.schedule.restart = 50;
    const CommandStream stream =
        TakeoverStream(seed, seed % 3 == 0 ? Expiring::kLazily : Expiring::kPromptly);
    if (const auto difference = CompareWithOracle(stream, options, &rules)) {
      const CommandStream start(stream.begin(),
                                stream.begin() + static_cast<int64_t>(difference->at) + 1);
      FAIL() << "seed " << seed << ":\n" << StreamText(start) << difference->what;
    }
  }
  if (last - first + 1 < kTakeoverSeeds) return;
  for (const char* rule :
       {"abandoned lease expires", "abandoned lease is adopted", "adoption resumes a lease",
        "lease is adopted", "takeover keeps a job", "takeover returns a job"}) {
    EXPECT_TRUE(rules.contains(rule)) << "never used: " << rule;
  }
}

}  // namespace
}  // namespace holdfast

// A rejection decides whether a command runs, so it must not depend on what is in memory.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "queue/model/command_warning.h"
#include "queue/testing/machine_driver.h"
#include "queue/testing/random_commands.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

constexpr Rejections kRejectsEveryCause = {.causes = (1u << kRejectableCauses) - 1};

MachineDriver::Options WarningDriverOptions(Machine::Options machine, uint64_t hot_jobs) {
  MachineDriver::Options options;
  options.machine = machine;
  if (hot_jobs == 0) return options;
  options.machine.window_jobs_max = hot_jobs;
  options.machine.window_jobs_low = 0;
  options.machine.hot_jobs_max = hot_jobs;
  options.schedule.begin_flush = 1;
  options.schedule.restart = 40;
  return options;
}

Command ParsedForWarning(const std::string& line) {
  std::string error;
  const std::optional<Command> command = ParseCommand(line, &error);
  EXPECT_TRUE(command.has_value()) << line << ": " << error;
  return command.value_or(Command());
}

struct WarningCase {
  WarningCause cause;
  std::string before;  // commands, separated by "|"
  std::string trap;
  std::string correct;
};

std::vector<WarningCase> WarningCases() {
  using enum WarningCause;
  const std::string ordered = "options q group_max_reserved=1 group_failure=wait";
  const std::string failed =
      "batch q b close on_success=s , x2|reserve q|bury 1/1|"
      "batch r b strict close on_success=s , x2|reserve r|bury 3/1";
  const std::string with_cleanup =
      "enqueue q key=k unique=done|reserve q|complete 1/1 continue steps=^O|";
  const std::string same_key = "enqueue q key=k unique=done";
  const std::string other_key = "enqueue q key=l unique=done";
  return {
      {kCleanupPending, with_cleanup + "bury 1/1", same_key, other_key},
      {kCleanupPending, with_cleanup + "delete-job 1 cancel", same_key, other_key},
      {kCleanupPending, with_cleanup + "options q cancel_mode=wait|delete-job 1 cancel", same_key,
       other_key},
      {kDelayBeyondTtl, "options q ttl=6s", "enqueue q delay=6s", "enqueue q delay=8s ttl=9s"},
      {kDelayBeyondTtl, "enqueue r", "enqueue q x1 , delay=8s ttl=1s",
       "enqueue q delay=8s ttl=2s key=k repeat=replace max_delay=1s"},
      {kJobWithoutGroup, ordered, "enqueue q", "enqueue q group=g"},
      {kDelayedJobOvertaken, ordered + "|enqueue q group=g delay=5s , group=h , group=i",
       "enqueue q group=g", "enqueue q group=h , group=g delay=5s"},
      {kDelayedJobOvertaken, ordered + "|enqueue q group=h|reserve q|release 1/1 delay=5s",
       "enqueue q group=g delay=5s , group=g", "enqueue q group=h"},
      {kBatchSkipsDuplicate, "enqueue q x3 , key=k|batch q b , key=own", "batch q b , key=k",
       "batch q b , key=own"},
      {kBatchSkipsDuplicate, "enqueue q key=k", "batch q b , key=k", "batch q c strict , key=k"},
      {kJobRefused, "options q max_jobs=2|enqueue q key=k", "enqueue q x2",
       "enqueue q key=k , key=l , key=l , key=k repeat=replace"},
      {kJobRefused, "options q max_bytes=10|enqueue q key=k bytes=6", "enqueue q bytes=3 x2",
       "enqueue q key=k repeat=replace bytes=10"},
      {kBatchStaysFailed, failed, "kick q bound=5", "kick r bound=5"},
      {kBatchStaysFailed, failed, "kick-job 3 1", "kick-job 3"},
      {kCancelBreaksOrder, ordered + "|enqueue q group=g x2|reserve q", "delete-job 1 cancel",
       "delete-job 2 cancel"},
  };
}

void CheckWarningCase(const WarningCase& each, uint64_t hot_jobs) {
  MachineDriver driver(WarningDriverOptions({}, hot_jobs));
  const auto apply = [&driver](const std::string& line, Rejections rejects) {
    Command command = ParsedForWarning(line);
    command.rejects = rejects;
    return driver.Apply(command, kTestOrigin);
  };
  for (const std::string& line : SplitWords("raise-level 8|" + each.before, '|')) {
    ASSERT_EQ(apply(line, {}).code, OutcomeCode::kOk) << line;
  }
  const std::vector<CommandWarning> expected = {{each.cause, "q"}};
  const uint64_t hash = driver.machine().StateHash();
  const Outcome rejected = apply(each.trap + " ; request=7", kRejectsEveryCause);
  EXPECT_EQ(rejected.code, OutcomeCode::kWarningRejected);
  EXPECT_TRUE(rejected.warnings == expected);
  EXPECT_EQ(driver.machine().StateHash(), hash);
  EXPECT_EQ(apply(each.correct, kRejectsEveryCause).code, OutcomeCode::kOk);
  if (each.cause == WarningCause::kJobRefused) return;
  EXPECT_TRUE(apply(each.trap + " ; request=7", {}).warnings == expected);
  EXPECT_TRUE(apply(each.trap + " ; request=7", kRejectsEveryCause).replayed);
}

TEST(Warnings, TrapWarnsOrIsRejectedAndCorrectCommandPasses) {
  for (const WarningCase& each : WarningCases()) {
    SCOPED_TRACE(each.before + "|" + each.trap);
    CheckWarningCase(each, 0);
    CheckWarningCase(each, 1);
  }
}

TEST(Warnings, KeyThatOutlivesTheDefaultWindowWarnsOnlyIfItsJobWaits) {
  const std::string keyed = "enqueue q key=k unique=naming";
  const struct {
    std::string between;
    std::string repeat;
    int64_t seconds;
    bool warns;
  } cases[] = {
      {"enqueue q x3", keyed, 301, true},
      {"reserve q|release 1/1 delay=900s", keyed, 301, true},
      {"enqueue q", keyed, 299, false},
      {"enqueue q", keyed + " repeat=replace", 301, false},
      {"enqueue q", keyed + " window=300s", 301, false},
      {"enqueue q", "enqueue q key=k", 301, false},
      {"reserve q|bury 1/1", keyed, 301, false},
      {"delete-job 1", keyed, 301, false},
      {"options q dedup_window=60s", keyed, 301, false},
  };
  for (const auto& each : cases) {
    SCOPED_TRACE(each.between + "|" + each.repeat);
    std::vector<CommandWarning> expected;
    if (each.warns) expected.push_back({WarningCause::kDedupWindowEnded, "q"});
    for (const uint64_t hot_jobs : {0, 1}) {
      MachineDriver driver(WarningDriverOptions({}, hot_jobs));
      driver.Apply(ParsedForWarning("raise-level 8"), kTestOrigin);
      for (const std::string& line : SplitWords(keyed + "|" + each.between, '|')) {
        ASSERT_EQ(driver.Apply(ParsedForWarning(line), kTestOrigin).code, OutcomeCode::kOk) << line;
      }
      const LogTime later = kTestOrigin + LogDuration::Seconds(each.seconds);
      EXPECT_TRUE(driver.Apply(ParsedForWarning(each.repeat), later).warnings == expected);
    }
  }
}

TEST(Warnings, ReleasedLevelsHaveNone) {
  MachineDriver driver(WarningDriverOptions({}, 0));
  driver.Apply(ParsedForWarning("raise-level 7"), kTestOrigin);
  EXPECT_TRUE(
      driver.Apply(ParsedForWarning("enqueue q delay=2s ttl=1s"), kTestOrigin).warnings.empty());
}

// Each command first runs as a dry run, which leaves the stream's later commands valid.
void CompareWarningsHotAndCold(uint64_t seed, std::set<WarningCause>* seen) {
  MachineDriver hot(WarningDriverOptions(ShardOfStream(seed), 0));
  MachineDriver cold(WarningDriverOptions(ShardOfStream(seed), 2));
  for (const auto& [command, now] : RandomStream(seed, 1000, Expiring::kLazily)) {
    const auto& body = command.body;
    if (hot.machine().level() >= kLevelOfWarnings &&
        !std::holds_alternative<CompleteCommand>(body)) {
      const Command check = {{}, body, command.scope, {kRejectsEveryCause.causes, true}};
      const Outcome outcome = hot.Apply(check, now);
      ASSERT_TRUE(cold.Apply(check, now).warnings == outcome.warnings) << CommandText(command);
      for (const CommandWarning& warning : outcome.warnings) seen->insert(warning.cause);
    }
    ASSERT_TRUE(hot.Apply(command, now).warnings == cold.Apply(command, now).warnings);
  }
  EXPECT_EQ(hot.machine().StateHash(), cold.machine().StateHash());
}

TEST(Warnings, ColdRowsGiveTheSameWarnings) {
  const auto [first, last] = SeedRange(12);
  std::set<WarningCause> seen;
  for (uint64_t seed = first; seed <= last && !HasFailure(); ++seed) {
    SCOPED_TRACE("HOLDFAST_SEEDS=" + std::to_string(seed));
    CompareWarningsHotAndCold(seed, &seen);
  }
  if (last - first >= 11) {
    EXPECT_GE(seen.size(), 4u);
  }
}

}  // namespace
}  // namespace holdfast

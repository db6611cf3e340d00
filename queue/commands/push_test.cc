// What scripts cannot show of push queues: their bounds, their hash and their queries. Also that
// the random streams reach them.

#include "queue/model/push.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/mutant.h"
#include "base/types.h"
#include "gtest/gtest.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/push_queries.h"
#include "queue/testing/comparison.h"
#include "queue/testing/machine_driver.h"
#include "queue/testing/oracle.h"
#include "queue/testing/random_commands.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

class PushMachine {
 public:
  PushMachine() { Apply(RaiseLevelCommand{kLevelOfPush}); }

  OutcomeCode Apply(const CommandBody& body) { return driver_.Apply({{}, body}, kTestOrigin).code; }
  OutcomeCode SetPush(std::string_view queue, std::string_view settings) {
    return Apply(ConfigureQueueCommand{.queue = queue, .push = settings});
  }
  void Restart() {
    driver_.Flush();
    driver_.Restart();
  }
  const Machine& machine() const { return driver_.machine(); }
  PushQueries queries() const { return PushQueries(machine()); }

 private:
  MachineDriver driver_{{.machine = {}, .schedule = {.check_invariants = 2000}}};
};

TEST(PushBounds, FullShardRefusesOnlyAnotherPushQueue) {
  PushMachine shard;
  for (size_t n = 0; n < kPushQueuesMax; ++n) {
    ASSERT_EQ(shard.SetPush(Intern(std::to_string(n)), "a"), OutcomeCode::kOk);
  }
  shard.Restart();
  EXPECT_EQ(shard.SetPush("more", "a"), OutcomeCode::kTooManyQueues);
  EXPECT_EQ(shard.machine().FindQueue("more"), nullptr);
  EXPECT_EQ(shard.SetPush("plain", ""), OutcomeCode::kOk);
  EXPECT_EQ(shard.SetPush("0", "b"), OutcomeCode::kOk);
  EXPECT_EQ(shard.Apply(DeleteQueueCommand{"0"}), OutcomeCode::kOk);
  EXPECT_EQ(shard.SetPush("more", "a"), OutcomeCode::kOk);
}

TEST(PushBounds, SettingsAndStatusesHaveAtMost64KiB) {
  const std::string too_long((64 << 10) + 1, 'x');
  const std::string_view longest = std::string_view(too_long).substr(1);
  PushMachine shard;
  EXPECT_EQ(shard.SetPush("q", too_long), OutcomeCode::kInvalidArgument);
  EXPECT_EQ(shard.SetPush("q", longest), OutcomeCode::kOk);
  shard.Apply(EnqueueCommand{"q", {JobSpec()}});
  const LeaseRef job = {JobId(1), LeaseToken(0)};
  EXPECT_EQ(shard.Apply(SettlePushCommand{.held = job, .statuses = too_long}),
            OutcomeCode::kInvalidArgument);
  EXPECT_EQ(shard.Apply(SettlePushCommand{.held = job, .statuses = longest}), OutcomeCode::kOk);
  EXPECT_EQ(shard.machine().FindQueue("q")->bytes, 8 + longest.size());
}

TEST(PushSettingsRow, IsPartOfTheStateHash) {
  const auto hash_with = [](std::string_view settings) {
    PushMachine shard;
    shard.SetPush("q", settings);
    shard.Restart();
    return shard.machine().StateHash();
  };
  EXPECT_EQ(hash_with("a"), hash_with("a"));
  EXPECT_NE(hash_with("a"), hash_with("b"));
}

TEST(PushSettingsRow, EachChangeIsCounted) {
  PushMachine shard;
  const uint64_t& changes = shard.queries().changes();
  shard.SetPush("q", "a");
  shard.SetPush("q", "b");
  shard.SetPush("r", "a");
  shard.Apply(ConfigureQueueCommand{.queue = "q"});
  EXPECT_EQ(changes, 3U);
  EXPECT_EQ(shard.queries().queues().size(), 2U);
  shard.SetPush("q", "");
  shard.Apply(DeleteQueueCommand{"r"});
  EXPECT_EQ(changes, 5U);
  EXPECT_TRUE(shard.queries().queues().empty());
}

// Its stream has push queues, travelling jobs and records.
constexpr uint64_t kSeedWithPush = 9;

CommandStream StreamWithPush() { return RandomStream(kSeedWithPush, 2000, Expiring::kLazily); }

TEST(RandomPushes, ReachEachStepAndEachRefusal) {
  const Machine::Options shard = ShardOfStream(kSeedWithPush);
  Oracle oracle(shard.shard, shard.shards);
  std::map<PushStep, int> steps;
  std::map<OutcomeCode, int> codes;
  for (const auto& [command, now] : StreamWithPush()) {
    const OutcomeCode code = oracle.Apply(command, now).code;
    const auto* const push = std::get_if<SettlePushCommand>(&command.body);
    if (push == nullptr) continue;
    ++codes[code];
    if (code == OutcomeCode::kOk) ++steps[push->step];
  }
  EXPECT_EQ(steps.size(), 6U);
  for (const OutcomeCode code : {OutcomeCode::kJobNotFound, OutcomeCode::kLeaseInvalid,
                                 OutcomeCode::kRecordChanged, OutcomeCode::kInvalidArgument}) {
    EXPECT_GT(codes[code], 0) << CodeText(code);
  }
}

TEST(RandomPushes, AreReadBackFromTheirText) {
  for (const auto& [command, now] : StreamWithPush()) {
    const std::string text = CommandText(command);
    if (!text.starts_with("push") && !text.starts_with("configure")) continue;
    std::string error;
    const std::optional<Command> read = ParseCommand(text, &error);
    ASSERT_TRUE(read.has_value()) << text << ": " << error;
    EXPECT_EQ(CommandText(read.value_or(Command())), text);
  }
}

#ifdef HOLDFAST_MUTANTS
TEST(RandomPushes, CatchTheMutantsOfTheMachine) {
  const CommandStream stream = StreamWithPush();
  const MachineDriver::Options options = {.machine = ShardOfStream(kSeedWithPush), .schedule = {}};
  for (const Mutant mutant : {Mutant::kHandOutErasesStatuses, Mutant::kStatusesOverwritten}) {
    SetMutant(mutant);
    EXPECT_TRUE(CompareWithOracle(stream, options).has_value()) << MutantName(mutant);
  }
  SetMutant(Mutant::kNone);
  EXPECT_FALSE(CompareWithOracle(stream, options).has_value());
}
#endif

}  // namespace
}  // namespace holdfast

// The bounds of batches, lanes, kicks and purges, which are too large for scripts.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/types.h"
#include "gtest/gtest.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/tables/batch_table.h"
#include "queue/testing/machine_driver.h"
#include "queue/testing/text.h"
#include "queue/testing/travel_state.h"
#include "queue/travel_queries.h"

namespace holdfast {
namespace {

class BatchBounds : public testing::Test {
 protected:
  BatchBounds() { Apply(RaiseLevelCommand{kNewestLevel}); }

  OutcomeCode Apply(const CommandBody& body) {
    return machine_.Apply({{}, body}, kTestOrigin).code;
  }
  OutcomeCode Change(std::string_view queue, const BatchChange& change) {
    return Apply(EnqueueCommand{queue, {}, change});
  }
  // Opens the largest batches until one is refused, and returns how many fit.
  uint64_t Fill(std::string_view queue) {
    for (uint64_t n = 0; n < 10'000; ++n) {
      const OutcomeCode code = Change(queue, {std::to_string(n), false, large_, large_});
      if (code == OutcomeCode::kOk) continue;
      EXPECT_EQ(code, OutcomeCode::kTooManyBatches);
      return n;
    }
    return 0;
  }
  const BatchTable& batches() const { return TravelQueries(machine_).batches(); }

  const std::string large_ = std::string(kBatchFollowUpBytesMax, 'x');
  Machine machine_ = Machine(Machine::Options());
};

TEST_F(BatchBounds, OneQueueTakesHalfOfTheRoom) {
  ASSERT_EQ(Change("a", {.name = "small"}), OutcomeCode::kOk);
  const uint64_t half = Fill("a");
  EXPECT_EQ(half, 988u);  // 128 MiB, at two follow-ups of 66 KiB and the bookkeeping
  EXPECT_EQ(Change("a", {"small", false, large_, large_}), OutcomeCode::kTooManyBatches);
  EXPECT_EQ(Fill("b"), half);
  EXPECT_EQ(Fill("c"), 0u);
  EXPECT_EQ(machine_.FindQueue("c"), nullptr);

  // A full table still lets a batch end. Its room is free once its follow-ups are on their way.
  EXPECT_EQ(Change("a", {.name = "0", .close = true}), OutcomeCode::kOk);
  EXPECT_EQ(Fill("c"), 0u);
  ASSERT_EQ(batches().ended().size(), 1u);
  EXPECT_EQ(Apply(FinishBatchCommand{*batches().ended().begin()}), OutcomeCode::kOk);
  EXPECT_EQ(Fill("c"), 1u);

  EXPECT_EQ(Apply(DeleteQueueCommand{"b"}), OutcomeCode::kOk);
  EXPECT_EQ(Fill("d"), half);
  machine_.CheckInvariants();
}

TEST_F(BatchBounds, RefusesFieldsThatAreTooLarge) {
  const std::string name(kBatchNameBytesMax, 'n');
  for (const BatchChange& change :
       {BatchChange(), BatchChange{.name = Intern(name + "n")},
        BatchChange{.name = name, .on_success = Intern(large_ + "x")},
        BatchChange{.name = name, .on_end = Intern(large_ + "x")},
        BatchChange{.name = name, .keep = kBatchKeepMax + LogDuration::Micros(1)}}) {
    EXPECT_EQ(Change("a", change), OutcomeCode::kInvalidArgument);
  }
  EXPECT_TRUE(batches().running().empty());
  EXPECT_EQ(Change("a", {name, false, large_, large_, kBatchKeepMax}), OutcomeCode::kOk);
}

TEST_F(BatchBounds, TheFinishedBatchThatEndsSoonestMakesRoom) {
  for (size_t n = 0; n < BatchTable::kFinishedMax; ++n) {
    ASSERT_EQ(Change("a", {std::to_string(n), true}), OutcomeCode::kOk);
  }
  EXPECT_GT(machine_.NextDeadline(), kTestOrigin);
  ASSERT_EQ(Change("a", {.name = "late", .close = true, .keep = kBatchKeepMax}), OutcomeCode::kOk);
  EXPECT_LE(machine_.NextDeadline(), kTestOrigin);
  Apply(ExpireCommand());
  EXPECT_EQ(batches().finished().size(), BatchTable::kFinishedMax);
  EXPECT_EQ(batches().Find(BatchTable::Name("a", "0")), nullptr);
  EXPECT_NE(batches().Find(BatchTable::Name("a", "late")), nullptr);
}

TEST(LaneBounds, FewEmptyLanesLinger) {
  MachineDriver driver({});
  const auto apply = [&driver](const CommandBody& body) {
    return driver.Apply({{}, body}, kTestOrigin);
  };
  apply(RaiseLevelCommand{kNewestLevel});
  for (uint64_t transfer = 1; transfer <= 2; ++transfer) {
    EnqueueCommand enqueue = {"q", {}};
    enqueue.jobs.resize(kItemsPerCommandMax);
    MoveCommand move = {.queue = "q"};
    for (const ItemOutcome& item : apply(enqueue).items) {
      move.moves.push_back({item.job, Intern("to" + std::to_string(item.job.value()))});
    }
    ASSERT_EQ(apply(move).code, OutcomeCode::kOk);
    driver.Flush();
    driver.Restart();
    AcknowledgeCommand acknowledge = {.transfer = transfer, .answered = transfer};
    for (const MoveCommand::Move& moved : move.moves) {
      acknowledge.receipts.push_back({{moved.job, driver.DepartureOf(moved.job)}});
    }
    ASSERT_EQ(apply(acknowledge).code, OutcomeCode::kOk);
  }
  EXPECT_EQ(driver.machine().totals().entries, 0u);
  EXPECT_EQ(driver.store().Travels().lanes.size(), 1024u);
  driver.machine().CheckInvariants();
}

TEST(KickBounds, KickStopsAfterTenThousandSleepers) {
  MachineDriver driver({.machine = {}, .schedule = {.check_invariants = 0}});
  const auto apply = [&driver](const CommandBody& body) {
    return driver.Apply({{}, body}, kTestOrigin);
  };
  apply(RaiseLevelCommand{kNewestLevel});
  EnqueueCommand enqueue = {"q", {}};
  enqueue.jobs.resize(1);
  ReserveCommand reserve;
  reserve.queues = {"q"};
  for (uint32_t i = 0; i < kSkippedSleepersMax; ++i) {
    const JobId job = apply(enqueue).items.front().job;
    apply(reserve);
    apply(CompleteCommand{.held = {job, LeaseToken(1)},
                          .mode = CompleteMode::kSuspend,
                          .delay = LogDuration::Seconds(10),
                          .steps = {"\4sleep"}});
  }
  enqueue.jobs.front().delay = LogDuration::Seconds(20);
  apply(enqueue);
  driver.Flush();
  driver.Restart();
  const KickCommand kick = {.queue = "q", .bound = 9};
  const Outcome stopped = apply(kick);
  EXPECT_EQ(stopped.number.jobs(), 0u);
  EXPECT_EQ(stopped.number.sleepers(), kSkippedSleepersMax);
  apply(KickCommand{.queue = "q", .bound = 1, .takes_sleepers = true});
  const Outcome passed = apply(kick);
  EXPECT_EQ(passed.number.jobs(), 1u);
  EXPECT_EQ(passed.number.sleepers(), kSkippedSleepersMax - 1);
}

TEST(PurgeBounds, WaitsForABoundedNumberOfLeases) {
  Machine machine = Machine(Machine::Options());
  const auto apply = [&machine](const std::string& line) {
    std::string error;
    return machine.Apply(ParseCommand(line, &error).value(), kTestOrigin);
  };
  apply("raise-level 10");
  apply("options q cancel_mode=wait");
  for (uint64_t leases = 0; leases < kPurgedLeasesMax; leases += 100) {
    apply("enqueue q x100");
    ASSERT_EQ(apply("reserve q max=100").grants.size(), 100u);
  }
  apply("enqueue q x2");
  ASSERT_EQ(apply("reserve q").grants.size(), 1u);
  const std::string purge = "purge q ; await-leases request=1";
  EXPECT_EQ(apply(purge).code, OutcomeCode::kReserved);
  EXPECT_EQ(apply("reserve q").grants.size(), 1u);  // the ready job has stayed

  // The request id has not remembered the refusal.
  ASSERT_EQ(apply("delete 1/1 2/1").code, OutcomeCode::kOk);
  const Outcome purged = apply(purge);
  EXPECT_EQ(purged.code, OutcomeCode::kOk);
  EXPECT_EQ(purged.number.jobs(), kPurgedLeasesMax);
  EXPECT_EQ(machine.FindQueue("q")->counts[static_cast<size_t>(JobState::kReserved)],
            kPurgedLeasesMax);
  machine.CheckInvariants();
}

}  // namespace
}  // namespace holdfast

#include "queue/tables/packed_outcome.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>

#include "base/prng.h"
#include "base/types.h"
#include "gtest/gtest.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/state_hash.h"
#include "queue/tables/request_share.h"
#include "queue/testing/machine_driver.h"
#include "queue/testing/text.h"

namespace holdfast {
namespace {

auto FieldsOfItem(const ItemOutcome& item) {
  return std::tie(item.code, item.state, item.deduplicated, item.job, item.due, item.replaced,
                  item.state_known, item.is_outbox_entry, item.is_cancelled);
}

void ExpectUnpacksTo(const PackedOutcome& packed, const Outcome& outcome) {
  Outcome back;
  packed.Unpack(&back);
  ASSERT_EQ(back.items.size(), outcome.items.size());
  for (size_t i = 0; i < back.items.size(); ++i) {
    ASSERT_TRUE(FieldsOfItem(back.items[i]) == FieldsOfItem(outcome.items[i])) << "item " << i;
  }
  ASSERT_EQ(back.grants.size(), outcome.grants.size());
  for (size_t i = 0; i < back.grants.size(); ++i) {
    const Grant& grant = outcome.grants[i];
    ASSERT_EQ(JobText(back.grants[i].job, Detail::kFull), JobText(grant.job, Detail::kFull));
    ASSERT_EQ(HashOf(back.grants[i].job), HashOf(grant.job)) << "grant " << i;
    ASSERT_EQ(back.grants[i].queue, grant.queue);
    ASSERT_EQ(back.grants[i].batch, grant.batch);
  }
}

// Rows that keep their step for a while, and then jump by any amount in either direction.
Outcome OutcomeWithRuns(Prng* prng) {
  const auto number = [prng] { return prng->Next() >> prng->Below(64); };
  const auto flag = [prng] { return prng->Chance(1, 2); };
  const uint64_t run = prng->Between(1, 20);
  Outcome outcome;
  ItemOutcome item;
  uint64_t step = 0;
  for (uint64_t n = prng->Below(60); n > 0; --n) {
    if (prng->Chance(1, run)) {
      const auto code = prng->Below(static_cast<uint64_t>(OutcomeCode::kTooManyOverrides) + 1);
      item = {static_cast<OutcomeCode>(code),
              static_cast<JobState>(prng->Below(kJobStates)),
              flag(),
              JobId(number()),
              LogTime::FromMicros(number()),
              flag(),
              flag(),
              flag(),
              flag()};
      step = flag() ? number() : uint64_t{1} << 63;
    }
    item.job = JobId(item.job.value() + step);
    outcome.items.push_back(item);
  }
  Grant grant;
  for (uint64_t n = prng->Below(40); n > 0; --n) {
    Job& job = grant.job;
    job.id = JobId(job.id.value() + 16);
    if (prng->Chance(1, run)) {
      job.priority = static_cast<uint32_t>(number());
      job.token = LeaseToken(number());
      job.payload_digest = prng->Next();
      job.started = kTestOrigin + LogDuration::Micros(static_cast<int64_t>(prng->Below(1 << 30)));
      SetMarks(static_cast<uint8_t>(prng->Below(kMarksMax + 1)), &job);
      grant.queue = std::string(prng->Below(3), 'q');
      grant.batch = std::string(prng->Below(3), flag() ? 'q' : 'b');
    }
    outcome.grants.push_back(grant);
  }
  return outcome;
}

TEST(PackedOutcome, GivesBackEveryItemAndGrant) {
  ExpectUnpacksTo(PackedOutcome(Outcome()), Outcome());
  for (uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    const Outcome outcome = OutcomeWithRuns(&prng);
    const PackedOutcome packed(outcome);
    ExpectUnpacksTo(packed, outcome);
    EXPECT_EQ(packed.weight(), WeightOf(outcome));
  }
}

// Outcomes of a real machine, for jobs that differ in size and content.
class PackedSize : public testing::Test {
 protected:
  Outcome Apply(const CommandBody& body) {
    now_ = now_ + LogDuration::Micros(static_cast<int64_t>(prng_.Below(1000)));
    return driver_.Apply({{}, body}, now_);
  }
  Outcome Enqueue(size_t count, uint64_t delay_micros_max = 0) {
    EnqueueCommand enqueue = {"mail", {}};
    enqueue.jobs.resize(count);
    for (JobSpec& job : enqueue.jobs) {
      job.delay = LogDuration::Micros(static_cast<int64_t>(prng_.Below(delay_micros_max + 1)));
      job.payload_size_bytes = static_cast<uint32_t>(prng_.Below(1000));
      job.payload_digest = prng_.Next();
    }
    return Apply(enqueue);
  }

 private:
  Prng prng_{1};
  LogTime now_ = kTestOrigin;
  MachineDriver driver_{MachineDriver::Options()};
};

TEST_F(PackedSize, BulkEnqueueTakesAFewBytes) {
  const Outcome outcome = Enqueue(kItemsPerCommandMax);
  const PackedOutcome packed(outcome);
  ExpectUnpacksTo(packed, outcome);
  EXPECT_LE(packed.bytes(), 16U);
  EXPECT_EQ(packed.weight(), 1U);
}

TEST_F(PackedSize, GrantTakesAbout20Bytes) {
  for (size_t n = 0; n < kItemsPerCommandMax; ++n) Enqueue(1);
  const Outcome outcome = Apply(ReserveCommand{{"mail"}, kItemsPerCommandMax, {}, {}});
  ASSERT_EQ(outcome.grants.size(), kItemsPerCommandMax);
  const PackedOutcome packed(outcome);
  ExpectUnpacksTo(packed, outcome);
  EXPECT_LE(packed.bytes(), 24 * kItemsPerCommandMax);
  EXPECT_EQ(packed.weight(), 126U);
  EXPECT_LE(packed.bytes(), 200 * packed.weight());
}

TEST_F(PackedSize, IrregularItemsTakeAbout200BytesForEachUnitOfWeight) {
  const Outcome outcome = Enqueue(kItemsPerCommandMax, 60'000'000);
  const PackedOutcome packed(outcome);
  ExpectUnpacksTo(packed, outcome);
  EXPECT_EQ(packed.weight(), 32U);
  EXPECT_LE(packed.bytes(), 225 * packed.weight());
}

}  // namespace
}  // namespace holdfast

#include "server/services/basic/worker_slots.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

using Why = EndedLease::Why;

constexpr LeaseRef kLease = {JobId(7), LeaseToken(1)};

MonotonicTime At(int64_t seconds) { return MonotonicTime() + absl::Seconds(seconds); }

// One slot, taken at 0 by a lease of a minute.
WorkerSlots Taken(absl::Duration run_max = {}, absl::Duration lease = absl::Minutes(1)) {
  WorkerSlots slots(1, run_max);
  slots.Take(kLease, {At(0), lease});
  return slots;
}

void Hear(WorkerSlots* slots, Why why, LeaseToken token = kLease.token) {
  slots->Hear({kLease.job, token, Holder(), why});
}

TEST(WorkerSlots, LeaseIsExtendedOnceAtItsHalf) {
  WorkerSlots slots = Taken();
  EXPECT_TRUE(slots.TakeDue(At(29)).touches.empty());
  EXPECT_TRUE(slots.TakeDue(At(30)).touches.contains(absl::Seconds(3570)));
  EXPECT_TRUE(slots.TakeDue(At(3000)).touches.empty());
}

TEST(WorkerSlots, FailedTouchIsRepeatedWithTheSameEnd) {
  WorkerSlots slots = Taken();
  slots.TakeDue(At(30));
  slots.Retry(kLease, At(31));
  EXPECT_TRUE(slots.TakeDue(At(31)).touches.contains(absl::Seconds(3569)));
}

TEST(WorkerSlots, LeaseBeyondAnHourIsTheRunTime) {
  WorkerSlots slots = Taken({}, absl::Hours(2));
  EXPECT_TRUE(slots.TakeDue(At(7200)).touches.empty());
}

TEST(WorkerSlots, LongerLeaseIsCutOnlyAtTheRunTime) {
  WorkerSlots slots = Taken(absl::Seconds(50));
  EXPECT_TRUE(slots.TakeDue(At(49)).touches.empty());
  WorkerSlots ending = slots;
  EXPECT_TRUE(slots.TakeDue(At(50)).touches.contains(absl::Milliseconds(1)));
  ending.ExtendAll(At(49));
  EXPECT_TRUE(ending.TakeDue(At(49)).touches.empty());
  EXPECT_EQ(ending.next_due(), MonotonicTime::InfiniteFuture());
}

TEST(WorkerSlots, OnlyASettlementFreesASlot) {
  for (const Why why : {Why::kExpired, Why::kDeleted, Why::kPurged, Why::kCancelling}) {
    WorkerSlots slots = Taken();
    Hear(&slots, why);
    Hear(&slots, Why::kSettled);
    Hear(&slots, Why::kSettledLate, LeaseToken(2));
    slots.Vanished(kLease);
    EXPECT_EQ(slots.free(), 0u);
    EXPECT_EQ(slots.is_stuck(), why == Why::kExpired);
    Hear(&slots, Why::kSettledLate);
    EXPECT_EQ(slots.free(), 1u);
    EXPECT_EQ(slots.ended(), 0u);
  }
}

TEST(WorkerSlots, LastClosesTheSlot) {
  WorkerSlots slots = Taken();
  Hear(&slots, Why::kLast);
  Hear(&slots, Why::kSettled);
  EXPECT_EQ(slots.taken(), 0u);
  EXPECT_EQ(slots.free(), 0u);
}

TEST(WorkerSlots, LostNoticeOfASettlementIsFoundByALook) {
  WorkerSlots slots = Taken();
  ASSERT_EQ(slots.TakeDue(At(30)).looks.size(), 1u);
  slots.Vanished(kLease);
  EXPECT_EQ(slots.free(), 1u);
}

TEST(WorkerSlots, EndedJobIsOverdueAnHourAfterItsRunTime) {
  WorkerSlots slots = Taken();
  Hear(&slots, Why::kPurged);
  EXPECT_EQ(slots.TakeDue(At(7199)).overdue, JobId());
  EXPECT_EQ(slots.TakeDue(At(7200)).overdue, kLease.job);
}

}  // namespace
}  // namespace holdfast

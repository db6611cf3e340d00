#include "server/engine/shard/holder_registry.h"

#include <cstdint>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

EndedLease LeaseOf(const Holder& holder, uint64_t job) {
  EndedLease lease{};
  lease.job = JobId(job);
  lease.holder = holder;
  return lease;
}

class Holders : public testing::Test {
 protected:
  Holder Open() {
    return registry_.Open(LeasesAtClose::kRelease,
                          [this](const EndedLease& lease) { told_.push_back(lease.job); });
  }

  HolderRegistry registry_{NodeId(1), 1};
  std::vector<JobId> told_;
};

TEST_F(Holders, AreToldOfTheirOwnLeases) {
  const Holder one = Open();
  const Holder other = Open();
  registry_.Notify(LeaseOf(one, 7));
  EXPECT_EQ(told_, std::vector<JobId>({JobId(7)}));
  registry_.Close(other);
  registry_.Notify(LeaseOf(other, 8));
  EXPECT_EQ(told_, std::vector<JobId>({JobId(7)}));
}

// A Work stream whose last lease ends while the node drains has nothing left to do, and closes
// there and then. It waited for itself: its loop stood still, and the node did not stop.
TEST_F(Holders, MayCloseWhenTheyAreToldOfALease) {
  Holder holder;
  int calls = 0;
  holder = registry_.Open(LeasesAtClose::kExpire, [&](const EndedLease&) {
    ++calls;
    registry_.Close(holder);
  });
  registry_.Notify(LeaseOf(holder, 7));
  registry_.Notify(LeaseOf(holder, 8));
  EXPECT_EQ(calls, 1);
}

TEST_F(Holders, DigestOfABasicCallGivesAPlainHolderWithSlots) {
  const uint64_t digest = UINT64_MAX;
  const Holder call =
      registry_.Open(LeasesAtClose::kExpire, nullptr, EndsHeard::kSlots, StreamDigest(digest));
  Holder expected = {NodeId(1), Holder::OutlivingIncarnation(1), Holder::NumberWithSlots(digest)};
  expected.GiveSlots();
  EXPECT_EQ(call, expected);
  EXPECT_TRUE(call.can_be_taken_over());
  EXPECT_FALSE(call.is_reportable() || call.is_abandoned());
}

TEST_F(Holders, ResumedLeaseOfABasicCallCanExpireAgain) {
  registry_.ExpectRepeats();
  int heard = 0;
  const Holder call = registry_.Open(
      LeasesAtClose::kExpire, [&heard](const EndedLease&) { ++heard; }, EndsHeard::kSlots);
  const EndedLease lease = {JobId(7), LeaseToken(1), call, EndedLease::Why::kExpired};
  registry_.Notify(lease);
  registry_.Notify(lease);
  EXPECT_EQ(heard, 2);
}

TEST_F(Holders, RepeatNeedsTheSameHolderAndReason) {
  registry_.ExpectRepeats();
  EndedLease lease = LeaseOf(Open(), 7);
  const auto notify_twice = [&] {
    registry_.Notify(lease);
    registry_.Notify(lease);
  };
  notify_twice();
  EXPECT_EQ(told_.size(), 1u);
  lease.why = EndedLease::Why::kSettled;
  notify_twice();
  EXPECT_EQ(told_.size(), 2u);
  lease.holder = Open();
  notify_twice();
  EXPECT_EQ(told_.size(), 3u);
}

}  // namespace
}  // namespace holdfast

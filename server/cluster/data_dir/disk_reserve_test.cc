#include "server/cluster/data_dir/disk_reserve.h"

#include "gtest/gtest.h"

namespace holdfast {
namespace {

using Verdict = DiskReserve::Verdict;

constexpr uint64_t kMiB = 1 << 20;
constexpr uint64_t kDisk = 10'000 * kMiB;

TEST(DiskReserveTest, TheDefaultFollowsTheDisk) {
  EXPECT_EQ(DiskReserve::BytesFor(0, 400 * kMiB), 128 * kMiB);
  EXPECT_EQ(DiskReserve::BytesFor(0, kDisk), 500 * kMiB);
  EXPECT_EQ(DiskReserve::BytesFor(0, 1000 * kDisk), 1024 * kMiB);
  EXPECT_EQ(DiskReserve::BytesFor(5, kDisk), 5u);
}

TEST(DiskReserveTest, JobsAreRefusedBelowTheReserveAndSomewhatAboveItAfterwards) {
  DiskReserve reserve(100 * kMiB);
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 300 * kMiB}), Verdict::kEnough);
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 299 * kMiB}), Verdict::kScarce);
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 100 * kMiB}), Verdict::kScarce);
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 99 * kMiB}), Verdict::kNearlyFull);
  EXPECT_EQ(reserve.text(),
            "99 MiB of its disk are free, and it reserves 100 MiB (--min-free-bytes)");
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 109 * kMiB}), Verdict::kNearlyFull);
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 110 * kMiB}), Verdict::kScarce);
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 109 * kMiB}), Verdict::kScarce);
}

TEST(DiskReserveTest, AMemberIsNamedBeforeAndAfterItRefuses) {
  v1::Member member;
  member.set_node_id(3);
  member.mutable_status()->set_disk_free_bytes(300 * kMiB);
  EXPECT_EQ(DiskWarning(member, {}), "") << "an older version keeps nothing";
  member.mutable_status()->set_disk_reserve_bytes(100 * kMiB);
  EXPECT_EQ(DiskWarning(member, {}), "");
  member.mutable_status()->set_disk_free_bytes(200 * kMiB);
  EXPECT_TRUE(DiskWarning(member, {}).starts_with("node 3 will soon refuse new jobs: 200 MiB"));
  member.mutable_status()->set_disk_free_bytes(50 * kMiB);
  EXPECT_TRUE(DiskWarning(member, {}).starts_with("node 3 refuses new jobs: 50 MiB"));
}

TEST(DiskReserveTest, OnlyTheVotersOfItsShardsStandInForAFullMember) {
  v1::ClusterView view;
  for (uint64_t node = 1; node <= 7; ++node) {
    v1::Member* const member = view.add_members();
    member->set_node_id(node);
    member->set_disk_id(node);
    member->set_state(v1::MEMBER_STATE_VOTER);
    member->mutable_status()->set_disk_reserve_bytes(100 * kMiB);
    member->mutable_status()->set_disk_free_bytes(node <= 3 ? 0 : kDisk);
  }
  EXPECT_TRUE(DiskWarning(view.members(0), view).starts_with("node 1 has a nearly full disk"));
  v1::ShardStatus* const lacking = view.add_shards();
  for (const uint64_t node : {1, 2, 4}) lacking->add_nodes(node);
  v1::ShardStatus* const roomy = view.add_shards();
  for (const uint64_t node : {3, 5, 6}) roomy->add_nodes(node);
  EXPECT_TRUE(DiskWarning(view.members(0), view).starts_with("node 1 refuses new jobs"));
  EXPECT_TRUE(DiskWarning(view.members(2), view).starts_with("node 3 has a nearly full disk"));
}

TEST(DiskReserveTest, TheReportedReserveIncludesTheMargin) {
  DiskReserve reserve(100 * kMiB);
  for (const uint64_t free : {200, 105, 99, 105, 10, 109, 110, 100}) {
    reserve.Judge({.total_bytes = kDisk, .free_bytes = free * kMiB});
    v1::NodeStatus status;
    status.set_disk_free_bytes(free * kMiB);
    status.set_disk_reserve_bytes(reserve.full_below_bytes());
    EXPECT_EQ(IsDiskFull(status), reserve.is_full()) << free;
  }
}

TEST(DiskReserveTest, ADiskWithoutRoomForASegmentIsExhausted) {
  DiskReserve reserve(1024 * kMiB);
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 64 * kMiB}), Verdict::kNearlyFull);
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 63 * kMiB}), Verdict::kExhausted);
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 95 * kMiB}), Verdict::kExhausted);
  EXPECT_EQ(reserve.Judge({.total_bytes = kDisk, .free_bytes = 96 * kMiB}), Verdict::kNearlyFull);
  EXPECT_EQ(DiskReserve(kMiB).Judge({.total_bytes = kDisk, .free_bytes = 9 * kMiB}),
            Verdict::kEnough);
}

}  // namespace
}  // namespace holdfast

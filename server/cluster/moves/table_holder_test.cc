#include "server/cluster/moves/table_holder.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "gtest/gtest.h"
#include "server/cluster/moves/table_exchange.h"

namespace holdfast {
namespace {

class TableHolderTest : public testing::Test {
 protected:
  std::string Offer(uint64_t version) {
    loop_.Run([&] { EXPECT_TRUE(holder_.Offer({.version = version}).ok()); });
    return std::exchange(trace_, "");
  }
  std::string EndSave(const absl::Status& status) {
    std::exchange(saved_, nullptr)(status);
    events_.RunFor(1'000'000);
    return std::exchange(trace_, "");
  }

  EventQueue events_;
  SimulatedExecutor loop_{&events_};
  std::string trace_;
  TableHolder::Saved saved_;
  TableHolder holder_{
      {.version = 1},
      2,
      {.loop = &loop_,
       .save =
           [this](const std::string&, TableHolder::Saved saved) {
             absl::StrAppend(&trace_, "save ", holder_.latest()->version, ";");
             saved_ = std::move(saved);
           },
       .on_followed =
           [this] { absl::StrAppend(&trace_, "follow ", holder_.followed()->version, ";"); },
       .on_adopted =
           [this] { absl::StrAppend(&trace_, "adopt ", holder_.adopted()->version, ";"); },
       .on_problem = [this](const absl::Status&) { trace_ += "problem;"; }}};
};

TEST_F(TableHolderTest, StoresThenFollowsThenAdoptsOneTableAtATime) {
  EXPECT_EQ(Offer(1), "");
  EXPECT_EQ(Offer(2), "save 2;");
  EXPECT_EQ(Offer(4), "");
  EXPECT_EQ(Offer(3), "");
  EXPECT_EQ(EndSave(absl::OkStatus()), "follow 2;adopt 2;save 4;");
  EXPECT_EQ(EndSave(absl::OkStatus()), "follow 4;adopt 4;");
}

TEST_F(TableHolderTest, FullDiskFollowsATableButDoesNotAdoptIt) {
  Offer(2);
  EXPECT_EQ(EndSave(absl::ResourceExhaustedError("full")), "follow 2;problem;save 2;");
  EXPECT_EQ(holder_.adopted()->version, 1);
  EXPECT_EQ(EndSave(absl::OkStatus()), "adopt 2;");
}

// A node that was down during a recovery of shard 0 kept a lost table with the present version.
TEST_F(TableHolderTest, TableFromAfterARecoveryReplacesALostOneOfItsVersion) {
  const PlacementRow row = {.voters = {NodeId(1)}};
  const PlacementTable lost = {.version = 2, .rows = {row, row}};
  PlacementTable present = lost;
  present.rows[0].generation = 1;
  const auto offer = [this](const PlacementTable& table) {
    loop_.Run([&] { EXPECT_TRUE(holder_.Offer(table).ok()); });
  };
  Pinger::Said leader = {.placement_version = 2, .leads = {{ShardId(0), Term(7)}}};
  offer(lost);
  EndSave(absl::OkStatus());
  EXPECT_FALSE(MayHaveOtherTable(leader, *holder_.latest()));
  leader.leads[0].term = Term(uint64_t{1} << kGenerationShift);
  EXPECT_TRUE(MayHaveOtherTable(leader, *holder_.latest()));
  offer(present);
  offer(lost);
  EndSave(absl::OkStatus());
  EXPECT_EQ(*holder_.adopted(), present);
  EXPECT_FALSE(MayHaveOtherTable(leader, *holder_.latest()));
}

TEST_F(TableHolderTest, RefusesRowsForAnotherNumberOfShards) {
  EXPECT_TRUE(absl::IsFailedPrecondition(holder_.Offer({.version = 2, .rows = {{}}})));
  EXPECT_EQ(holder_.latest()->version, 1);
}

}  // namespace
}  // namespace holdfast

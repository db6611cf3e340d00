#include "server/cluster/moves/table_holder.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/testing/simulated_executor.h"
#include "gtest/gtest.h"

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

TEST_F(TableHolderTest, RefusesRowsForAnotherNumberOfShards) {
  EXPECT_TRUE(absl::IsFailedPrecondition(holder_.Offer({.version = 2, .rows = {{}}})));
  EXPECT_EQ(holder_.latest()->version, 1);
}

}  // namespace
}  // namespace holdfast

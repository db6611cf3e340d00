#include "server/services/jobs/settlement_line.h"

#include <optional>
#include <string>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

class SettlementLineTest : public testing::Test {
 protected:
  void Ready(const SettlementLine::PlacePtr& place, char name) {
    SettlementLine::Ready(place, [this, place, name] {
      submitted_ += name;
      line_.Leave(place);
    });
  }

  SettlementLine line_;
  std::string submitted_;
};

TEST_F(SettlementLineTest, SettlementFollowsEarlierOnesOfItsJobsAndShard) {
  const auto reading = line_.Enter({JobId(1)}, 0);
  Ready(line_.Enter({JobId(2), JobId(1), JobId(2)}, std::nullopt), 'b');
  Ready(line_.Enter({JobId(2)}, std::nullopt), 'c');
  Ready(line_.Enter({JobId(4)}, 0), 'd');
  Ready(line_.Enter({JobId(3)}, 1), 'e');
  EXPECT_EQ(submitted_, "e");
  Ready(reading, 'a');
  EXPECT_EQ(submitted_, "eabcd");
  EXPECT_FALSE(line_.HasJob(JobId(1)) || line_.HasJob(JobId(2)) || line_.HasShard(0));
}

TEST_F(SettlementLineTest, PlaceThatHasLeftItsShardStopsOnlyItsJob) {
  const auto slow = line_.Enter({JobId(1)}, 0);
  SettlementLine::Ready(slow, [&] { line_.LeaveShard(slow); });
  Ready(line_.Enter({JobId(1)}, std::nullopt), 'a');
  Ready(line_.Enter({JobId(2)}, 0), 'b');
  EXPECT_EQ(submitted_, "b");
  line_.Leave(slow);
  EXPECT_EQ(submitted_, "ba");
}

}  // namespace
}  // namespace holdfast

#include "server/engine/routing/leader_finder.h"

#include <cstdint>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

class LeaderFinderTest : public testing::Test {
 protected:
  using Leader = LeaderFinder::Leader;
  static Leader Led(Term term, uint64_t node) { return {term, NodeId(node), ReplicaId(node * 10)}; }

  std::vector<Leader> told_;
  LeaderFinder finder_{[this](const Leader& leader) { told_.push_back(leader); }};
};

TEST_F(LeaderFinderTest, WithoutClaimsItIsTheOwnView) {
  const std::vector<Leader> views = {Led(Term(2), 1), Led(Term(3), 0), Led(Term(3), 2),
                                     Led(Term(2), 1), Leader()};
  for (const Leader& view : views) {
    finder_.OnOwnView(view);
    finder_.OnOwnView(view);
  }
  EXPECT_EQ(told_, views);
}

TEST_F(LeaderFinderTest, LaterClaimDeposesTheOwnViewsLeader) {
  finder_.OnOwnView(Led(Term(2), 1));
  finder_.OnClaim(Led(Term(3), 2));
  EXPECT_EQ(finder_.leader(), Led(Term(3), 2));
  finder_.OnDisclaim(NodeId(1));
  EXPECT_EQ(finder_.leader(), Led(Term(3), 2));
  finder_.OnDisclaim(NodeId(2));
  finder_.OnClaim(Led(Term(2), 1));
  EXPECT_EQ(finder_.leader(), Led(Term(3), 0));
  finder_.OnClaim(Led(Term(3), 2));  // it can be reached again
  EXPECT_EQ(finder_.leader(), Led(Term(3), 2));
}

TEST_F(LeaderFinderTest, OnlyALaterLeaderHidesAClaim) {
  finder_.OnClaim(Led(Term(3), 2));
  finder_.OnOwnView(Led(Term(9), 0));
  EXPECT_EQ(finder_.leader(), Led(Term(3), 2));
  finder_.OnOwnView(Led(Term(9), 1));
  EXPECT_EQ(finder_.leader(), Led(Term(9), 1));
  finder_.OnOwnView(Leader());
  EXPECT_EQ(finder_.leader().node, NodeId());
}

}  // namespace
}  // namespace holdfast

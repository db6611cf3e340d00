#include "server/services/jobs/result_order.h"

#include <string>
#include <vector>

#include "base/prng.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using Results = std::vector<std::string>;

TEST(ResultOrder, ResultsOfOneLaneLeaveAsTheirRequestsCame) {
  ResultOrder<std::string> order;
  const uint64_t a = order.Begin(LaneOf(1));
  const uint64_t b = order.Begin(LaneOf(1));
  const uint64_t c = order.Begin(LaneOf(1));
  Results out;
  order.Finish(c, "c", &out);
  order.Finish(b, "b", &out);
  EXPECT_EQ(out, Results());
  EXPECT_EQ(order.size(), 3u);
  order.Finish(a, "a", &out);
  EXPECT_EQ(out, Results({"a", "b", "c"}));
  EXPECT_EQ(order.size(), 0u);
}

TEST(ResultOrder, ASlowLaneHoldsUpNoOther) {
  ResultOrder<std::string> order;
  const uint64_t slow = order.Begin(LaneOf(1));
  const uint64_t fast = order.Begin(LaneOf(2));
  const uint64_t behind_slow = order.Begin(LaneOf(1));
  const uint64_t fast_too = order.Begin(LaneOf(2));
  Results out;
  order.Finish(behind_slow, "behind slow", &out);
  order.Finish(fast_too, "fast too", &out);
  order.Finish(fast, "fast", &out);
  EXPECT_EQ(out, Results({"fast", "fast too"}));
  EXPECT_EQ(order.size(), 2u);
  order.Finish(slow, "slow", &out);
  EXPECT_EQ(out, Results({"fast", "fast too", "slow", "behind slow"}));
}

TEST(ResultOrder, AResultOfAllLanesWaitsForAllAndHoldsUpAll) {
  ResultOrder<std::string> order;
  const uint64_t one = order.Begin(LaneOf(1));
  const uint64_t all = order.Begin(kAllLanes);
  const uint64_t two = order.Begin(LaneOf(2));
  Results out;
  order.Finish(all, "all", &out);
  order.Finish(two, "two", &out);
  EXPECT_EQ(out, Results());
  order.Finish(one, "one", &out);
  EXPECT_EQ(out, Results({"one", "all", "two"}));
}

// Against the rule itself: no result leaves before one that came earlier on the same lane, and each
// leaves as soon as that allows.
TEST(ResultOrder, KeepsTheOrderWhateverIsFinishedFirst) {
  Prng random(7);
  for (int round = 0; round < 200; ++round) {
    ResultOrder<size_t> order;
    std::vector<Lanes> lanes;
    std::vector<size_t> open;
    std::vector<bool> done;
    std::vector<size_t> out;
    while (out.size() < 100) {
      if (lanes.size() < 100 && (open.empty() || random.Below(2) == 0)) {
        lanes.push_back(LaneOf(random.Below(3)) | LaneOf(random.Below(3)));
        open.push_back(lanes.size() - 1);
        done.push_back(false);
        ASSERT_EQ(order.Begin(lanes.back()), lanes.size() - 1);
        continue;
      }
      const size_t at = random.Below(open.size());
      const size_t request = open[at];
      open.erase(open.begin() + static_cast<std::ptrdiff_t>(at));
      done[request] = true;
      order.Finish(request, request, &out);
      std::vector<bool> left(lanes.size());
      for (const size_t result : out) {
        for (size_t i = 0; i < result; ++i) {
          ASSERT_TRUE(left[i] || (lanes[i] & lanes[result]) == 0) << result << " overtook " << i;
        }
        left[result] = true;
      }
      for (size_t i = 0; i < lanes.size(); ++i) {
        bool free = done[i];
        for (size_t j = 0; j < i; ++j) free = free && (left[j] || (lanes[i] & lanes[j]) == 0);
        ASSERT_EQ(left[i], free) << i;
      }
      ASSERT_EQ(order.size(), lanes.size() - out.size());
    }
  }
}

}  // namespace
}  // namespace holdfast

#include "server/services/jobs/result_order.h"

#include <string>
#include <vector>

#include "base/prng.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using Results = std::vector<std::string>;

TEST(ResultOrder, ResultsOfOneStrandLeaveAsTheirRequestsCame) {
  ResultOrder<std::string> order;
  const uint64_t a = order.Begin(StrandOf(1));
  const uint64_t b = order.Begin(StrandOf(1));
  const uint64_t c = order.Begin(StrandOf(1));
  Results out;
  order.Finish(c, "c", &out);
  order.Finish(b, "b", &out);
  EXPECT_EQ(out, Results());
  EXPECT_EQ(order.size(), 3u);
  order.Finish(a, "a", &out);
  EXPECT_EQ(out, Results({"a", "b", "c"}));
  EXPECT_EQ(order.size(), 0u);
}

TEST(ResultOrder, ASlowStrandHoldsUpNoOther) {
  ResultOrder<std::string> order;
  const uint64_t slow = order.Begin(StrandOf(1));
  const uint64_t fast = order.Begin(StrandOf(2));
  const uint64_t behind_slow = order.Begin(StrandOf(1));
  const uint64_t fast_too = order.Begin(StrandOf(2));
  Results out;
  order.Finish(behind_slow, "behind slow", &out);
  order.Finish(fast_too, "fast too", &out);
  order.Finish(fast, "fast", &out);
  EXPECT_EQ(out, Results({"fast", "fast too"}));
  EXPECT_EQ(order.size(), 2u);
  order.Finish(slow, "slow", &out);
  EXPECT_EQ(out, Results({"fast", "fast too", "slow", "behind slow"}));
}

TEST(ResultOrder, AResultOfAllStrandsWaitsForAllAndHoldsUpAll) {
  ResultOrder<std::string> order;
  const uint64_t one = order.Begin(StrandOf(1));
  const uint64_t all = order.Begin(kAllStrands);
  const uint64_t two = order.Begin(StrandOf(2));
  Results out;
  order.Finish(all, "all", &out);
  order.Finish(two, "two", &out);
  EXPECT_EQ(out, Results());
  order.Finish(one, "one", &out);
  EXPECT_EQ(out, Results({"one", "all", "two"}));
}

// Against the rule itself: no result leaves before one that came earlier on the same strand, and
// each leaves as soon as that allows.
TEST(ResultOrder, KeepsTheOrderWhateverIsFinishedFirst) {
  Prng random(7);
  for (int round = 0; round < 200; ++round) {
    ResultOrder<size_t> order;
    std::vector<Strands> strands;
    std::vector<size_t> open;
    std::vector<bool> done;
    std::vector<size_t> out;
    while (out.size() < 100) {
      if (strands.size() < 100 && (open.empty() || random.Below(2) == 0)) {
        strands.push_back(StrandOf(random.Below(3)) | StrandOf(random.Below(3)));
        open.push_back(strands.size() - 1);
        done.push_back(false);
        ASSERT_EQ(order.Begin(strands.back()), strands.size() - 1);
        continue;
      }
      const size_t at = random.Below(open.size());
      const size_t request = open[at];
      open.erase(open.begin() + static_cast<std::ptrdiff_t>(at));
      done[request] = true;
      order.Finish(request, size_t{request}, &out);
      std::vector<bool> left(strands.size());
      for (const size_t result : out) {
        for (size_t i = 0; i < result; ++i) {
          ASSERT_TRUE(left[i] || (strands[i] & strands[result]) == 0)
              << result << " overtook " << i;
        }
        left[result] = true;
      }
      for (size_t i = 0; i < strands.size(); ++i) {
        bool free = done[i];
        for (size_t j = 0; j < i; ++j) free = free && (left[j] || (strands[i] & strands[j]) == 0);
        ASSERT_EQ(left[i], free) << i;
      }
      ASSERT_EQ(order.size(), strands.size() - out.size());
    }
  }
}

}  // namespace
}  // namespace holdfast

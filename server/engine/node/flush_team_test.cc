#include "server/engine/node/flush_team.h"

#include <cstddef>
#include <thread>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(FlushTeam, EachStepRunsOnceBeforeForEachReturns) {
  FlushTeam team(4);
  for (size_t round = 0; round < 500; ++round) {
    std::vector<int> runs(round % 11);
    team.ForEach(runs.size(), [&runs](size_t i) {
      std::this_thread::yield();
      ++runs[i];
    });
    ASSERT_EQ(runs, std::vector<int>(runs.size(), 1));
  }
}

TEST(FlushTeam, AllThreadsWorkAtTheSameTime) {
  FlushTeam team(3);
  absl::Mutex mutex;
  size_t begun = 0;
  const auto all_have_begun = [&] { return begun == team.size(); };
  team.ForEach(team.size(), [&](size_t) {
    absl::MutexLock lock(&mutex);
    ++begun;
    mutex.Await(absl::Condition(&all_have_begun));
  });
  EXPECT_EQ(begun, 3u);
}

TEST(FlushTeam, ATeamOfOneRunsOnTheCallerInOrder) {
  FlushTeam team(1);
  const std::thread::id caller = std::this_thread::get_id();
  std::vector<size_t> order;
  team.ForEach(3, [&](size_t i) {
    EXPECT_EQ(std::this_thread::get_id(), caller);
    order.push_back(i);
  });
  EXPECT_EQ(order, (std::vector<size_t>{0, 1, 2}));
}

}  // namespace
}  // namespace holdfast

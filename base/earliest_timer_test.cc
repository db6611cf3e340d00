#include "base/earliest_timer.h"

#include <cstdint>
#include <memory>
#include <vector>

#include "base/testing/simulated_executor.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(EarliestTimer, FiresOnceAtTheEarliestTimeAndCanBeSetByItsCallback) {
  EventQueue events;
  SimulatedExecutor executor(&events);
  EarliestTimer timer;
  std::vector<int64_t> fired;
  const auto record = [&] { fired.push_back(executor.MonotonicMicros()); };
  const int64_t start = executor.MonotonicMicros();
  executor.Run([&] {
    timer.Set(&executor, INT64_MAX, record);
    timer.Set(&executor, start + 20, record);
    timer.Set(&executor, start + 10, [&] {
      record();
      timer.Set(&executor, start + 40, record);
    });
    timer.Set(&executor, start + 10, record);
    timer.Set(&executor, start + 30, record);
  });
  EXPECT_EQ(executor.pending(), 2U);
  events.RunFor(100);
  EXPECT_EQ(fired, (std::vector<int64_t>{start + 10, start + 40}));
}

TEST(EarliestTimer, FiresOnlyWhileItsOwnerExists) {
  EventQueue events;
  SimulatedExecutor executor(&events);
  EarliestTimer timer;
  auto owner = std::make_shared<int>();
  std::vector<int64_t> references;
  const auto record = [&] { references.push_back(owner.use_count()); };
  executor.Run([&] { timer.Set(&executor, 0, owner, record); });
  events.RunFor(100);
  executor.Run([&] { timer.Set(&executor, 0, owner, record); });
  owner.reset();
  events.RunFor(100);
  EXPECT_EQ(references, std::vector<int64_t>{2});
}

}  // namespace
}  // namespace holdfast

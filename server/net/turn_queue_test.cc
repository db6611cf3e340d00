#include "server/net/turn_queue.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

class TurnQueueTest : public testing::Test, private Executor {
 protected:
  void Add(size_t number) {
    queue_->Add([this, number] { ran_.push_back(number); });
  }
  // The numbers of the tasks that ran in one turn.
  std::vector<size_t> Turn() {
    for (Task& timer : std::exchange(timers_, {})) std::move(timer)();
    return std::exchange(ran_, {});
  }
  bool IsIdle() const { return timers_.empty(); }

 private:
  void Post(Task) override { ADD_FAILURE() << "a task would run before the sockets are polled"; }
  void RunAt(int64_t, Task task) override { timers_.push_back(std::move(task)); }
  bool IsCurrent() const override { return true; }
  int64_t MonotonicMicros() const override { return 0; }
  int64_t WallMicros() const override { return 0; }

  std::vector<Task> timers_;
  std::vector<size_t> ran_;
  const std::shared_ptr<TurnQueue> queue_ =
      std::make_shared<TurnQueue>(static_cast<Executor*>(this));
};

TEST_F(TurnQueueTest, TwoTasksRunInEachTurnInTheirOrder) {
  for (size_t number = 1; number <= 4; ++number) Add(number);
  EXPECT_EQ(Turn(), (std::vector<size_t>{1, 2}));
  Add(1);
  EXPECT_EQ(Turn(), (std::vector<size_t>{3, 4}));
  EXPECT_EQ(Turn(), (std::vector<size_t>{1}));
  EXPECT_TRUE(IsIdle());
  Add(2);
  EXPECT_EQ(Turn(), (std::vector<size_t>{2}));
}

TEST_F(TurnQueueTest, ALongQueueGetsMoreOfEachTurn) {
  for (size_t number = 0; number < 640; ++number) Add(number);
  EXPECT_EQ(Turn().size(), 12u);
}

}  // namespace
}  // namespace holdfast

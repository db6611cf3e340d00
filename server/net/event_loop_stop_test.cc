// A loop stops while a batch of posts is held for it, or by it.

#include <memory>
#include <thread>

#include "absl/synchronization/notification.h"
#include "gtest/gtest.h"
#include "server/net/event_loop.h"
#include "server/net/wake_batching.h"

namespace holdfast {
namespace {

TEST(EventLoopStop, AStoppingLoopPassesOnItsBatch) {
  bool has_run = false;
  EventLoop to("to");
  EventLoop from("from");
  absl::Notification held;
  // A stopping loop drops new tasks, which shows this one that Stop has begun.
  const auto is_stopping = [&from] {
    const auto witness = std::make_shared<int>();
    from.Post([witness] {});
    return witness.use_count() == 1;
  };
  from.Post([&] {
    BatchWakeUpsOfThisLoop();
    to.PostInBatch([&has_run] { has_run = true; });
    held.Notify();
    while (!is_stopping()) std::this_thread::yield();
  });
  held.WaitForNotification();
  from.Stop();
  to.Stop();
  EXPECT_TRUE(has_run);
}

TEST(EventLoopStop, ABatchForAStoppedLoopIsDestroyedWithoutRunning) {
  bool has_run = false;
  const auto witness = std::make_shared<int>();
  absl::Notification held;
  absl::Notification stopped;
  EventLoop to("to");
  EventLoop from("from");
  from.Post([&] {
    BatchWakeUpsOfThisLoop();
    to.PostInBatch([&has_run, witness] { has_run = true; });
    held.Notify();
    stopped.WaitForNotification();
  });
  held.WaitForNotification();
  to.Stop();
  EXPECT_EQ(witness.use_count(), 2);
  stopped.Notify();
  from.Stop();
  EXPECT_FALSE(has_run);
  EXPECT_EQ(witness.use_count(), 1);
}

}  // namespace
}  // namespace holdfast

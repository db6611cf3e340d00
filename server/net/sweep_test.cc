#include "server/net/sweep.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/synchronization/notification.h"
#include "server/net/event_loop.h"

namespace holdfast {
namespace {

using ::testing::ElementsAre;

struct SweptItem {
  void Visit() { on_visit(); }
  std::function<void()> on_visit;
};

class SweepTest : public ::testing::Test {
 protected:
  // Items are visited from the last to the first.
  void Add(const std::function<void()>& on_visit) {
    items_.push_back(std::make_shared<SweptItem>(SweptItem{on_visit}));
  }
  // Starts the sweeper twice, and waits until it finds no items after `rounds` rounds.
  void SweepAll(int rounds = 1) {
    absl::Notification done;
    rounds_left_ = rounds;
    done_ = &done;
    loop_.Post([this] {
      sweeper_->Start();
      sweeper_->Start();
    });
    done.WaitForNotification();
  }
  Sweeper<SweptItem>::Items List() {
    if (rounds_left_-- > 0) return {items_.begin(), items_.end()};
    done_->Notify();
    return {};
  }
  void UseUpSlice() {
    const int64_t end_micros = loop_.MonotonicMicros() + kSweepSliceMicros;
    while (loop_.MonotonicMicros() < end_micros) continue;
  }

  std::vector<std::shared_ptr<SweptItem>> items_;
  std::vector<std::string> seen_;
  int rounds_left_ = 0;
  absl::Notification* done_ = nullptr;
  EventLoop loop_{"sweep"};
  const std::shared_ptr<Sweeper<SweptItem>> sweeper_ = std::make_shared<Sweeper<SweptItem>>(
      &loop_, 100, &SweptItem::Visit, [this] { return List(); });
};

TEST_F(SweepTest, VisitsEachItemOnce) {
  for (const char* name : {"a", "b", "c"}) Add([this, name] { seen_.emplace_back(name); });
  SweepAll();
  EXPECT_THAT(seen_, ElementsAre("c", "b", "a"));
}

TEST_F(SweepTest, RoundsRepeatUntilThereAreNoItemsAndCanStartAgain) {
  Add([this] { seen_.emplace_back("a"); });
  SweepAll(2);
  EXPECT_THAT(seen_, ElementsAre("a", "a"));
  SweepAll(1);
  EXPECT_THAT(seen_, ElementsAre("a", "a", "a"));
}

TEST_F(SweepTest, OtherWorkRunsBetweenSlicesAndMayDestroyItems) {
  Add([this] { seen_.emplace_back("last"); });
  Add([this] { seen_.emplace_back("destroyed"); });
  Add([this] {
    loop_.Post([this] {
      seen_.emplace_back("other work");
      items_[1] = nullptr;
    });
    UseUpSlice();
  });
  SweepAll();
  EXPECT_THAT(seen_, ElementsAre("other work", "last"));
}

}  // namespace
}  // namespace holdfast

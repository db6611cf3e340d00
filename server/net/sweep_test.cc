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
  void SweepAll() {
    absl::Notification done;
    const auto sweep = [&] {
      Sweep<SweptItem>(&loop_, {items_.begin(), items_.end()}, &SweptItem::Visit,
                       [&] { done.Notify(); });
    };
    loop_.Post([&] { loop_.RunAt(0, sweep); });  // from a timer, as the servers do
    done.WaitForNotification();
  }
  void UseUpSlice() {
    const int64_t end_micros = loop_.MonotonicMicros() + kSweepSliceMicros;
    while (loop_.MonotonicMicros() < end_micros) continue;
  }

  std::vector<std::shared_ptr<SweptItem>> items_;
  std::vector<std::string> seen_;
  EventLoop loop_{"sweep"};
};

TEST_F(SweepTest, VisitsEachItemOnce) {
  for (const char* name : {"a", "b", "c"}) Add([this, name] { seen_.emplace_back(name); });
  SweepAll();
  EXPECT_THAT(seen_, ElementsAre("c", "b", "a"));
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

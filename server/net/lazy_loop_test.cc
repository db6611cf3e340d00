#include "server/net/lazy_loop.h"

#include <string>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(LazyLoop, UnusedLoopNeverStarts) {
  LazyLoop loop("lazy");
  loop.Stop([] { ADD_FAILURE() << "the loop had started"; });
  loop.Post([] { ADD_FAILURE() << "the loop started after Stop"; });
  EXPECT_EQ(loop.Get(), nullptr);
}

TEST(LazyLoop, StopRunsThePostedTasksAndThenTheLastOne) {
  std::string order;
  LazyLoop loop("lazy");
  loop.Post([&] { order += "first "; });
  loop.Post([&, started = loop.Get()] { order += started->IsCurrent() ? "second " : ""; });
  loop.Stop([&] {
    order += "last";
    loop.Post([&] { order += " dropped"; });
  });
  EXPECT_EQ(order, "first second last");
}

}  // namespace
}  // namespace holdfast

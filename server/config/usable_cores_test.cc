#include "server/config/usable_cores.h"

#include <sched.h>

#include <thread>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(UsableCores, APinnedThreadHasOneCore) {
  std::thread([] {
    cpu_set_t one = {};
    CPU_SET(sched_getcpu(), &one);
    ASSERT_EQ(sched_setaffinity(0, sizeof(one), &one), 0);
    EXPECT_EQ(UsableCores(), 1u);
  }).join();
}

}  // namespace
}  // namespace holdfast

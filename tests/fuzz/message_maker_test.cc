#include "tests/fuzz/message_maker.h"

#include <algorithm>
#include <cstddef>

#include "base/prng.h"
#include "gtest/gtest.h"
#include "tests/fuzz/api.h"
#include "tests/fuzz/seen_values.h"
#include "tests/support/process.h"

namespace holdfast::testing {
namespace {

// A request of Work may hold 100 settlements, each with 10,000 jobs that have lists of their own.
TEST(MessageMaker, NestedListsStopGrowingSoonAfterTheServersLimit) {
  Api api;
  ASSERT_TRUE(api.Load(BuiltFile("proto/holdfast/v1/v1_descriptor_set.pb")).ok());
  const Method* const work = api.Find("/holdfast.v1.Holdfast/Work");
  ASSERT_NE(work, nullptr);
  const SeenValues seen;
  MessageMaker maker(&api, &seen, "test", Prng(1));
  size_t largest = 0;
  for (int i = 0; i < 200; ++i) {
    const size_t bytes = maker.Make(*work, 1)->ByteSizeLong();
    ASSERT_LT(bytes, 64u << 20) << "message " << i;
    largest = std::max(largest, bytes);
  }
  EXPECT_GT(largest, 16u << 20);
}

}  // namespace
}  // namespace holdfast::testing

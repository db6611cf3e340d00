#include "base/closest_name.h"

#include <string>
#include <string_view>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

std::string MeantName(std::string_view typed) {
  return ClosestName(typed, {"workers", "work", "enqueue", "queue", "mail", "main", "q"})
      .value_or("nothing");
}

TEST(ClosestName, FindsEachKindOfTypo) {
  EXPECT_EQ(MeantName("queu"), "queue");
  EXPECT_EQ(MeantName("queues"), "queue");
  EXPECT_EQ(MeantName("wark"), "work");
  EXPECT_EQ(MeantName("wrok"), "work");
  EXPECT_EQ(MeantName("MAIL"), "mail");
  EXPECT_EQ(MeantName("enqeueu"), "enqueue");
}

TEST(ClosestName, FewerEditsWinAndThenTheFirstName) {
  EXPECT_EQ(MeantName("worker"), "workers");
  EXPECT_EQ(MeantName("wor"), "work");
  EXPECT_EQ(MeantName("maix"), "mail");
}

TEST(ClosestName, BeginningOfANameNeedsThreeBytes) {
  EXPECT_EQ(MeantName("enq"), "enqueue");
  EXPECT_EQ(MeantName("en"), "nothing");
}

TEST(ClosestName, UnrelatedTextIsCloseToNothing) {
  EXPECT_EQ(MeantName(""), "nothing");
  EXPECT_EQ(MeantName("x"), "nothing");
  EXPECT_EQ(MeantName("walk"), "nothing");
  EXPECT_EQ(MeantName("billing"), "nothing");
  EXPECT_FALSE(ClosestName("mail", {}).has_value());
  const std::string longest(256, 'a');
  EXPECT_TRUE(ClosestName(longest, {longest}).has_value());
  EXPECT_FALSE(ClosestName(longest + "a", {longest}).has_value());
}

}  // namespace
}  // namespace holdfast

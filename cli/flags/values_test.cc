#include "cli/flags/values.h"

#include <string>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(Durations, SurviveTheWay) {
  const absl::Duration duration = absl::Seconds(3) + absl::Nanoseconds(7);
  EXPECT_EQ(ToProto(duration).seconds(), 3);
  EXPECT_EQ(ToProto(duration).nanos(), 7);
  EXPECT_EQ(FromProto(ToProto(duration)), duration);
}

TEST(Leases, AreJobAndToken) {
  const auto lease = ParseLease("22:7");
  ASSERT_TRUE(lease.ok());
  EXPECT_EQ(lease->job_id(), 22u);
  EXPECT_EQ(lease->token(), 7u);
  EXPECT_EQ(LeaseText(*lease), "22:7");
}

TEST(Leases, RefuseWhatIsNone) {
  for (const std::string text :
       {"", "22", ":", "22:", ":7", "-1:7", "22:-7", "22:7:1", "a:b", "18446744073709551616:1"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ParseLease(text).status())) << text;
  }
}

TEST(Attributes, EndTheirNameAtTheFirstEqualsSign) {
  EXPECT_EQ(*ParseAttribute("a=b=c"), std::make_pair(std::string("a"), std::string("b=c")));
  EXPECT_EQ(ParseAttribute("a=")->second, "");
  EXPECT_FALSE(ParseAttribute("=b").ok());
  EXPECT_FALSE(ParseAttribute("ab").ok());
}

TEST(States, AreReadAsTheyAreWritten) {
  for (const std::string text : {"ready", "delayed", "reserved", "buried"}) {
    ASSERT_TRUE(ParseState(text).ok()) << text;
    EXPECT_EQ(StateText(*ParseState(text)), text);
  }
  EXPECT_FALSE(ParseState("unspecified").ok());
  EXPECT_FALSE(ParseState("gone").ok());
}

TEST(Times, AreUtcWithMilliseconds) {
  google::protobuf::Timestamp time;
  EXPECT_EQ(TimeText(time), "");
  time.set_seconds(1'000'000'000);
  time.set_nanos(5'000'000);
  EXPECT_EQ(TimeText(time), "2001-09-09T01:46:40.005Z");
}

}  // namespace
}  // namespace holdfast

#include "cli/flags/typed_time.h"

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

TEST(TypedTime, EveryFormGivesTheSameTime) {
  for (const char* text :
       {"2027-03-27T08:30:00Z", "2027-03-27t08:30:00z", " 2027-03-27 08:30 UTC\r\n",
        "2027-3-27  8:30Z", "2027-03-27T09:30:00+01:00", "2027-03-27 09:30:00.000 +0100",
        "2027-03-27T09:30+01", "2027-03-27T14:15+05:45", "2027-03-26T23:00:00-09:30",
        "2027-03-27T08:29:60Z", "1806136200", "@1806136200", "1806136200.0"}) {
    EXPECT_EQ(ParseTypedTime(text).value_or(absl::Time()), absl::FromUnixSeconds(1806136200))
        << text;
  }
  EXPECT_EQ(ParseTypedTime("1970-01-02 UTC").value(), absl::FromUnixSeconds(86400));
  EXPECT_EQ(ParseTypedTime("1970-01-01 00:00:01,25Z").value(), absl::FromUnixMillis(1250));
}

TEST(TypedTime, ErrorNamesTheCause) {
  const std::pair<const char*, const char*> cases[] = {{"", "write a date"},
                                                       {"tomorrow", "write a date"},
                                                       {"09:30", "write a date"},
                                                       {"27.03.2027", "write a date"},
                                                       {"2027-03-270", "write a date"},
                                                       {"2027-02-29", "no such date"},
                                                       {"2027-27-03", "no such date"},
                                                       {"2027-03-27 24:00", "no such time"},
                                                       {"2027-03-27 9:30 pm", "24-hour"},
                                                       {"2027-03-27 09:30 CET", "offset"},
                                                       {"2027-03-27 09:30 UTC+1", "offset"},
                                                       {"2027-03-27 09:30+25:00", "offset"},
                                                       {"20270327", "dashes"},
                                                       {"1806136200000", "milliseconds"}};
  for (const auto& [text, cause] : cases) {
    const std::string message(ParseTypedTime(text).status().message());
    EXPECT_NE(message.find(cause), std::string::npos) << text << ": " << message;
  }
}

// The C library took such zones for UTC, without an error.
// NOLINTBEGIN(concurrency-mt-unsafe): the test has one thread
class TypedTimeWithoutZoneFiles : public testing::Test {
 protected:
  void SetUp() override { setenv("TZDIR", "/nonexistent", /*replace=*/1); }
  void TearDown() override {
    unsetenv("TZDIR");
    unsetenv("TZ");
  }
  // The time in UTC, or the error.
  static std::string InZone(const char* zone, const std::string& text) {
    setenv("TZ", zone, /*replace=*/1);
    const absl::StatusOr<absl::Time> time = ParseTypedTime(text);
    return time.ok() ? absl::FormatTime("%H:%M", *time, absl::UTCTimeZone())
                     : std::string(time.status().message());
  }
};
// NOLINTEND(concurrency-mt-unsafe)

TEST_F(TypedTimeWithoutZoneFiles, NamesAndRulesApply) {
  for (const char* zone : {"Europe/Berlin", ":Europe/Berlin", "CET-1CEST,M3.5.0,M10.5.0/3"}) {
    EXPECT_EQ(InZone(zone, "2027-07-01 09:30"), "07:30") << zone;
    EXPECT_EQ(InZone(zone, "2027-10-31 02:30"), "00:30") << zone;
    EXPECT_NE(InZone(zone, "2027-03-28 02:30").find("skip"), std::string::npos) << zone;
  }
  EXPECT_EQ(InZone("<+03>-3", "2027-07-01 09:30"), "06:30");
  for (const char* zone : {"", "UTC", ":UTC", "UTC0"}) {
    EXPECT_EQ(InZone(zone, "2027-07-01 09:30"), "09:30") << zone;
  }
}

TEST_F(TypedTimeWithoutZoneFiles, UnknownZoneFailsOnlyLocalTimes) {
  for (const std::string zone : {"Europe/Berln", "JST", "+02:00", "<+03", "/nonexistent/zone"}) {
    const std::string message = InZone(zone.c_str(), "2027-07-01 09:30");
    EXPECT_NE(message.find("unknown time zone '" + zone + "'"), std::string::npos) << message;
    EXPECT_EQ(InZone(zone.c_str(), "2027-07-01 09:30+01:00"), "08:30") << zone;
  }
}

TEST(TypedTime, AgreesWithAbseilOnRandomAndDamagedTimes) {
  constexpr uint64_t kSeed = 43;
  std::printf("seed %d\n", static_cast<int>(kSeed));
  std::mt19937_64 random(kSeed);
  for (int i = 0; i < 5000; ++i) {
    const absl::Time time = absl::FromUnixMicros(static_cast<int64_t>(random() >> 12));
    const int minutes = static_cast<int>(random() % 2879) - 1439;
    std::string text =
        absl::FormatTime(absl::RFC3339_full, time, absl::FixedTimeZone(minutes * 60));
    ASSERT_EQ(ParseTypedTime(text).value_or(absl::Time()), time) << text;
    text[random() % text.size()] = static_cast<char>(random());
    const absl::StatusOr<absl::Time> ours = ParseTypedTime(text);
    absl::Time theirs;
    // Abseil drops the fraction of a leap second.
    if (ours.ok() && text.find(":60") == std::string::npos &&
        absl::ParseTime(absl::RFC3339_full, text, &theirs, nullptr)) {
      ASSERT_EQ(*ours, theirs) << text;
    }
  }
}

}  // namespace
}  // namespace holdfast

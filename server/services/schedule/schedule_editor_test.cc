#include "server/services/schedule/schedule_editor.h"

#include <string>

#include "gtest/gtest.h"
#include "server/services/schedule/schedule_spec.h"

namespace holdfast {
namespace {

std::string SpecWithCron(const char* cron, const char* zone = "UTC", const char* body = "") {
  ScheduleSpec spec;
  spec.cron = cron;
  spec.time_zone = zone;
  spec.payload.body = body;
  return EncodeScheduleSpec(spec);
}

TEST(ScheduleEditor, AwsLineIsAcceptedOnlyWithTheStoredTiming) {
  const ShiftedTime now = {LogTime() + LogDuration::Seconds(1'700'000'000)};
  const auto accepts = [now](const ScheduleRow& old, const std::string& spec) {
    ScheduleRow row = old;
    return !ApplyScheduleEdit({ScheduleEdit::Kind::kPut, {}, spec}, old, now, &row).has_value();
  };
  const std::string aws = SpecWithCron("0 10 * * ? *");
  const ScheduleRow stored = {.version = 1, .spec = aws, .next = now.log_time};
  EXPECT_TRUE(accepts(stored, aws));
  EXPECT_TRUE(accepts(stored, SpecWithCron("0  10 * * ? *", "UTC", "another body")));
  EXPECT_TRUE(accepts(stored, SpecWithCron("0 10 * * *")));
  EXPECT_FALSE(accepts(stored, SpecWithCron("0 11 * * ? *")));
  EXPECT_FALSE(accepts(stored, SpecWithCron("0 10 * * ? *", "Asia/Tokyo")));
  EXPECT_FALSE(accepts({}, aws));
  EXPECT_FALSE(accepts({.version = 1, .spec = SpecWithCron("0 10 * * * *")}, aws));

  const ScheduleRow paused = {.version = 1, .spec = aws, .next = LogTime::Never()};
  ScheduleRow resumed = paused;
  EXPECT_FALSE(
      ApplyScheduleEdit({ScheduleEdit::Kind::kResume, {}}, paused, now, &resumed).has_value());
  EXPECT_LE(resumed.next - now.log_time, LogDuration::Seconds(3600));  // it is still hourly
}

}  // namespace
}  // namespace holdfast

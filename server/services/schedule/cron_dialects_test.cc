#include "server/services/schedule/cron_dialects.h"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "server/services/schedule/doubtful_schedules.h"
#include "server/services/schedule/schedule_spec.h"

namespace holdfast {
namespace {

// Why a new schedule cannot have this line. Empty if it can.
std::string RefusalOfLine(const std::string& text) {
  const absl::StatusOr<CronLine> line = ReadCronLine(text);
  if (!line.ok()) return std::string(line.status().message());
  return AwsLineFault(line->expression).value_or("");
}

TEST(CronDialects, RefusalShowsTheRightLine) {
  const std::pair<const char*, const char*> lines[] = {
      {"0 10 * * ? *", "write '0 10 * * *'"},
      {"0/15 * * * ? *", "write '0/15 * * * *'"},
      {"0 8 1 * ? *", "write '0 8 1 * *'"},
      {"0 9 ? * 2-6 *", "write '0 9 * * mon-fri'"},
      {"0 9 ? * 2/2 *", "write '0 9 * * mon-sat/2'"},
      {"0 18 ? * MON-FRI *", "write '0 18 * * MON-FRI'"},
      {"0 9 ? * 3#2 *", "write '0 9 * * tue#2'"},
      {"0 9 ? * L *", "write '0 9 * * sat'"},
      {"0 9 L * ? *", "write '0 9 L * *'"},
      {"15 10 ? * 6L 2027-2030", "write '15 10 * * friL', which ticks every year"},
      {"0 9 1 1 * 2030", "write '0 9 1 1 *', which"},
      {"cron(0 12 * * ? *)", "write '0 12 * * *'"},
      {"TZ=UTC 0 10 * * ? *", "write '0 10 * * *'"},
      {"0 15 10 ? * 2-6 *", "write '0 15 10 * * mon-fri'"},
      {"0 3 * * * /usr/bin/backup --all", "write '0 3 * * *', and let a worker"},
      {"0 3 * * 1\troot\tcd / && run", "ends with 'root\\tcd / && run'"},
      {"0 3 * * * monitor.sh", "ends with 'monitor.sh'"},
      {"0 0 3 * * mon php artisan", "write '0 0 3 * * mon'"},
      {"@daily backup", "write '@daily'"},
      {"0 0 3 * * mondy", "as the weekday"},
      {"0 9 * * mon - fri", "but has 7"},
      {"0 9 * * mon ,fri", "as the month"},
      {"0 9 * * fri #2", "as the month"},
      {"rate(5 minutes)", "--every"},
      {"@every 5m", "--every"},
      {"CRON_TZ=UTC", "then an expression"},
      {"TZ=", "then an expression"},
      {"TZ= * * * * *", "a zone's name"}};
  for (const auto& [text, advice] : lines) {
    const std::string refusal = RefusalOfLine(text);
    EXPECT_NE(refusal.find(advice), std::string::npos) << text << ": " << refusal;
  }
}

TEST(CronDialects, LinesOfSpringAndQuartzPass) {
  for (const char* text : {"0 0 12 * * ?", "0 0 12 ? * MON", "0 10 * * * *", "0 10 ? * *",
                           "0 15 10 L-2 * ?", "0 0 0 ? * MON#1", "0 0 0 * * 5L", "0 30 ? * * *"}) {
    EXPECT_EQ(RefusalOfLine(text), "") << text;
  }
}

TEST(CronDialects, SixFieldsOrSevenDatesSeemToNeedBothDays) {
  for (const char* cron : {"0 0 9 1-7 * MON", "0 0 9 13 * 5", "0 9 8-14,22-28 * 1"}) {
    EXPECT_TRUE(SeemsToNeedBothDays(cron)) << cron;
  }
  for (const char* cron : {"", "@daily", "0 0 1 * mon", "0 9 1-8 * mon", "0 9 1-7 * *",
                           "0 0 9 1-7 * ?", "0 0 9 */2 * mon", "0 0 9 ? * MON#1"}) {
    EXPECT_FALSE(SeemsToNeedBothDays(cron)) << cron;
  }
}

TEST(CronDialects, PrefixNamesTheZone) {
  for (const char* text : {"CRON_TZ=Asia/Tokyo 0 3 * * *", " tz=Asia/Tokyo\t0 3 * * * ",
                           "CRON_TZ = \"Asia/Tokyo\"\r\n0 3 * * *\r\n"}) {
    const CronLine line = ReadCronLine(text).value();
    EXPECT_EQ(line.zone, "Asia/Tokyo");
    EXPECT_EQ(line.expression, "0 3 * * *");
  }
}

TEST(DoubtfulSchedules, AreFoundOnEveryPage) {
  std::vector<ScheduleView> stored;
  for (const char* cron : {"0 10 * * ? *", "0 0 10 * * ?", "0 9 ? * 2 *"}) {
    ScheduleSpec spec;
    spec.cron = cron;
    stored.push_back({{"q", std::to_string(stored.size())}, {.spec = EncodeScheduleSpec(spec)}});
  }
  const auto found = FindDoubtfulSchedules([&stored](const Query& query) {
    const std::string& after = std::get<ScheduleListQuery>(query).after.name;
    const size_t place = after.empty() ? 0 : std::stoul(after) + 1;
    QueryResult page;
    page.schedules = {stored.at(place)};
    page.more = place + 1 < stored.size();
    return page;
  });
  ASSERT_EQ(found.size(), 2u);
  EXPECT_EQ(found[0].key.name, "0");
  EXPECT_TRUE(found[1].message.starts_with("schedule 2 of queue q")) << found[1].message;
  EXPECT_TRUE(found[1].message.ends_with("write '0 9 * * mon'")) << found[1].message;
}

}  // namespace
}  // namespace holdfast

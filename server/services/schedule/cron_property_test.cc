// Compares random expressions with a matcher that shares no code with the parser. Each item is
// generated together with a predicate, and the calendar is that of <chrono>.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "base/prng.h"
#include "gtest/gtest.h"
#include "server/services/schedule/cron.h"
#include "server/services/schedule/tick_plan.h"
#include "server/services/schedule/time_zones.h"
#include "server/services/schedule/timetable.h"

namespace holdfast {
namespace {

// One value of a field. For the day fields, `month` has the weekdays of the month's days from 1 on.
struct ModelPoint {
  int value = 0;
  int date = 0;
  const std::vector<int>* month = nullptr;

  int length() const { return static_cast<int>(month->size()) - 1; }
  int WeekdayOf(int day) const { return (*month)[static_cast<size_t>(day)]; }
};

struct ModelField {
  std::string text;
  std::function<bool(const ModelPoint&)> matches;
};

int DrawInt(Prng* prng, int low, int high) {
  return static_cast<int>(prng->Between(static_cast<uint64_t>(low), static_cast<uint64_t>(high)));
}

// Walks from one value to another, around the end if necessary.
ModelField DrawRange(Prng* prng, int min, int max) {
  const bool is_star = prng->Chance(1, 4);
  const int first = is_star ? min : DrawInt(prng, min, max);
  const int last = is_star ? max : prng->Chance(1, 3) ? first : DrawInt(prng, min, max);
  const int step = prng->Chance(1, 2) ? 1 : DrawInt(prng, 2, 5);
  std::set<int> values;
  for (int value = first, walked = 0;; value = value == max ? min : value + 1, ++walked) {
    if (walked % step == 0) values.insert(value);
    if (value == last) break;
  }
  return {absl::StrCat(is_star ? "*" : absl::StrCat(first, "-", last), "/", step),
          [values](const ModelPoint& point) { return values.contains(point.value); }};
}

// 0 if the month has no such day.
int ModelWorkday(const ModelPoint& point, int target) {
  if (target < 1 || target > point.length()) return 0;
  int best = -100;
  for (int day = 1; day <= point.length(); ++day) {
    const bool works = point.WeekdayOf(day) >= 1 && point.WeekdayOf(day) <= 5;
    if (works && std::abs(day - target) < std::abs(best - target)) best = day;
  }
  return best;
}

ModelField DrawDate(Prng* prng) {
  if (prng->Chance(1, 3)) return DrawRange(prng, 1, 31);
  const bool from_end = prng->Chance(1, 2);
  const bool is_workday = !from_end || prng->Chance(1, 2);
  const int n = prng->Chance(1, 2) ? DrawInt(prng, 0, 1) * 30 : DrawInt(prng, 0, 30);
  const std::string day = !from_end ? absl::StrCat(n + 1) : n == 0 ? "L" : absl::StrCat("L-", n);
  return {day + (is_workday ? "W" : ""), [=](const ModelPoint& point) {
            const int target = from_end ? point.length() - n : n + 1;
            return point.date == (is_workday ? ModelWorkday(point, target) : target);
          }};
}

ModelField DrawWeekday(Prng* prng) {
  if (prng->Chance(1, 3)) return DrawRange(prng, 0, 6);
  const int weekday = DrawInt(prng, 0, 7);
  const auto nth = static_cast<size_t>(DrawInt(prng, 0, 5));  // 0: the last
  return {nth == 0 ? absl::StrCat(weekday, "L") : absl::StrCat(weekday, "#", nth),
          [=](const ModelPoint& point) {
            std::vector<int> dates;
            for (int day = 1; day <= point.length(); ++day) {
              if (point.WeekdayOf(day) == weekday % 7) dates.push_back(day);
            }
            return nth <= dates.size() && point.date == (nth == 0 ? dates.back() : dates[nth - 1]);
          }};
}

ModelField DrawList(Prng* prng, const std::function<ModelField()>& draw) {
  if (prng->Chance(1, 3)) return {"*", [](const ModelPoint&) { return true; }};
  ModelField first = draw();
  if (prng->Chance(2, 3)) return first;
  const ModelField second = draw();
  return {first.text + "," + second.text, [first, second](const ModelPoint& point) {
            return first.matches(point) || second.matches(point);
          }};
}

ModelField DrawRanges(Prng* prng, int min, int max) {
  return DrawList(prng, [=] { return DrawRange(prng, min, max); });
}

std::vector<absl::CivilDay> ModelDays(const std::array<ModelField, 3>& fields, int year) {
  namespace chrono = std::chrono;
  const auto& [dates, months, weekdays] = fields;
  const bool needs_both = dates.text[0] == '*' || weekdays.text[0] == '*';
  std::vector<absl::CivilDay> days;
  for (int month = 1; month <= 12; ++month) {
    if (!months.matches({month})) continue;
    std::vector<int> calendar = {0};
    for (int date = 1; (chrono::year(year) / month / date).ok(); ++date) {
      const chrono::weekday weekday(chrono::sys_days(chrono::year(year) / month / date));
      calendar.push_back(static_cast<int>(weekday.c_encoding()));
    }
    for (int date = 1; date < static_cast<int>(calendar.size()); ++date) {
      const bool by_date = dates.matches({date, date, &calendar});
      const bool by_weekday =
          weekdays.matches({calendar[static_cast<size_t>(date)], date, &calendar});
      if (needs_both ? by_date && by_weekday : by_date || by_weekday) {
        days.emplace_back(year, month, date);
      }
    }
  }
  return days;
}

TEST(CronProperty, DaysAgreeWithTheModel) {
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    Prng prng(seed);
    const std::array<ModelField, 3> fields = {DrawList(&prng, [&] { return DrawDate(&prng); }),
                                              DrawRanges(&prng, 1, 12),
                                              DrawList(&prng, [&] { return DrawWeekday(&prng); })};
    const std::string text =
        absl::StrCat("0 0 ", fields[0].text, " ", fields[1].text, " ", fields[2].text);
    SCOPED_TRACE(absl::StrCat("seed ", seed, ": ", text));
    const absl::StatusOr<Cron> cron = Cron::Parse(text);
    if (!cron.ok()) {
      // These years have every calendar.
      for (int year = 2000; year < 2028; ++year) {
        ASSERT_TRUE(ModelDays(fields, year).empty()) << cron.status();
      }
      continue;
    }
    const int year = DrawInt(&prng, 2020, 2110);
    const std::vector<absl::CivilDay> expected = ModelDays(fields, year);
    std::vector<absl::CivilDay> days;
    for (absl::CivilSecond at = cron->FirstFrom(absl::CivilSecond(year)).value(); at.year() == year;
         at = cron->FirstFrom(at + 1).value()) {
      days.emplace_back(at);
    }
    ASSERT_EQ(days, expected);
    ASSERT_EQ(cron->Count(absl::CivilSecond(year), absl::CivilSecond(year + 1)),
              static_cast<int64_t>(expected.size()));
  }
}

// The ticks of the 30 hours after `start`, found by looking at the clock every minute.
std::vector<LogTime> ModelTicks(const ModelField& minutes, const ModelField& hours, bool is_fixed,
                                absl::TimeZone zone, absl::Time start) {
  const auto matches = [&](absl::CivilMinute at) {
    return minutes.matches({at.minute()}) && hours.matches({at.hour()});
  };
  std::vector<LogTime> ticks;
  absl::CivilMinute latest = absl::ToCivilMinute(start, zone);
  for (int minute = 1; minute <= 30 * 60; ++minute) {
    const absl::Time time = start + absl::Minutes(minute);
    const absl::CivilMinute shown = absl::ToCivilMinute(time, zone);
    bool is_first_pass = false;
    while (latest < shown) is_first_pass |= matches(++latest);
    if (is_fixed ? is_first_pass : matches(shown)) {
      ticks.push_back(LogTime() + LogDuration::Seconds(absl::ToUnixSeconds(time)));
    }
  }
  return ticks;
}

TEST(CronProperty, TimesAgreeWithTheModelAcrossClockChanges) {
  const char* const zones[] = {"Europe/Berlin", "America/Santiago", "Australia/Lord_Howe"};
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    Prng prng(seed);
    const ModelField minutes = DrawRanges(&prng, 0, 59);
    const ModelField hours = DrawRanges(&prng, 0, 23);
    const std::string text = absl::StrCat(minutes.text, " ", hours.text, " * * *");
    SCOPED_TRACE(absl::StrCat("seed ", seed, ": ", text));
    const absl::TimeZone zone = FindTimeZone(zones[prng.Below(3)]).value().rules;
    absl::TimeZone::CivilTransition change;
    const absl::CivilMonth month(2024, DrawInt(&prng, 1, 12));
    ASSERT_TRUE(zone.NextTransition(absl::FromCivil(month, zone), &change));
    const absl::Time start = absl::FromCivil(change.to, zone) - absl::Hours(12);

    const Cron cron = Cron::Parse(text).value();
    const Timetable timetable(cron, zone);
    const LogTime begin = LogTime() + LogDuration::Seconds(absl::ToUnixSeconds(start));
    const LogTime end = begin + LogDuration::Seconds(30 * 3600);
    std::vector<LogTime> ticks;
    for (LogTime tick = timetable.After(begin); tick <= end; tick = timetable.After(tick)) {
      ticks.push_back(tick);
    }
    ASSERT_TRUE(ticks == ModelTicks(minutes, hours, cron.has_fixed_times(), zone, start));
    ASSERT_EQ(timetable.Count(begin, end), ticks.size());
  }
}

// Resuming used to start from the wall clock, and so ran ticks again after a step back.
TEST(CronProperty, NoTickRepeatsAcrossClockStepsAndRestarts) {
  const Timetable timetables[] = {{Cron::Parse("*/2 * * * * *").value(), absl::UTCTimeZone()},
                                  {Cron::Parse("* * * * *").value(), absl::UTCTimeZone()},
                                  Timetable(LogDuration::Seconds(3))};
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    Prng prng(seed);
    const OutagePolicy policy = {static_cast<MissedTicks>(prng.Below(3))};
    const Timetable* timetable = &timetables[0];
    ShiftedTime now = {LogTime() + LogDuration::Seconds(1'700'000'000)};
    ShiftedTime due = FirstTick(*timetable, now);
    LogTime last_tick;
    for (int step = 0; step < 300; ++step) {
      // A clock step, or a failover to a node with another clock.
      if (prng.Chance(1, 10)) now.shift = LogDuration::Seconds(DrawInt(&prng, 0, 600) - 300);
      if (prng.Chance(1, 10)) {  // a resume, or a set with another timing
        timetable = &timetables[prng.Below(3)];
        due = FirstTickAfter(*timetable, last_tick, now);
      }
      const LogDuration late = LogDuration::Seconds(prng.Chance(1, 20) ? 100 : 0);
      now.log_time = std::max(now.log_time, due.log_time) + late;
      const TickPlan plan = PlanTick(*timetable, policy, due, now);
      ASSERT_GT(plan.next.log_time, due.log_time);
      if (plan.run.has_value()) {
        ASSERT_GT(*plan.run, last_tick);
        last_tick = *plan.run;
      }
      due = plan.next;
    }
    ASSERT_GT(last_tick, LogTime());
  }
}

}  // namespace
}  // namespace holdfast

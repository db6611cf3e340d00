// Reads the input as a cron line, a stored definition and a zone file. For every timetable that
// results, counting ticks must agree with stepping through them. An expression that a refusal
// recommends must be accepted.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "server/services/schedule/cron.h"
#include "server/services/schedule/cron_dialects.h"
#include "server/services/schedule/schedule_spec.h"
#include "server/services/schedule/system_zones.h"
#include "server/services/schedule/time_zones.h"
#include "server/services/schedule/timetable.h"

namespace holdfast {
namespace {

void CheckTimetable(const Timetable& timetable) {
  // Ten seconds before Europe's clock changes of 2024.
  for (const uint64_t seconds : {1'711'846'790u, 1'729'990'790u}) {
    const LogTime start = LogTime::FromMicros(seconds * 1'000'000);
    LogTime tick = timetable.After(start);
    for (uint64_t count = 1; count <= 12 && tick != LogTime::Never(); ++count) {
      CHECK_EQ(timetable.Count(start, tick), count);
      CHECK(timetable.FirstOfLast(1, start, tick) == tick);
      tick = timetable.After(tick);
    }
  }
}

void CheckAdvice(const std::string& refusal) {
  constexpr std::string_view kLead = ", so write '";
  // Other refusals quote the input, which could contain the lead.
  if (!refusal.starts_with("looks like") && !refusal.starts_with("has 7 fields")) return;
  const size_t begin = refusal.find(kLead) + kLead.size();
  const std::string advice = refusal.substr(begin, refusal.find('\'', begin) - begin);
  CHECK(ReadCronLine(advice).ok());
}

void CheckCronLine(std::string_view input) {
  const auto line = ReadCronLine(input);
  if (!line.ok()) return CheckAdvice(std::string(line.status().message()));
  CheckAdvice(AwsLineFault(line->expression).value_or(""));
  CheckTimetable(Timetable(*Cron::Parse(line->expression), FindTimeZone("Europe/Berlin")->rules));
}

void CheckInput(std::string_view input) {
  CheckCronLine(input);
  if (IsWholeTzif(input)) CHECK(!IsWholeTzif(input.substr(0, input.size() - 1)));
  const auto spec = DecodeScheduleSpec(input);
  if (!spec.ok()) return;
  const std::string encoded = EncodeScheduleSpec(*spec);
  CHECK(EncodeScheduleSpec(*DecodeScheduleSpec(encoded)) == encoded);
  const ScheduledJob job(*spec, "name", LogTime());
  if (const auto timetable = TimetableOf(*spec); timetable.ok()) CheckTimetable(*timetable);
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  holdfast::CheckInput({reinterpret_cast<const char*>(data), size});
  return 0;
}

// Cron lines as people paste them from a crontab, Kubernetes, Quartz or AWS.
//
// Thread-safety: functions without state. Ownership: views point into the caller's text.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_DIALECTS_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_DIALECTS_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace holdfast {

struct CronLine {
  std::string_view zone;        // of a "CRON_TZ=" or "TZ=" prefix, unchecked; empty: none
  std::string_view expression;  // Cron::Parse accepts it
};

// INVALID_ARGUMENT names the fault. For a line of another dialect, it shows what to write instead.
absl::StatusOr<CronLine> ReadCronLine(std::string_view text);

// AWS puts the year last where we put the second first, so its daily "0 10 * * ? *" is also a valid
// expression that ticks every hour. A '?' as our hour or month gives it away. For such a line,
// returns a description that starts with a verb and shows the right expression.
std::optional<std::string> AwsLineFault(std::string_view expression);

// Quartz requires a '?' as the day of the month beside weekdays, and numbers those from Sunday as
// 1. If the expression could be such a line, returns the weekdays that Quartz means, as names.
std::optional<std::string> QuartzWeekdaysOf(std::string_view expression);

// Spring and Celery require both day fields to match. True if the expression limits both, and has
// Spring's six fields or a range of seven dates, as in "1-7 * mon" for the first Monday.
bool SeemsToNeedBothDays(std::string_view expression);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_CRON_DIALECTS_H_

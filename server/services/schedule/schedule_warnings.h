// The rules that warn of a schedule's definition.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_WARNINGS_H_

#include <string>

#include "queue/model/command.h"
#include "queue/model/queue_options.h"
#include "server/api/setting_warnings.h"
#include "server/services/schedule/schedule_spec.h"

namespace holdfast {

SettingWarnings TimingWarnings(const ScheduleSpec& spec);
// What every tick's enqueue would be warned of.
SettingWarnings ScheduledJobWarnings(const JobSpec& job, const QueueOptions& options);

// Whether the names look like one queue for each tenant: acme.mail and globex.mail, mail/acme and
// mail/globex, or tenant-1 and tenant-2.
bool AreSiblingQueues(const std::string& one, const std::string& other);
// Whether both enqueue the same body, attributes and group. Jobs without data never count as the
// same, because their workers tell them apart by the queue or by the schedule's name.
bool HaveSameJob(const ScheduleSpec& one, const ScheduleSpec& other);
// Whether two schedules of one queue look like one that was renamed.
bool AreTwinSchedules(const ScheduleSpec& one, const ScheduleSpec& other);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_WARNINGS_H_

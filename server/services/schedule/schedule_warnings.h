// The warnings and guards of a schedule's definition.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_WARNINGS_H_

#include <string>
#include <string_view>

#include "queue/model/command.h"
#include "queue/model/queue_options.h"
#include "server/api/setting_warnings.h"
#include "server/services/schedule/schedule_spec.h"

namespace holdfast {

SettingWarnings TimingWarnings(const ScheduleSpec& spec);
// Whether ScheduledJobWarnings can find a guard for the job, whatever the queue's options are.
bool MayGuardScheduledJob(const JobSpec& job, std::string_view queue);
// What an enqueue of the job would meet. In a queue that RequiresGroups, the kind for a job without
// a group is a guard.
SettingWarnings ScheduledJobWarnings(const JobSpec& job, std::string_view queue,
                                     const QueueOptions& options);
// Both, for a put. `old` is the stored definition, or nullptr. A guard that it meets too is left
// out, so a program can still change the rest of a stored schedule.
SettingWarnings ScheduleChangeWarnings(const ScheduleSpec* old, const ScheduleSpec& spec,
                                       std::string_view queue, const QueueOptions& options);

// Use this instead of AddSettingWarnings, which accepts only the table's own kinds.
void AddScheduleWarnings(const SettingWarnings& found, std::string_view queue, CallWarnings* out);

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

// Schedules as text for people and JSON for programs. JSON keys are the proto's field names.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_SCHEDULE_SCHEDULE_OUTPUT_H_
#define HOLDFAST_CLI_SCHEDULE_SCHEDULE_OUTPUT_H_

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "proto/holdfast/schedule/v1/schedule.pb.h"

namespace holdfast {

nlohmann::json ScheduleJson(const schedule::v1::Schedule& schedule);
nlohmann::json TicksJson(const google::protobuf::RepeatedPtrField<schedule::v1::Tick>& ticks);

// Lines of "name: value".
std::string ScheduleText(const schedule::v1::Schedule& schedule,
                         const google::protobuf::RepeatedPtrField<schedule::v1::Tick>& ticks);
std::string ScheduleListText(const std::vector<schedule::v1::Schedule>& schedules);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_SCHEDULE_SCHEDULE_OUTPUT_H_

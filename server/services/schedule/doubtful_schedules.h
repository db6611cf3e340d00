// Finds stored schedules that probably do not tick when their authors meant them to: those with a
// cron line from AWS, which earlier versions accepted.
//
// Thread-safety: a function without state. It blocks for as long as `ask` does.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_DOUBTFUL_SCHEDULES_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_DOUBTFUL_SCHEDULES_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "queue/model/records.h"
#include "server/engine/engine.h"

namespace holdfast {

inline constexpr size_t kDoubtfulSchedulesMax = 1000;

struct DoubtfulSchedule {
  ScheduleKey key;
  std::string message;  // names the schedule and the right expression; no full stop
};

// Reads all schedules from this node's replicas, so it needs no quorum. Returns the first
// kDoubtfulSchedulesMax in order of queue and name. If a query fails, returns those found so far.
std::vector<DoubtfulSchedule> FindDoubtfulSchedules(
    absl::FunctionRef<ScheduleListResult(const ScheduleListQuery&)> ask);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_DOUBTFUL_SCHEDULES_H_

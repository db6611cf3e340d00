#include "server/engine/queries/schedule_query.h"

#include "queue/machine.h"
#include "queue/tables/schedule_table.h"
#include "server/engine/queries/query_table.h"

namespace holdfast {

void ScheduleQuery::Read(const Machine& machine, QueryResult* result) const {
  const ScheduleKey key = {queue, name};
  if (const ScheduleRow* row = machine.schedules().Find(key)) {
    result->schedules.push_back({key, *row});
  } else {
    result->code = OutcomeCode::kScheduleNotFound;
  }
}

}  // namespace holdfast

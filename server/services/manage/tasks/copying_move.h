// The first half of a move that began below the outbox's feature level: it copies jobs to the
// target. Each copy has a dedup key, so a repeat within a day adds no second one.
//
// Thread-safety: as BlockingEngine.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_COPYING_MOVE_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_COPYING_MOVE_H_

#include <optional>

#include "absl/container/inlined_vector.h"
#include "base/types.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"
#include "server/services/calls/blocking_engine.h"

namespace holdfast {

// Adds the jobs that the target accepted to `copied`, even after a failure.
// REQUIRES: the page has its payloads.
std::optional<Failure> CopyToTarget(BlockingEngine* engine, const manage::v1::Task& task,
                                    const JobListResult& page,
                                    absl::InlinedVector<JobId, 1>* copied);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_TASKS_COPYING_MOVE_H_

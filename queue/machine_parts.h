// The parts that Machine is made of. Commands are functions on top of them (commands.h).
//
//     commands            enqueue, reserve, settle, kick, control, collect, and others
//     Lifecycle           a job's moves between its states
//     JobGroups, Lanes    what follows for a job's group, and its way into the outbox
//     Windows             which jobs and groups are in memory
//     DedupKeys           dedup keys as they come and go
//     Tables              jobs, groups, queues, holders, purged sets and batches in memory
//     Globals, ClusterRecord, Catalog, ScheduleTable, AnsweredRequests, Outbox, Notices
//
// A part uses only parts below it.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_MACHINE_PARTS_H_
#define HOLDFAST_QUEUE_MACHINE_PARTS_H_

#include <string_view>
#include <vector>

#include "base/types.h"
#include "queue/commands/job_groups.h"
#include "queue/commands/lanes.h"
#include "queue/commands/lifecycle.h"
#include "queue/machine.h"
#include "queue/paging/windows.h"
#include "queue/tables/answered_requests.h"
#include "queue/tables/catalog.h"
#include "queue/tables/cluster_record.h"
#include "queue/tables/dedup_keys.h"
#include "queue/tables/globals.h"
#include "queue/tables/notices.h"
#include "queue/tables/outbox.h"
#include "queue/tables/retiming_turns.h"
#include "queue/tables/schedule_table.h"
#include "queue/tables/tables.h"

namespace holdfast {

struct MachineParts {
  explicit MachineParts(const Machine::Options& options);
  MachineParts(const MachineParts&) = delete;
  MachineParts& operator=(const MachineParts&) = delete;

  LogTime now() const { return globals.now(); }
  // True if the job is in memory or known not to exist: no durable row need be read.
  bool IsJobKnown(JobId id) const;
  // A job that the current command names; nullptr if it is not in memory, not in scope, or hidden.
  JobNode* FindNamedJob(JobId id) const {
    JobNode* const node = tables.jobs.Find(id);
    if (node == nullptr || IsHidden(node->job)) return nullptr;
    if (scope.empty()) return node;
    const QueueState* const queue = tables.queues.Find(node->job.queue);
    return queue != nullptr && IsInScope(queue->record.name, scope) ? node : nullptr;
  }
  // As in Machine.
  LogTime NextDeadline() const;
  bool HasGarbage() const;
  // NextDeadline without the timeouts of pending jobs.
  LogTime NextCollection() const;

  Globals globals;
  ClusterRecord cluster_record;
  Catalog catalog;
  ScheduleTable schedules;
  AnsweredRequests answered;
  Outbox outbox;
  Notices notices;
  RetimingTurns retimings;
  Tables tables;
  DedupKeys dedups;
  Windows windows;
  JobGroups groups;
  Lanes lanes;
  Lifecycle lifecycle;
  std::string_view scope;            // of the current command; valid only within Machine::Apply
  bool in_series = false;            // the same
  Rejections rejects;                // the same
  std::vector<JobId> last_arrivals;  // see TravelQueries
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MACHINE_PARTS_H_

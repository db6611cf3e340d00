// What one look at a queue shows.
//
// Thread-safety: values.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_SAMPLE_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_SAMPLE_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/job_times.h"
#include "server/services/metrics/problem.h"

namespace holdfast {

struct QueueTotals {
  uint64_t enqueued = 0;
  uint64_t deleted = 0;
  uint64_t timeouts = 0;
  uint64_t failed = 0;  // without the timeouts
  uint64_t buried = 0;
  uint64_t done = 0;  // as this replica has counted; it starts again when a snapshot is installed
  uint64_t expired = 0;
  uint64_t unread_messages = 0;

  uint64_t failures() const { return failed + timeouts; }
  QueueTotals operator+(const QueueTotals& more) const {
    return {enqueued + more.enqueued, deleted + more.deleted,
            timeouts + more.timeouts, failed + more.failed,
            buried + more.buried,     done + more.done,
            expired + more.expired,   unread_messages + more.unread_messages};
  }
  QueueTotals operator-(const QueueTotals& less) const {
    return {enqueued - less.enqueued, deleted - less.deleted,
            timeouts - less.timeouts, failed - less.failed,
            buried - less.buried,     done < less.done ? done : done - less.done,
            expired - less.expired,   unread_messages - less.unread_messages};
  }
};

struct QueueSample {
  std::string name;
  QueueId id;  // changes when a queue is deleted and created again
  ShardId shard;
  bool has_moved_here = false;  // the node's previous survey did not cover its shard
  // False in a placed cluster unless this node leads the shard, because workers wait at the leader.
  bool sees_workers = true;
  std::array<uint64_t, kJobStates> jobs = {};
  uint64_t suspended_jobs = 0;  // among the delayed ones
  uint64_t set_aside_jobs = 0;  // likewise
  uint64_t bytes = 0;
  uint64_t waiting_workers = 0;
  uint64_t groups = 0;
  uint64_t waiting_groups = 0;
  uint64_t stopped_groups = 0;
  uint64_t overridden_groups = 0;
  uint64_t paused_groups = 0;
  uint64_t paused_jobs = 0;       // the ready jobs of paused groups
  bool waits_for_groups = false;  // it has ready jobs, and their groups let none of them go
  bool awaits_answers = false;    // its ready jobs look like approvals (why/approvals.h)
  // No worker has or awaits one of its jobs, and the first and last ready ones are dead letters.
  bool holds_letters = false;
  uint64_t ready_hash = 0;  // changes with its ready jobs
  bool paused = false;
  bool held = false;
  bool pushes = false;
  std::string dead_letter_queue;
  std::string pause_reason;
  // Those that are down, and why. Only the shard's leader knows them. Empty: none.
  std::string down_subscribers;
  LogDuration down_for;
  std::string held_subscribers;  // likewise
  LogDuration hold_left;
  std::vector<PushProblem> push_problems;  // likewise
  LogDuration age;                         // of the queue itself
  LogDuration paused_for;                  // 0: unknown
  LogDuration token_interval;  // between two hand-outs at its rate limit; 0: it has none
  LogDuration alert_age;       // the queue's, or else the node's; 0: none
  LogDuration oldest_ready;    // a lower bound, without paused groups; 0 without ready jobs
  QueueTotals totals;
  uint64_t finished_jobs = 0;
  uint64_t finished_bytes = 0;
  std::shared_ptr<const JobTimes> times;  // nullptr: it has none

  uint64_t count(JobState state) const { return jobs[static_cast<size_t>(state)]; }
  uint64_t unpaused_jobs() const { return count(JobState::kReady) - paused_jobs; }
  // Empty unless push_problems has this kind.
  std::string PushMessage(ProblemKind kind) const {
    const auto found = std::ranges::find(push_problems, kind, &PushProblem::kind);
    return found == push_problems.end() ? "" : found->message;
  }
  // Adds the gauges of another queue, but not its totals.
  void Include(const QueueSample& other) {
    for (size_t state = 0; state < jobs.size(); ++state) jobs[state] += other.jobs[state];
    suspended_jobs += other.suspended_jobs;
    set_aside_jobs += other.set_aside_jobs;
    bytes += other.bytes;
    finished_jobs += other.finished_jobs;
    finished_bytes += other.finished_bytes;
    waiting_workers += other.waiting_workers;
    groups += other.groups;
    waiting_groups += other.waiting_groups;
    stopped_groups += other.stopped_groups;
    overridden_groups += other.overridden_groups;
    paused_groups += other.paused_groups;
    paused_jobs += other.paused_jobs;
    if (!other.paused) oldest_ready = std::max(oldest_ready, other.oldest_ready);
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_SAMPLE_H_

// The kinds of trouble that the console, the log and /metrics report.
//
// Thread-safety: values.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_PROBLEM_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_PROBLEM_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/monotonic_time.h"

namespace holdfast {

// Within the nodes' kinds and the queues' kinds, the worst comes first.
enum class ProblemKind : uint8_t {
  kNoLeader,
  kDiskFull,
  kDataDamaged,
  kDiskSick,
  kMemberLost,
  kLastReplica,
  kReplicasMissing,
  kStandbyUnprotected,
  kLinkBroken,
  kMemberLagging,
  kSlowSync,
  kDiskFilling,
  kClockOffset,
  kZoneMajority,
  kSubscriberDown,
  kSubscriberHeld,
  kQueueNoWorkers,
  kQueueGroupsStopped,
  kQueueLate,
  kSubscriberLate,
  kSubscriberFailing,
  kQueueFailing,
  kQueueBuried,
  kQueueExpiring,
  kQueueGrowing,
  kSubscriberUnfinished,
  kQueuePaused,
  kQueueGroupsPaused,
  kQueueHeld,
  kSubscriberPaced,
  kQueueUnmatched,
  kQueueAwaitsAnswers,
  kQueueDeadLetters,
  kWorkerStuck,
  kScheduleDoubtful,
  kOutboxStuck,
  kWorkerBlocked,
  kBatchOpen,
  kGroupSuspended,
  kWorkflowStranded,
  kWorkersTooOld,
  kGroupFull,
  kWorkerNoContact,
  // Findings: see findings.h.
  kNodeOpen,
  kTokenExpiring,
  kLogLinesDropped,
  kOneDisk,
  kVotersSplit,
  kStandbyRemoved,
  kFileDamaged,
  kStartBlocked,
  kTokensDiffer,
  kSecondCluster,
  kRaiseWaits,
};

enum class Urgency : uint8_t { kNotice = 1, kWarning = 2, kCritical = 3 };

struct ProblemType {
  const char* name;
  Urgency urgency;
};
// In the order of ProblemKind.
inline constexpr ProblemType kProblemTypes[] = {
    {"no_leader", Urgency::kCritical},         {"disk_full", Urgency::kCritical},
    {"data_damaged", Urgency::kCritical},      {"disk_sick", Urgency::kCritical},
    {"member_lost", Urgency::kCritical},       {"last_replica", Urgency::kCritical},
    {"replicas_missing", Urgency::kWarning},   {"standby_unprotected", Urgency::kWarning},
    {"link_broken", Urgency::kWarning},        {"member_lagging", Urgency::kWarning},
    {"slow_sync", Urgency::kWarning},          {"disk_filling", Urgency::kWarning},
    {"clock_offset", Urgency::kWarning},       {"zone_majority", Urgency::kWarning},
    {"subscriber_down", Urgency::kCritical},   {"subscriber_held", Urgency::kWarning},
    {"queue_no_workers", Urgency::kCritical},  {"queue_groups_stopped", Urgency::kWarning},
    {"queue_late", Urgency::kWarning},         {"subscriber_late", Urgency::kWarning},
    {"subscriber_failing", Urgency::kWarning}, {"queue_failing", Urgency::kWarning},
    {"queue_buried", Urgency::kWarning},       {"queue_expiring", Urgency::kWarning},
    {"queue_growing", Urgency::kWarning},      {"subscriber_unfinished", Urgency::kWarning},
    {"queue_paused", Urgency::kNotice},        {"queue_groups_paused", Urgency::kNotice},
    {"queue_held", Urgency::kNotice},          {"subscriber_paced", Urgency::kNotice},
    {"queue_unmatched", Urgency::kNotice},     {"queue_awaits_answers", Urgency::kNotice},
    {"queue_dead_letters", Urgency::kNotice},  {"worker_stuck", Urgency::kWarning},
    {"schedule_doubtful", Urgency::kWarning},  {"outbox_stuck", Urgency::kWarning},
    {"worker_blocked", Urgency::kCritical},    {"batch_open", Urgency::kWarning},
    {"group_suspended", Urgency::kWarning},    {"workflow_stranded", Urgency::kWarning},
    {"workers_too_old", Urgency::kCritical},   {"group_full", Urgency::kWarning},
    {"worker_no_contact", Urgency::kNotice},   {"node_open", Urgency::kCritical},
    {"token_expiring", Urgency::kWarning},     {"log_lines_dropped", Urgency::kWarning},
    {"one_disk", Urgency::kWarning},           {"voters_split", Urgency::kWarning},
    {"standby_removed", Urgency::kNotice},     {"file_damaged", Urgency::kCritical},
    {"start_blocked", Urgency::kWarning},      {"tokens_differ", Urgency::kWarning},
    {"second_cluster", Urgency::kCritical},    {"raise_waits", Urgency::kCritical},
};

constexpr const ProblemType& TypeOfProblem(ProblemKind kind) {
  return kProblemTypes[static_cast<size_t>(kind)];
}

struct NodeProblem {
  ProblemKind kind = ProblemKind::kNoLeader;
  uint64_t node = 0;  // 0: the cluster as a whole
  std::string message = {};
  MonotonicTime since = {};
};

// A problem that PushWatch has found.
struct PushProblem {
  ProblemKind kind = ProblemKind::kSubscriberLate;
  std::string message = {};  // a sentence without a full stop
};

struct QueueProblem {
  ProblemKind kind = ProblemKind::kQueueLate;
  MonotonicTime since = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_PROBLEM_H_

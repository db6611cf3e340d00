// Why a job or a queue waits: the causes that follow from its facts (wait_facts.h), in words.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_WAIT_CAUSE_H_
#define HOLDFAST_SERVER_SERVICES_WHY_WAIT_CAUSE_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "queue/model/batch_record.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

enum class WaitKind : uint8_t {
  kNoLeader,
  kPaused,
  kHeld,
  kRate,
  kMaxReserved,
  kDelay,
  kBackoff,
  kBuried,
  kDeadLetterWaits,
  kGroupBuried,
  kGroupRetry,
  kGroupHeld,
  kGroupLimit,
  kGroupRun,
  kGroupRate,
  kGroupPaused,
  kSubscriberDown,
  kSubscriberHeld,
  kSubscriberBehind,
  kCompleteWaits,
  kNoWorker,
  kWorkersBusy,
  kJobsAhead,
  kRunning,
  kCancelling,
  kAwaitsAck,
  kTargetFull,
  kTooLarge,
  kTargetRefuses,
  kInTransit,
  kBatchOpen,
  kChildren,
  kChildMissing,
  kSleep,
  kGroupSuspended,
  kStandbySlow,
  kTimer,
  kMessage,
  kAnswer,
  kWorkersTooOld,
  kDescendants,
  kPending,
  kGroupFull,
  kJobReturns,
  kSubscriberFailing,
  kTopic,
  kNoContact,
};
// As in WaitCause.kind of the API: "no_leader".
std::string_view NameOf(WaitKind kind);

// A command that ends a wait, and sentences on what else it does. Both are set, or neither.
struct WaitRemedy {
  std::string command;
  std::string cost;
};

// As WaitCause of the API.
struct WaitCause {
  WaitKind kind = WaitKind::kNoLeader;
  std::string message = {};
  WaitRemedy remedy = {};
  LogTime since = {};                // 0: unknown
  LogTime until = LogTime::Never();  // unless it is known
  bool needs_action = false;
  bool is_late = false;  // it outlasts the queue's alert age, or the job's ttl
  JobId job = {};
  std::string group = {};
  std::string other_queue = {};
  std::string batch = {};
  std::string step = {};
  uint32_t open_children = 0;
};

// A lane that has made no progress for so long needs an operator.
inline constexpr LogDuration kLaneIsStuckAfter = LogDuration::Seconds(60);

// The command that closes the batch.
std::string CloseBatchCommand(const BatchRow& batch);
// The command that replays these suspended jobs of the queue. Without ids, it replays all.
std::string RetrySuspendedCommand(const std::string& queue, std::span<const JobId> ids);

// False if there is no such job, or no such queue and no job on its way from or to it.
bool HasSubject(const WaitFacts& facts);
// REQUIRES for both: HasSubject(facts), and the reader may inspect WaitFacts::queue_name.
std::string SummaryOf(const WaitFacts& facts, const MayInspectFn& may_inspect);
// The most important first. Never empty for a job that is in a queue or in transit.
std::vector<WaitCause> CausesOf(const WaitFacts& facts, const MayInspectFn& may_inspect);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_WAIT_CAUSE_H_

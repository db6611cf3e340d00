// What there is to know about the waits of one job or one queue, and how it is read.
//
// Bounds: at most 50 queries, whatever the number of jobs, and 50 more for each level of a
// suspended job's descendants. None reads a payload.
// Thread-safety: values, and a function without state.

#ifndef HOLDFAST_SERVER_SERVICES_WHY_WAIT_FACTS_H_
#define HOLDFAST_SERVER_SERVICES_WHY_WAIT_FACTS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/engine/engine.h"
#include "server/engine/open_calls.h"

namespace holdfast {

// Whether the reader may inspect a queue. The texts name no other, and say nothing of its options.
using MayInspectFn = std::function<bool(std::string_view queue)>;

inline LaneEnds EndsOf(const LaneView& lane) {
  return {.target = lane.target, .source = lane.source};
}
// The end of the longest delay. Later jobs are suspended without a timer, or set aside.
inline LogTime SuspendedAreDueAfter(LogTime now) {
  return now + LogDuration::Micros(kSuspensionSpan.micros() / 2);
}

// Exactly one member is set.
struct WaitSubject {
  JobId job = {};
  std::string queue = {};
};

enum class CompleteLimit : uint8_t { kOutbox, kDisk, kQuota };
// Completes of one queue that nodes keep rejecting for one limit.
struct CompleteWait {
  std::string queue = {};
  CompleteLimit limit = CompleteLimit::kOutbox;
  std::string quota = {};  // with kQuota, such as "50 stored jobs"
  uint32_t jobs = 0;
  // The rest is about the job that has waited longest.
  JobId job = {};
  LogDuration waited = {};
  std::vector<std::string> targets = {};  // of the first lanes that it needs
  bool of_workflow = false;               // it is a suspension, or adds steps
};

struct SubscriberWait {
  std::string name = {};
  std::optional<LogDuration> down_for = std::nullopt;  // nullopt: it is on hold
  LogDuration hold_left = {};
  std::string reason = {};
};

// Fewer failures in a row may well be the fault of one job.
inline constexpr uint64_t kFailuresOfFailingSubscriber = 3;

struct SubscriberPace {
  std::string name = {};
  uint32_t limit = 0;  // of requests in flight, at present
  uint32_t in_flight = 0;
  bool is_slowed = false;   // a higher concurrency would not give it more requests
  bool is_paced = false;    // and it may begin no further request now
  uint64_t unfinished = 0;  // responses
  uint64_t failures_in_a_row = 0;
  bool is_throttled = false;  // it has lately asked for a pause
  std::string reason = {};    // its last failure

  bool is_failing() const { return failures_in_a_row >= kFailuresOfFailingSubscriber; }
};

// At least one of the two counts is not 0.
struct SubscriberFailures {
  std::string name = {};
  uint64_t in_a_row = 0;  // requests; 0 unless it is failing, and jobs wait for it
  uint64_t missed_jobs = 0;
  bool is_estimate = false;  // of missed_jobs
  std::string reason = {};
};

// A subscriber with a URL, for which jobs are due that it has not been sent yet.
struct SubscriberLag {
  SubscriberPace pace = {};
  uint64_t jobs = 0;  // its whole backlog
  bool is_estimate = false;
  LogDuration lag = {};
};

// What no log records about a queue.
struct WorkerFacts {
  uint32_t active = 0;          // workers that are connected, or have polled lately
  uint64_t abandoned_jobs = 0;  // that other workers held when they left or fell silent
  std::vector<CompleteWait> completes = {};
  std::vector<SubscriberWait> subscribers = {};
  std::vector<SubscriberPace> paces = {};  // of all subscribers with a URL
  uint64_t unmatched_jobs = 0;
  uint32_t knowing_waits = 0;    // of the active workers
  uint32_t gone = 0;             // workers that have left lately
  uint32_t lacking_credits = 0;  // of the active workers
  uint32_t silent = 0;           // likewise: they have not responded to a ping
  // The active worker with the most handlers that have outlasted their leases, and their number.
  std::string lingering_address = {};
  uint32_t lingering_handlers = 0;
  bool was_polled = false;  // within the last hour, by a worker that is not listed
  LogDuration known_for = LogDuration::Max();  // the shortest memory among the nodes that responded
  std::vector<NodeId> silent_nodes = {};       // only Manager::AskAbout sets them
  bool is_drill = false;                       // a node pushes no jobs
};

// A reserved job whose basic worker may be dead, although its lease goes on.
struct LostContact {
  enum class Why : uint8_t {
    kLeft,       // it has cancelled its call, so the lease ends soon
    kSilent,     // it has not responded to a ping
    kUnwatched,  // its node has ended or forgotten its call
    kNodeDown,   // its node does not respond
  };
  Job job = {};
  Why why = Why::kLeft;
  std::string worker = {};      // "worker NAME at ADDRESS". Empty: unknown
  LogDuration silent_for = {};  // with kSilent
};

struct GroupFacts {
  JobGroupView view = {};
  std::optional<Job> holding = std::nullopt;  // JobGroupView::holding_job
};

struct LaneFacts {
  LaneView view = {};
  std::optional<QueueRecord> target = std::nullopt;
  std::optional<Job> first = std::nullopt;  // the outbox entry that goes next
};

// Lists LaneFacts::first.
JobListQuery FirstOutboxEntryQuery(const LaneView& lane);

// The groups and lanes that an answer describes one by one.
inline constexpr size_t kWaitDetailsMax = 8;
// A job's place among the ready ones is counted up to here.
inline constexpr uint32_t kJobsAheadCountedMax = 100;

struct WaitFacts;

// The oldest open call of a suspended job, or one of the next 16 if its child is missing. If the
// child is not found, and is neither in transit nor missing, then it is moving, or the reader may
// not inspect its queue.
struct CallFacts {
  OpenCalls::Call call = {};  // empty if none is open
  std::shared_ptr<const WaitFacts> child = nullptr;
  std::optional<LaneView> lane = std::nullopt;  // may hold the child or its result
  bool is_missing = false;
};

struct WaitFacts {
  WaitSubject subject = {};
  // Why the subject's shard could not be read. If it is not OK, only `queue_name` may be set.
  absl::Status status = {};
  std::string queue_name = {};  // for an outbox entry: its source. Empty: unknown, or no such job
  LogTime now = {};
  std::optional<JobView> job = std::nullopt;  // also an outbox entry or a record
  std::optional<QueueRecord> queue = std::nullopt;
  bool is_closed_topic = false;    // no worker gets its jobs
  std::vector<Job> ready = {};     // the first of them
  std::vector<Job> reserved = {};  // the first few, for a queue or a ready job
  // Only for a queue.
  std::optional<Job> first_delayed = std::nullopt;
  std::optional<Job> first_suspended = std::nullopt;
  std::optional<Job> first_buried = std::nullopt;
  std::vector<GroupFacts> groups = {};         // the job's own, or some that wait
  std::vector<JobGroupView> full_groups = {};  // some that producers cannot add to
  WorkerFacts workers = {};
  std::vector<LaneFacts> lanes = {};  // those that the subject waits in or for
  std::vector<BatchRow> batches = {};
  // Only for a suspended job.
  CallFacts awaited = {};
  std::vector<std::string> awaited_messages = {};  // the first few names
  std::string awaited_timer = {};                  // empty: unknown
  bool has_skipped_patch = false;                  // its last worker has given it back for that
  // ReadWaitFacts leaves these to its caller.
  NodeId slow_standby = {};  // 0: none
  LogDuration standby_lag = {};
  std::vector<SubscriberLag> lagging = {};  // those that the subject waits for, the worst first
  std::vector<SubscriberFailures> failing = {};
  std::vector<LostContact> lost_contacts = {};  // of the subject, or among `reserved`
};

struct WaitSources {
  Engine* engine = nullptr;
  // Asks all nodes about a queue. With a job, `completes` is only about that. It calls back once,
  // on any thread.
  std::function<void(const std::string& queue, JobId job, std::function<void(WorkerFacts)>)>
      ask_workers = nullptr;
  MayInspectFn may_inspect = [](std::string_view) { return true; };  // for descendants
};

// Calls `done` once, on any thread. A shard other than the subject's that fails only leaves details
// out. The facts come from several moments, so they may disagree about a job that is moving.
void ReadWaitFacts(WaitSources sources, WaitSubject subject,
                   absl::AnyInvocable<void(WaitFacts) &&> done);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_WHY_WAIT_FACTS_H_

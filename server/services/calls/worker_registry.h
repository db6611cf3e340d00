// The workers that use this node. This is soft state: it is not logged, and a restart forgets it.
//
// Bounds: one entry for each open connection or stream, plus the 4096 workers that left last, each
// for an hour. An entry has 32 queue names. The last 65,536 leases of unary reserves keep their
// worker. If unlisted workers poll more than 16,384 queues, it forgets these and begins again.
// Thread-safety: thread-safe. Ownership: it outlives every WorkerPresence.

#ifndef HOLDFAST_SERVER_SERVICES_CALLS_WORKER_REGISTRY_H_
#define HOLDFAST_SERVER_SERVICES_CALLS_WORKER_REGISTRY_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "server/services/calls/complete_waits.h"
#include "server/services/calls/running_logs.h"

namespace holdfast {

enum class WorkerProtocol : uint8_t { kStream, kReserve, kBeanstalkd };
enum class WorkerState : uint8_t { kActive, kLost, kStopped };
enum class WorkerCredits : uint8_t { kEnough, kLacking };

// The views need to last only for the call of Arrive.
struct WorkerArrival {
  WorkerProtocol protocol = WorkerProtocol::kStream;
  std::string_view address = {};
  std::span<const std::string> queues = {};  // none for a basic worker that is stopping
  Holder holder = {};                        // none for kReserve
  std::string_view name = {};
  std::string_view version = {};
  int64_t start_unix_seconds = 0;  // 0: unknown
  bool knows_waits = false;
};

struct WorkerRow {
  WorkerProtocol protocol = WorkerProtocol::kStream;
  WorkerState state = WorkerState::kActive;
  std::string name;
  std::string version;
  std::string address;
  int64_t start_unix_seconds = 0;
  bool knows_waits = false;
  std::vector<std::string> queues;
  MonotonicTime arrived;
  MonotonicTime heard;
  MonotonicTime busy_since;  // only while held_jobs > 0
  size_t held_jobs = 0;
  // From the last WorkerReport. These four are cleared when the worker leaves.
  uint32_t abandoned_handlers = 0;
  std::optional<MonotonicTime> stuck_since;
  std::optional<MonotonicTime> silent_since;
  bool has_no_call = false;
  std::optional<MonotonicTime> lacks_credits_since;  // its stream has neither credits nor jobs
};

struct WorkerReport {
  uint32_t abandoned_handlers = 0;
  bool stuck = false;
  // The node has found these two, for a basic worker.
  bool is_silent = false;    // it has not responded to a ping, and gets no jobs until it does
  bool has_no_call = false;  // its call has ended, but it still has jobs

  bool operator==(const WorkerReport&) const = default;
};

class WorkerPresence;

class WorkerRegistry {
 public:
  struct Lease {
    JobId job;
    LeaseToken token;
    Holder holder;
  };
  struct Polls {
    bool has_any = false;      // within the last hour
    absl::Duration known_for;  // earlier polls and workers are forgotten
  };

  WorkerRegistry();
  ~WorkerRegistry();

  // Lists the worker as active until the result is destroyed. Unary reserves with the same name,
  // start time and first queue count as one worker.
  std::unique_ptr<WorkerPresence> Arrive(const WorkerArrival& arrival);
  // For a worker that is not listed: an unnamed unary reserve, or a client of SQS or IronMQ.
  void NotePoll(std::span<const std::string> queues);
  Polls PollsOf(const std::string& queue) const;

  // The first `limit` wanted workers, by state and name.
  std::vector<WorkerRow> List(const std::function<bool(const WorkerRow&)>& wanted,
                              size_t limit) const;
  // Up to `limit` workers that report that they are stuck, by name. Does not look at the others.
  std::vector<WorkerRow> Stuck(size_t limit) const;
  // One result for each lease, also if it was abandoned or kept. nullopt: this node does not know
  // its worker.
  std::vector<std::optional<WorkerRow>> HoldersOf(std::span<const Lease> leases) const;

  CompleteWaits& completes() { return completes_; }
  const CompleteWaits& completes() const { return completes_; }
  RunningLogs& logs() { return logs_; }
  const RunningLogs& logs() const { return logs_; }

 private:
  friend class WorkerPresence;
  struct Entry;
  struct Tables;

  const std::unique_ptr<Tables> tables_;
  CompleteWaits completes_;
  RunningLogs logs_;
};

// One connection, stream or waiting reserve of a worker. Heard and Holds take no shared lock.
//
// Thread-safety: thread-safe.
class WorkerPresence {
 public:
  WorkerPresence(WorkerRegistry::Tables* tables, std::shared_ptr<WorkerRegistry::Entry> entry);
  ~WorkerPresence();
  WorkerPresence(const WorkerPresence&) = delete;
  WorkerPresence& operator=(const WorkerPresence&) = delete;

  void Heard();
  void Holds(size_t jobs);
  void Credits(WorkerCredits credits);
  void Reports(const WorkerReport& report);
  void Watches(std::span<const std::string> queues);
  // For unary reserves, whose leases have no holder.
  void Granted(std::span<const Grant> grants);
  // The connection broke. Without this call, the worker counts as stopped when it leaves.
  void Lost();

 private:
  WorkerRegistry::Tables* const tables_;
  const std::shared_ptr<WorkerRegistry::Entry> entry_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_CALLS_WORKER_REGISTRY_H_

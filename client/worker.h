// Runs a handler for each job of some queues, several at a time, over one Work stream.
//
//   Worker worker(&client, {.queues = {"mail"}, .parallel = 4}, [](const WorkItem& item) {
//     Send(item.job().body());
//     return Verdict::Done();
//   });
//   absl::Status status = worker.Run();   // until Stop(), or an error that does not go away
//
// It keeps the leases of running jobs alive by touching them at a third of their length, and tells
// handlers whose lease has ended anyway. When the node is about to stop, falls silent or breaks the
// connection, it subscribes at the next one, where it also settles the jobs in progress, if their
// leases still hold. A handler that throws or ends its thread has failed the job, and the reason is
// kept with the job. It stops gracefully: no new jobs, then the running ones to their end.
//
// It leaves a frozen node within two seconds, if another one responds (silence_watch.h). After a
// stream has broken, it reports the leases that it has (lease_reports.h). Jobs that were lost on
// their way then return at once, without a failure.
//
// A job whose follow-ups find no room keeps its lease, but not its slot. While `parallel` jobs of a
// queue wait like that, the worker skips that queue. With a server that cannot skip queues, such
// jobs keep their slots.
//
// The jobs of a group's run start one after another (runs.h). Those that wait keep their leases,
// and leave their slots to other groups.
//
// A worker of one queue moves its stream to the queue's leader, if the nodes name it.
//
//   running ──job_timeout──▶ cancelled ──timeout_grace──▶ stuck: the job fails, and a new thread
//                            (fails when it returns)      takes the handler's place
//
// Bounds: `parallel` threads that serve, and at most twice as many that are stuck. Fewer than
// 2 * `parallel` jobs of each queue wait for room. At most `parallel` * (`parallel` - 1) jobs wait
// in runs without a slot, and never more than 1,000.
// Thread-safety: Run once; the others from any thread. The handler runs on several threads.

#ifndef HOLDFAST_CLIENT_WORKER_H_
#define HOLDFAST_CLIENT_WORKER_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "client/blocked_queue.h"
#include "client/client.h"
#include "client/leader_hint.h"
#include "client/lease_reports.h"
#include "client/runs.h"
#include "client/runs_probe.h"
#include "client/settlements.h"
#include "client/silence_watch.h"
#include "client/verdict.h"
#include "client/work_stream.h"
#include "client/worker_outage.h"

namespace holdfast {

// A job in the hands of a handler.
class WorkItem {
 public:
  explicit WorkItem(v1::Job job) : job_(std::move(job)) {}

  const v1::Job& job() const { return job_; }
  // The handler should stop: the lease has ended, or the job has timed out or was cancelled.
  // Verdict::Done() then no longer deletes the job, and another worker may do it again.
  bool cancelled() const { return cancelled_.load() || timed_out() || cancel_requested(); }
  // The job was cancelled in a queue with CANCEL_MODE_WAIT. It keeps its lease and its group until
  // the handler returns, and then ends as cancelled, whatever the verdict.
  bool cancel_requested() const { return cancel_requested_.load(); }
  // The job has run longer than Worker::Options::job_timeout. Verdict::Done() now fails it.
  bool timed_out() const { return timed_out_.load(); }
  void Cancel() { cancelled_.store(true); }
  void TimeOut() { timed_out_.store(true); }

  // Reports how far the job is, from 0 to 1. It does not block, and may be called often and from
  // any thread: the worker sends the latest progress, at most once a second.
  void SetProgress(std::optional<double> fraction, std::string_view text = {}) const;
  // Replaces the log that Peek shows while the job runs. The last 8 KiB of `text` count. It does
  // not block, and may be called often and from any thread: the worker sends a changed log at most
  // every two seconds, and none in the job's first two. It sends at most 50 logs a second.
  void SetLog(std::string_view text) const;

 private:
  friend class Worker;

  const v1::Job job_;
  mutable absl::Mutex mutex_;
  mutable std::optional<double> fraction_ ABSL_GUARDED_BY(mutex_);
  mutable std::string text_ ABSL_GUARDED_BY(mutex_);
  mutable std::atomic<uint64_t> reports_{0};  // calls of SetProgress
  mutable std::string log_ ABSL_GUARDED_BY(mutex_);
  mutable std::atomic<uint64_t> log_version_{0};  // changes of log_
  std::atomic<bool> cancelled_{false};
  std::atomic<bool> cancel_requested_{false};
  std::atomic<bool> timed_out_{false};
};

class Worker {
 public:
  struct Options {
    std::vector<std::string> queues;              // 1..1000
    uint32_t parallel = 1;                        // [1, 1000]
    absl::Duration lease = absl::ZeroDuration();  // zero: each job's own
    // Stop after so many settled jobs; 0: never.
    uint64_t jobs_max = 0;
    // Stop when the server, being reached, has sent nothing for so long and nothing runs;
    // infinite: never.
    absl::Duration idle_exit = absl::InfiniteDuration();
    // Give up when the server could not be reached for so long. The default does not run out
    // while a proxy responds in the server's place, unless give_up_is_explicit. Other limits do.
    absl::Duration give_up = absl::Seconds(60);
    // Called once each time that the server cannot be reached any more, with the node and what is
    // done about it in the message. May be empty.
    std::function<void(const absl::Status&)> on_unreachable = nullptr;
    // Called when a handler threw, with what the exception says; the job has failed. On the
    // handler's thread. May be empty.
    std::function<void(const WorkItem&, const std::string&)> on_exception = nullptr;
    // Runs around the handler, on its thread, for metrics and tracing. `next` runs the handler and
    // returns its verdict, also if it threw. If the middleware throws, the job fails. May be empty.
    std::function<Verdict(const WorkItem&, const std::function<Verdict()>& next)> middleware =
        nullptr;
    // Identifies the worker to operators and in failure records. Empty: HOST:PID.
    std::string name = {};
    // How long a handler may run, above zero. Then it is cancelled, and its job fails.
    absl::Duration job_timeout = absl::InfiniteDuration();
    // How long a handler that has timed out keeps its lease and its slot. Then it counts as stuck,
    // and the worker says so on standard error.
    absl::Duration timeout_grace = absl::Seconds(30);
    // Called when the first job of a queue begins to wait for room for its follow-ups, and when the
    // last one has stopped waiting. They run on Run's thread, which also renews the leases, so they
    // must return quickly. May be empty. The worker also reports the wait on standard error.
    std::function<void(const BlockedQueue&)> on_blocked = nullptr;
    std::function<void(const std::string& queue)> on_unblocked = nullptr;
    // give_up is the user's choice, even if it equals the default.
    bool give_up_is_explicit = false;
    // The handler notices when systemd signals its programs, so the worker need not warn of that.
    bool handler_detects_service_stop = false;
  };
  using Counts = SettlementCounts;
  using Handler = std::function<Verdict(const WorkItem&)>;

  Worker(Client* client, Options options, Handler handler);
  // Waits for stuck handlers, which may be forever. Check stuck() first.
  ~Worker();

  // Works until Stop(), jobs_max or idle_exit: ok. Errors: INVALID_ARGUMENT and others of the
  // Work method that a retry does not mend; UNAVAILABLE after give_up; ABORTED if more than
  // `parallel` handlers are stuck; RESOURCE_EXHAUSTED if a thread cannot be started. It does
  // not wait for stuck handlers.
  absl::Status Run();
  // Takes no more jobs; Run returns when the running ones are settled. A job whose follow-ups have
  // waited 10 s for room in the outbox goes back to its queue. If the last settlements get no
  // result, Run returns UNAVAILABLE after give_up, or after 10 s of a proxy's errors.
  // Async-signal-safe.
  void Stop() { stop_.store(true); }

  Counts counts() const;
  // How many handlers still run although the worker has given up on them. Nothing can stop a
  // thread, so if this is not zero after Run, end the process with std::_Exit.
  size_t stuck() const;
  // The queues with jobs that wait for room for their follow-ups, by name. Restarting the worker
  // does not help them.
  std::vector<BlockedQueue> blocked() const;

 private:
  // A job whose lease the worker renews.
  struct Held {
    std::shared_ptr<WorkItem> item;
    MonotonicTime touch_at;
    MonotonicTime started = {};
    bool touching = false;      // the stream in use owes the result of a touch
    uint64_t reports_sent = 0;  // WorkItem::reports_ as of the latest touch; 0 if that was lost
    MonotonicTime progress_at = {};  // the earliest time for the next progress
    MonotonicTime touching_since = {};
    uint64_t log_version_sent = 0;  // like reports_sent, for WorkItem::log_version_
    MonotonicTime log_sent_at = {};
  };
  // A Work stream and the node at its other end.
  struct Link {
    Node* node = nullptr;
    std::shared_ptr<Node> leader;            // the same node, if a hint has named it
    std::shared_ptr<const Node> connection;  // to that node
    std::shared_ptr<WorkStream> stream;
    MonotonicTime opened;
    MonotonicTime heard;               // its last message, or `opened`
    size_t reported_stuck = 0;         // handlers
    uint64_t credits = 0;              // that the node has not used
    std::vector<std::string> skipped;  // as last sent
    std::string key;                   // for ReportLeases. Empty: it cannot be reported
    std::vector<LeaseKey> rejected;    // settlements that failed, and may have left their leases
    bool answered = false;
    bool stopped_pushing = false;  // was asked to
    bool given_up = false;         // did not answer the subscription
    bool was_held = false;         // given up, although it was connected
    bool suspected = false;        // left because it did not answer a touch in time
    bool is_frozen = false;        // cancelled because its node did not respond to a probe
    bool has_hints = false;        // its node names leaders
    bool follows = false;          // stops pushing, in order to move to the leader
  };
  // Everything below runs under mutex_.
  bool MayConnect(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Connect(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Ends the stream in use if it should have answered by now; lets no more jobs come if stopping.
  // Reports the stuck handlers if their number has changed.
  void LookAfterLink(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Cancels the streams whose nodes are frozen.
  void WatchSilence() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // While jobs come, asks once a second who leads the only queue, and begins to move there.
  void FollowLeader(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The stream in use; nullptr: none.
  WorkStream* stream() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool ShouldEnd(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // An error if the worker has waited too long for a node. REQUIRES: no handler runs.
  absl::Status CheckPatience(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool HasBeenIdle(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool IsIdle() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The progress that the next touch should carry, if any. It then counts as sent.
  static std::optional<v1::JobProgress> TakeProgress(MonotonicTime now, Held* held);
  // When the job's log may be sent. InfiniteFuture: it is unchanged, or a touch is in flight.
  static MonotonicTime LogDue(const Held& held);
  // REQUIRES: a stream is in use.
  void Touch(MonotonicTime now, const std::optional<v1::JobProgress>& progress,
             std::string_view log, Held* held) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SendLog(MonotonicTime now, Held* held) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Touches one lease if that is due. False: the result of a touch is overdue.
  bool TouchIfDue(MonotonicTime now, Held* held) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Also sends the log that has waited longest. Returns when the next touch is due.
  MonotonicTime TouchLeases(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Cancels the handlers that have timed out, and gives up on those that do not return.
  void EnforceTimeouts(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Joins the threads that have ended, without the lock, and starts others until `parallel` serve.
  void ReplaceThreads() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Settles a running job. False: the worker has already given up on its handler.
  bool Finish(const WorkItem& item, Verdict verdict) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Settle(const v1::Job& job, const Verdict& verdict) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Takes a job that has arrived. FollowRuns must follow.
  void Receive(const v1::Job& job, MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Starts or gives back the jobs that runs_ has decided on. A stopping worker starts none.
  void FollowRuns() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AskAboutRuns(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Gives back a job, and breaks its run. False: it has started or ended.
  bool ReturnUnstarted(LeaseKey lease) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // How many jobs the worker could take, with `at_limit` waiting jobs that need no slot.
  uint64_t FreeSlots(uint64_t at_limit) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Asks for jobs for the free slots, and skips the queues that have too many waiting jobs.
  void AskForJobs() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Stops the job's handler, or gives the job back if it has not started.
  void TakeCancel(const v1::CancelledLease& cancelled) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RequestCancel(LeaseKey lease) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Logs the waits for room and calls their hooks, without the lock.
  void ReportBlocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Take(const v1::SettlementResult& result, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Leaves the stream to its results, and the next node is connected to at once. The only node is
  // left only for a leader.
  void MoveFrom(uint64_t number, Link* link) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The result of a touch is overdue.
  void SuspectLink(MonotonicTime now, absl::Duration waited) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The link has ended with `status`. Returns what on_unreachable is to be told; OK: nothing.
  absl::Status Leave(uint64_t number, const absl::Status& status)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The link has ended with `status`. Prepares its report, unless the end was orderly.
  void ReportLeases(const Link& link, const absl::Status& status)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Sends the reports that are due, once a new stream has shown that its node responds.
  void SendReports() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Gives the remaining reports a last, short chance.
  void FlushReports() ABSL_LOCKS_EXCLUDED(mutex_);
  // Waits for the streams to end, if need be by force.
  void EndStreams() ABSL_LOCKS_EXCLUDED(mutex_);
  // Gives back what came after the end had been decided.
  void ReturnLate() ABSL_LOCKS_EXCLUDED(mutex_);

  // From the streams' threads and the handlers' threads.
  void OnResponse(uint64_t number, const v1::WorkResponse& response) ABSL_LOCKS_EXCLUDED(mutex_);
  void OnStreamEnded(uint64_t number, const absl::Status& status) ABSL_LOCKS_EXCLUDED(mutex_);
  void OnRunsOption(const std::string& queue, const absl::StatusOr<bool>& has_runs)
      ABSL_LOCKS_EXCLUDED(mutex_);
  void RunHandlers() ABSL_LOCKS_EXCLUDED(mutex_);
  // The last act of a handler's thread. `item`: the job that it did not settle, or nullptr.
  void OnThreadEnd(const WorkItem* item) ABSL_LOCKS_EXCLUDED(mutex_);
  Verdict Handle(const WorkItem& item) const;
  // Turns an exception of `run` into a failure.
  Verdict Guard(const WorkItem& item, const std::function<Verdict()>& run) const;
  // The next job to handle; nullptr when there will be none.
  std::shared_ptr<WorkItem> TakeItem() ABSL_LOCKS_EXCLUDED(mutex_);

  Client* const client_;
  const Options options_;
  const Handler handler_;
  std::atomic<bool> stop_{false};

  mutable absl::Mutex mutex_;
  absl::CondVar changed_ ABSL_GUARDED_BY(mutex_);
  // The streams that have not ended, by number. One is in use: it brings jobs and takes what is
  // settled. The others only owe results.
  std::map<uint64_t, Link> links_ ABSL_GUARDED_BY(mutex_);
  uint64_t in_use_ ABSL_GUARDED_BY(mutex_) = 0;  // 0: none
  uint64_t links_made_ ABSL_GUARDED_BY(mutex_) = 0;
  bool has_subscribed_ ABSL_GUARDED_BY(mutex_) = false;  // from then on, no warning ends the worker
  uint64_t failures_in_a_row_ ABSL_GUARDED_BY(mutex_) = 0;  // of links, without an answer
  std::map<LeaseKey, Held> unstarted_ ABSL_GUARDED_BY(mutex_);
  std::deque<LeaseKey> startable_ ABSL_GUARDED_BY(mutex_);  // those that wait only for a thread
  std::map<LeaseKey, Held> running_ ABSL_GUARDED_BY(mutex_);
  Runs runs_ ABSL_GUARDED_BY(mutex_);
  std::map<std::thread::id, std::thread> threads_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::thread::id> ended_threads_ ABSL_GUARDED_BY(mutex_);  // not joined yet
  uint32_t serving_ ABSL_GUARDED_BY(mutex_) = 0;  // threads that are neither stuck nor ended
  std::set<const WorkItem*> stuck_ ABSL_GUARDED_BY(mutex_);
  Settlements settlements_ ABSL_GUARDED_BY(mutex_);
  LeaseReports lease_reports_ ABSL_GUARDED_BY(mutex_);
  uint64_t taken_ ABSL_GUARDED_BY(mutex_) = 0;
  bool ending_ ABSL_GUARDED_BY(mutex_) = false;  // handlers' threads return
  absl::Status failure_ ABSL_GUARDED_BY(mutex_);
  absl::Status thread_error_ ABSL_GUARDED_BY(mutex_);  // unlike failure_, after a graceful stop
  WorkerOutage outage_ ABSL_GUARDED_BY(mutex_);
  // Since when a stopping worker has waited only for settlements.
  MonotonicTime settling_since_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::InfiniteFuture();
  MonotonicTime next_connect_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_log_ ABSL_GUARDED_BY(mutex_);  // the earliest time for any job's log
  // Only Run's thread uses these six.
  std::map<uint64_t, SilenceWatch> silence_watches_;  // by link
  std::list<RunsProbe> runs_probes_;
  BlockedQueueLog blocked_log_;
  std::unique_ptr<HintProbe> probe_;
  MonotonicTime next_probe_;
  uint64_t taken_at_probe_ = UINT64_MAX;
  MonotonicTime last_job_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime connected_since_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::InfiniteFuture();
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_WORKER_H_

// Finds the problems that a survey of the queues does not show: stuck, blocked or silent workers of
// all nodes, jobs that are stuck in the outbox, forgotten batches, groups behind suspended jobs,
// full groups, stranded workflows, workflows with only old workers, and doubtful schedules. It
// searches only when asked, on a thread that starts with the first search.
//
// Bounds: a result is reused for a second. Schedules, batches and groups are read for at most 1 %
// of the time, or once a minute if that is more. Each search has a limit of 1,000 results. It asks
// about the workers of at most 20 queues, and reads 200 leases in each of 100 queues.
// Thread-safety: thread-safe. Ownership: what the arguments refer to outlives Stop.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_PROBLEM_FINDER_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_PROBLEM_FINDER_H_

#include <google/protobuf/timestamp.pb.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/net/lazy_loop.h"
#include "server/services/calls/blocking_engine.h"
#include "server/services/manage/problems/stranded_watch.h"
#include "server/services/metrics/problem.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

struct DoubtfulSchedule;

struct FoundProblem {
  ProblemKind kind = ProblemKind::kWorkerStuck;
  std::vector<std::string> queues = {};  // a caller that may inspect one of them sees the problem
  std::string message = {};
  google::protobuf::Timestamp since = {};
  uint64_t node = 0;  // 0: none
  // If `message` names all the queues: one for each queue, for callers that may inspect only it.
  std::vector<std::string> narrow_messages = {};
};

struct WorkerTrouble {
  std::vector<manage::v1::Worker> stuck = {};
  WorkerFacts waits = {};                 // only its Completes
  std::vector<FoundProblem> pushes = {};  // of the queues that other nodes push
};

// "worker NAME at ADDRESS", or "the worker at ADDRESS".
std::string NameOfWorker(const manage::v1::Worker& worker);

class ProblemFinder {
 public:
  using Problems = std::shared_ptr<const std::vector<FoundProblem>>;
  using StuckWorkers = std::function<WorkerTrouble()>;                           // may block
  using WorkersOf = std::function<WorkerFacts(const std::string& queue)>;        // likewise
  using ContactsOf = std::function<std::vector<LostContact>(std::vector<Job>)>;  // likewise

  // For a placed cluster: the shards to search, one by one, so that a shard that is down hides only
  // its own problems.
  struct Shards {
    std::function<std::vector<ShardId>()> list = nullptr;
    std::function<std::vector<QueryResult>(std::span<const ShardId>, const Query&)> ask = nullptr;
    BlockingEngine* details = nullptr;  // for single queues and jobs
  };

  ProblemFinder(BlockingEngine* engine, StuckWorkers stuck_workers, WorkersOf workers_of = nullptr,
                ContactsOf contacts_of = nullptr)
      : engine_(engine),
        stuck_workers_(std::move(stuck_workers)),
        workers_of_(std::move(workers_of)),
        contacts_of_(std::move(contacts_of)) {}
  ProblemFinder(Shards shards, StuckWorkers stuck_workers, WorkersOf workers_of = nullptr,
                ContactsOf contacts_of = nullptr)
      : shards_(std::move(shards)),
        stuck_workers_(std::move(stuck_workers)),
        workers_of_(std::move(workers_of)),
        contacts_of_(std::move(contacts_of)) {}
  ~ProblemFinder() { Stop(); }

  // Starts a search if one is due. Returns the previous result if the search takes longer than
  // `patience`, counted from its start.
  Problems Find(absl::Duration patience);
  // Waits for the running search, and starts no more.
  void Stop();

 private:
  void Search();
  // `answering`: receives the shards that answer.
  std::vector<LaneView> ReadLanes(std::vector<ShardId>* answering);
  std::vector<DoubtfulSchedule> ReadSchedules(std::span<const ShardId> shards);
  LaneFacts ReadDetails(LaneView lane);
  void AddOpenBatches(std::span<const ShardId> shards);
  void AddHeldAndFullGroups(std::span<const ShardId> shards);
  void AddStoppingJobs(std::span<const ShardId> shards);
  void FindGroups(std::span<const ShardId> shards);
  void FindOldWorkers();
  void FindLostContacts();
  void ReadSchedulesAndBatchesIfDue(std::span<const ShardId> shards);
  BlockingEngine* details() const { return engine_ != nullptr ? engine_ : shards_.details; }
  bool IsStopped();

  BlockingEngine* const engine_ = nullptr;  // nullptr: shards_ answers
  const Shards shards_ = {};
  const StuckWorkers stuck_workers_;
  const WorkersOf workers_of_;
  const ContactsOf contacts_of_;
  StrandedWatch stranded_{details()};

  // On the loop.
  std::vector<FoundProblem> schedules_;
  std::vector<FoundProblem> batches_;
  std::vector<FoundProblem> groups_;
  std::vector<FoundProblem> stopping_;
  std::vector<std::string> queues_with_suspended_;
  std::vector<std::pair<std::string, uint64_t>> set_aside_;  // jobs, by queue
  std::vector<FoundProblem> old_workers_;
  std::vector<std::string> queues_with_reserved_;
  std::vector<FoundProblem> lost_contacts_;
  MonotonicTime next_read_;

  absl::Mutex mutex_;
  Problems found_ ABSL_GUARDED_BY(mutex_) = std::make_shared<std::vector<FoundProblem>>();
  bool is_idle_ ABSL_GUARDED_BY(mutex_) = true;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  MonotonicTime started_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_search_ ABSL_GUARDED_BY(mutex_);
  LazyLoop loop_{"problems"};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_PROBLEM_FINDER_H_

#include "server/services/manage/manager.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "rpc/service.h"
#include "server/api/call_warnings.h"
#include "server/api/validation.h"
#include "server/auth/caller.h"
#include "server/cluster/members/membership.h"
#include "server/engine/node/node_engine.h"
#include "server/services/calls/call_thread.h"
#include "server/services/calls/inspector.h"
#include "server/services/manage/inspection/cluster_queues.h"
#include "server/services/manage/inspection/dead_letter_census.h"
#include "server/services/manage/inspection/failure_groups.h"
#include "server/services/manage/inspection/job_scan.h"
#include "server/services/manage/inspection/node_queues.h"
#include "server/services/manage/inspection/transit_calls.h"
#include "server/services/manage/inspection/workflow_list.h"
#include "server/services/manage/problems/overview.h"
#include "server/services/manage/problems/problem_finder.h"
#include "server/services/manage/tasks/move_calls.h"
#include "server/services/manage/tasks/task_calls.h"
#include "server/services/manage/tasks/task_runner.h"
#include "server/services/manage/tasks/task_store.h"
#include "server/services/manage/tasks/task_warnings.h"
#include "server/services/manage/why_call.h"
#include "server/services/manage/workers/cluster_workers.h"
#include "server/services/manage/workers/worker_demand.h"
#include "server/services/metrics/metrics_collector.h"
#include "server/services/metrics/shard_answers.h"

namespace holdfast {
namespace {

// The overview outwaits a silent node, which has a second to answer. A scrape does not.
constexpr absl::Duration kOverviewWaitsForFinder = absl::Seconds(2);
constexpr absl::Duration kScrapeWaitsForFinder = absl::Milliseconds(250);

std::optional<Failure> CheckMayInspect(rpc::Call* call, const std::string& queue) {
  if (const Violation violation = CheckQueueName("queue", queue)) return FailureOf(*violation);
  return auth::CallerOf(call).Check(auth::Permission::kInspect, queue);
}

// Finishes the call if it names a queue that the caller cannot inspect.
bool RefusesQueue(rpc::Call* call, const std::string& queue) {
  const std::optional<Failure> failure =
      queue.empty() ? std::nullopt : CheckMayInspect(call, queue);
  if (failure.has_value()) call->Finish(failure->ToGrpc());
  return failure.has_value();
}

manage::v1::TaskSpec TaskAfterCount(const manage::v1::CountJobsRequest& request) {
  manage::v1::TaskSpec spec;
  spec.set_action(request.action());
  spec.set_queue(request.queue());
  spec.set_state(request.state());
  *spec.mutable_filter() = request.filter();
  return spec;
}

}  // namespace

// Checks permissions and passes each call to a thread. The threads are separate so that the
// overview still works without a quorum, and a long scan cannot delay a cancellation.
class ManageService final : public rpc::Service, public Inspector {
 public:
  explicit ManageService(const Manager::Options& options)
      : Service("holdfast.manage.v1.Manage", rpc::Audience::kClients),
        node_(options.node),
        collector_(options.collector),
        membership_(options.membership),
        engine_(options.node->router(), options.is_placed),
        workers_({.cluster_id = options.node->options().cluster_id,
                  .self = options.node->options().node,
                  .workers = options.workers,
                  .membership = options.membership,
                  .names = options.names,
                  .pushers = options.pushers,
                  .collector = options.collector}),
        node_queues_({.cluster_id = options.node->options().cluster_id,
                      .self = options.node->options().node,
                      .collector = options.collector,
                      .membership = options.membership,
                      .names = options.names}),
        cluster_queues_({.self = options.node->options().node,
                         .leaders = options.node->leaders(),
                         .ask =
                             [this](const ClusterQueues::Requests& requests) {
                               return node_queues_.Ask(requests);
                             }}),
        runner_(&engine_, options.membership) {
    Serve("GetOverview", &ManageService::GetOverview);
    Serve("ListWorkers", &ManageService::ListWorkers);
    Serve("GroupFailures", &ManageService::GroupFailures);
    Serve("ListWorkflows", &ManageService::ListWorkflows);
    Serve("CountJobs", &ManageService::CountJobs);
    Serve("GetDemand", &ManageService::GetDemand);
    Serve("Why", &ManageService::Why);
    Serve("ListTransit", &ManageService::ListTransit);
    Serve("ListTransitJobs", &ManageService::ListTransitJobs);
    Serve("DeleteTransitJobs", &ManageService::DeleteTransitJobs);
    Serve("StartTask", &ManageService::StartTask);
    Serve("GetTask", &ManageService::GetTask);
    Serve("ListTasks", &ManageService::ListTasks);
    Serve("CancelTask", &ManageService::CancelTask);
  }

  std::vector<rpc::Service*> services() { return {this, &workers_, &node_queues_}; }
  MoveTasks* move_tasks() { return &moves_; }
  ClusterWorkers* workers() { return &workers_; }

  void Start() {
    for (const ShardId shard : AllShards()) runner_.Watch(shard, node_->shard(shard)->works());
    collector_->CountAlso([this] {
      ProblemFinder& finder = collector_->Latest().is_placed() ? own_finder_ : finder_;
      const ProblemFinder::Problems found = finder.Find(kScrapeWaitsForFinder);
      std::vector<ProblemKind> kinds;
      kinds.reserve(found->size());
      for (const FoundProblem& problem : *found) kinds.push_back(problem.kind);
      return kinds;
    });
  }

  void Stop() {
    if (std::exchange(stopped_, true)) return;
    engine_.Cancel();
    node_queues_.Stop();
    for (CallThread* const thread : {&view_thread_, &scan_thread_, &task_thread_, &transit_thread_})
      thread->Stop();
    collector_->CountAlso(nullptr);
    for (ProblemFinder* const finder : {&finder_, &placed_finder_, &own_finder_}) finder->Stop();
    runner_.Stop();
    workers_.Stop();
  }

  void FindJobs(rpc::Call* call, const v1::ListJobsRequest* request, JobListQuery query,
                Found found) override {
    scan_thread_.Run(call,
                     [this, call, request, query = std::move(query), found = std::move(found)] {
                       JobMatcher matcher;
                       uint32_t scan_limit = 0;
                       Violation violation = CheckScanLimit(request->scan_limit(), &scan_limit);
                       if (violation == nullptr)
                         violation = JobMatcher::ParseForList(request->filter(), query, &matcher);
                       if (violation != nullptr)
                         return call->Finish(FailureOf(*violation).ToGrpc());
                       const JobScan scan = CollectJobs(&engine_, query, matcher, scan_limit);
                       found(scan.page, scan.scanned);
                     });
  }

  void NameHolders(rpc::Call* call, std::vector<HeldJob> jobs) override {
    workers_.NameHolders(call, std::move(jobs));
  }

  void RankQueues(rpc::Call* call, const v1::ListQueuesRequest* request,
                  v1::ListQueuesResponse* response) override {
    view_thread_.Answer(call, [=, this]() -> Result {
      MonitorSnapshot snapshot;
      if (auto failure = Look(&snapshot)) return failure;
      return overviews_.Rank(auth::CallerOf(call), snapshot, *request, response);
    });
  }

 private:
  using Result = std::optional<Failure>;
  using Task = manage::v1::Task;

  // A node without a survey must not report that all is well.
  Result Look(MonitorSnapshot* snapshot) {
    *snapshot = collector_->Look();
    if (snapshot->trends->time == MonotonicTime()) {
      return FailureOf(absl::UnavailableError("The node has not sampled its queues yet."));
    }
    if (snapshot->is_placed()) cluster_queues_.Complete(MonotonicTime::Now(), snapshot);
    return std::nullopt;
  }

  ProblemFinder::Shards ShardsToSearch(std::function<std::vector<ShardId>()> list) {
    return {.list = std::move(list),
            .ask = [this](std::span<const ShardId> shards,
                          const Query& query) { return AskEachShard(node_, shards, query); },
            .details = &engine_};
  }

  std::vector<ShardId> AllShards() const {
    std::vector<ShardId> shards(node_->options().shards);
    for (uint32_t shard = 0; shard < shards.size(); ++shard) shards[shard] = ShardId(shard);
    return shards;
  }

  void GetOverview(rpc::Call* call, const manage::v1::GetOverviewRequest* request,
                   manage::v1::Overview* response) {
    if (RefusesQueue(call, request->queue())) return;
    view_thread_.Answer(call, [=, this]() -> Result {
      if (auto violation =
              CheckAtMost("max_problems", request->max_problems(), kOverviewProblemsMax))
        return FailureOf(*violation);
      MonitorSnapshot snapshot;
      if (auto failure = Look(&snapshot)) return failure;
      if (snapshot.is_placed() && request->with_history()) {
        snapshot.history = cluster_queues_.HistoryOf(request->queue(), MonotonicTime::Now());
      }
      ProblemFinder& finder = snapshot.is_placed() ? placed_finder_ : finder_;
      const ProblemFinder::Problems found = finder.Find(kOverviewWaitsForFinder);
      overviews_.Fill(auth::CallerOf(call), snapshot, *found, *request, response);
      return std::nullopt;
    });
  }

  void ListWorkers(rpc::Call* call, const manage::v1::ListWorkersRequest* request,
                   manage::v1::ListWorkersResponse* response) {
    if (!RefusesQueue(call, request->queue())) workers_.List(call, request, response);
  }

  void GroupFailures(rpc::Call* call, const manage::v1::GroupFailuresRequest* request,
                     manage::v1::GroupFailuresResponse* response) {
    if (RefusesQueue(call, request->queue())) return;
    scan_thread_.Answer(call, [=, this]() -> Result {
      MonitorSnapshot snapshot;
      if (auto failure = request->queue().empty() ? Look(&snapshot) : std::nullopt) return failure;
      return failures_.Group(auth::CallerOf(call), *snapshot.trends, *request, response);
    });
  }

  void ListWorkflows(rpc::Call* call, const manage::v1::ListWorkflowsRequest* request,
                     manage::v1::ListWorkflowsResponse* response) {
    if (RefusesQueue(call, request->queue())) return;
    scan_thread_.Answer(call, [=, this] {
      return ListRootWorkflows(&engine_, auth::CallerOf(call), *request, response);
    });
  }

  void CountJobs(rpc::Call* call, const manage::v1::CountJobsRequest* request,
                 manage::v1::CountJobsResponse* response) {
    if (auto failure = CheckMayInspect(call, request->queue()))
      return call->Finish(failure->ToGrpc());
    // A count changes nothing, so it only warns of the guards that its task would meet.
    scan_thread_.Answer(call, [=, this]() -> Result {
      CallWarnings warnings(call, kFirstLevel);
      Result failure = CountMatchingJobs(&engine_, *request, response);
      if (failure.has_value() || !request->page_token().empty()) return failure;
      failure = FindTaskWarnings(&engine_, &letters_, auth::CallerOf(call),
                                 TaskAfterCount(*request), &warnings);
      if (failure.has_value()) return failure;
      if (auto rejection = warnings.Rejection()) return rejection;
      warnings.Report(response->mutable_warnings());
      return std::nullopt;
    });
  }

  void GetDemand(rpc::Call* call, const manage::v1::GetDemandRequest* request,
                 manage::v1::GetDemandResponse* response) {
    if (auto failure = CheckMayInspect(call, request->queue()))
      return call->Finish(failure->ToGrpc());
    AnswerWorkerDemand(node_->router(), call, *request, response);
  }

  void Why(rpc::Call* call, const manage::v1::WhyRequest* request,
           manage::v1::WhyResponse* response) {
    if (!RefusesQueue(call, request->queue())) why_.Answer(call, *request, response);
  }

  void ListTransit(rpc::Call* call, const manage::v1::ListTransitRequest* request,
                   manage::v1::ListTransitResponse* response) {
    if (RefusesQueue(call, request->queue())) return;
    transit_thread_.Answer(call, [=, this] {
      return ListTransitPairs(&engine_, auth::CallerOf(call), *request, response);
    });
  }

  void ListTransitJobs(rpc::Call* call, const manage::v1::ListTransitJobsRequest* request,
                       manage::v1::ListTransitJobsResponse* response) {
    transit_thread_.Answer(call, [=, this] {
      return ListJobsInTransit(&engine_, auth::CallerOf(call), *request, response);
    });
  }

  void DeleteTransitJobs(rpc::Call* call, const manage::v1::DeleteTransitJobsRequest* request,
                         manage::v1::DeleteTransitJobsResponse* response) {
    transit_thread_.Answer(call, [=, this] {
      return DeleteJobsInTransit(&engine_, auth::CallerOf(call), *request, response);
    });
  }

  void StartTask(rpc::Call* call, const manage::v1::StartTaskRequest* request, Task* task) {
    task_thread_.Answer(call, [=, this,
                               warnings = CallWarnings(call, node_->router()->Info().level)] {
      return tasks_.Start(auth::CallerOf(call), call->connection().peer, *request, warnings, task);
    });
  }

  void GetTask(rpc::Call* call, const manage::v1::GetTaskRequest* request, Task* task) {
    task_thread_.Answer(
        call, [=, this] { return tasks_.Get(auth::CallerOf(call), request->id(), task); });
  }

  void ListTasks(rpc::Call* call, const manage::v1::ListTasksRequest* request,
                 manage::v1::ListTasksResponse* response) {
    (request->stale() ? view_thread_ : task_thread_).Answer(call, [=, this] {
      return tasks_.List(auth::CallerOf(call), *request, response);
    });
  }

  void CancelTask(rpc::Call* call, const manage::v1::CancelTaskRequest* request, Task* task) {
    task_thread_.Answer(
        call, [=, this] { return tasks_.Cancel(auth::CallerOf(call), request->id(), task); });
  }

  NodeEngine* const node_;
  MetricsCollector* const collector_;
  const Membership* const membership_;
  BlockingEngine engine_;
  Overviews overviews_{&engine_, node_->leaders()};  // on view_thread_
  FailureGroups failures_{&engine_};                 // on scan_thread_
  DeadLetterCensus letters_{&engine_};               // on scan_thread_
  ClusterWorkers workers_;
  NodeQueues node_queues_;
  ClusterQueues cluster_queues_;
  const ProblemFinder::WorkersOf workers_of_ = [this](const std::string& queue) {
    return workers_.AwaitFactsOf(queue);
  };
  const ProblemFinder::ContactsOf contacts_of_ = [this](std::vector<Job> jobs) {
    return workers_.AwaitLostContacts(std::move(jobs));
  };
  ProblemFinder finder_{&engine_, [this] { return workers_.Trouble(); }, workers_of_, contacts_of_};
  // In a placed cluster the overview searches everywhere, and a scrape only this node.
  ProblemFinder placed_finder_{ShardsToSearch([this] { return AllShards(); }),
                               [this] { return workers_.Trouble(); }, workers_of_, contacts_of_};
  ProblemFinder own_finder_{ShardsToSearch([this] { return collector_->Latest().OwnShards(); }),
                            [this] { return workers_.TroubleHere(); }, workers_of_, contacts_of_};
  TaskRunner runner_;
  TaskCalls tasks_{&engine_, membership_};
  CallThread view_thread_{"overview"};
  CallThread scan_thread_{"scans"};
  CallThread task_thread_{"task-calls"};
  CallThread transit_thread_{"transit"};
  WhyCalls why_{node_->router(), &workers_, collector_->standbys()};
  MoveCalls moves_{&engine_, &tasks_, &task_thread_};
  bool stopped_ = false;
};

Manager::Manager(const Options& options) : service_(std::make_unique<ManageService>(options)) {}
Manager::~Manager() { Stop(); }

std::vector<rpc::Service*> Manager::services() { return service_->services(); }
Inspector* Manager::inspector() { return service_.get(); }
MoveTasks* Manager::move_tasks() { return service_->move_tasks(); }
void Manager::AskAbout(const std::string& queue, std::function<void(WorkerFacts)> done) {
  service_->workers()->AskAbout(
      queue, JobId(), [done = std::move(done)](WorkerFacts facts, std::vector<NodeId> silent) {
        facts.silent_nodes = std::move(silent);
        done(std::move(facts));
      });
}
void Manager::Start() { service_->Start(); }
void Manager::Stop() { service_->Stop(); }

}  // namespace holdfast

#include "server/services/manage/manager.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "rpc/service.h"
#include "server/api/request_identity.h"
#include "server/api/validation.h"
#include "server/auth/caller.h"
#include "server/cluster/members/membership.h"
#include "server/engine/node/node_engine.h"
#include "server/services/manage/call_lane.h"
#include "server/services/manage/cluster_queues.h"
#include "server/services/manage/cluster_workers.h"
#include "server/services/manage/failure_groups.h"
#include "server/services/manage/inspector.h"
#include "server/services/manage/job_scan.h"
#include "server/services/manage/node_queues.h"
#include "server/services/manage/overview.h"
#include "server/services/manage/problem_finder.h"
#include "server/services/manage/task_batch.h"
#include "server/services/manage/task_runner.h"
#include "server/services/manage/task_store.h"
#include "server/services/manage/wall_time.h"
#include "server/services/manage/worker_demand.h"
#include "server/services/metrics/metrics_collector.h"
#include "server/services/metrics/shard_answers.h"

namespace holdfast {
namespace {

// For an identity that manages only some queues.
constexpr size_t kRunningTasksPerTenantMax = 4;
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

// A move or a filter reveals the jobs' contents, so each needs more than the permission to manage.
std::optional<Failure> CheckMayStart(const auth::Caller& caller, const manage::v1::TaskSpec& spec) {
  if (auto failure = caller.Check(auth::Permission::kManage, spec.queue())) return failure;
  const bool moves = spec.action() == manage::v1::TASK_ACTION_MOVE;
  if (!moves && spec.filter().ByteSizeLong() == 0) return std::nullopt;
  if (auto failure = caller.Check(auth::Permission::kInspect, spec.queue())) return failure;
  if (spec.to_origin()) return caller.CheckAny(auth::Permission::kEnqueue);
  return moves ? caller.Check(auth::Permission::kEnqueue, spec.target_queue()) : std::nullopt;
}

bool MaySeeTask(const auth::Caller& caller, const manage::v1::Task& task) {
  return caller.May(auth::Permission::kInspect, task.spec().queue()) ||
         caller.May(auth::Permission::kManage, task.spec().queue());
}

// A request id determines the task's id, so a repeat finds the first task on any node.
Violation ChooseTaskId(const std::string& caller, const manage::v1::StartTaskRequest& request,
                       std::string* id) {
  RequestIdentity identity;
  if (auto violation =
          ReadRequestIdentity("StartTask " + caller, request.spec().queue(), request, &identity))
    return violation;
  std::random_device random;
  const uint64_t number =
      identity.has_digest() ? identity.digest_low : uint64_t{random()} << 32 | random();
  *id = absl::StrCat(absl::Hex(number, absl::kZeroPad16));
  return nullptr;
}

}  // namespace

// Checks permissions and passes each call to a lane. The lanes are separate so that the overview
// still works without a quorum, and a long scan cannot delay a cancellation.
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
                  .names = options.names}),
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
        runner_(&engine_, [node = options.node] {
          return node->leaders()->NodeOf(ShardId(0)) == node->options().node;
        }) {
    Serve("GetOverview", &ManageService::GetOverview);
    Serve("ListWorkers", &ManageService::ListWorkers);
    Serve("GroupFailures", &ManageService::GroupFailures);
    Serve("CountJobs", &ManageService::CountJobs);
    Serve("GetDemand", &ManageService::GetDemand);
    Serve("StartTask", &ManageService::StartTask);
    Serve("GetTask", &ManageService::GetTask);
    Serve("ListTasks", &ManageService::ListTasks);
    Serve("CancelTask", &ManageService::CancelTask);
  }

  std::vector<rpc::Service*> services() { return {this, &workers_, &node_queues_}; }

  void Start() {
    runner_.Start();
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
    for (CallLane* const lane : {&view_lane_, &scan_lane_, &task_lane_}) lane->Stop();
    collector_->CountAlso(nullptr);
    for (ProblemFinder* const finder : {&finder_, &placed_finder_, &own_finder_}) finder->Stop();
    runner_.Stop();
    workers_.Stop();
  }

  void FindJobs(rpc::Call* call, const v1::ListJobsRequest* request, JobListQuery query,
                Found found) override {
    scan_lane_.Run(call, [this, call, request, query = std::move(query), found = std::move(found)] {
      JobMatcher matcher;
      uint32_t scan_limit = 0;
      Violation violation = CheckScanLimit(request->scan_limit(), &scan_limit);
      if (violation == nullptr)
        violation = JobMatcher::ParseForList(request->filter(), query, &matcher);
      if (violation != nullptr) return call->Finish(FailureOf(*violation).ToGrpc());
      const JobScan scan = CollectJobs(&engine_, query, matcher, scan_limit);
      found(scan.page, scan.scanned);
    });
  }

  void NameHolders(rpc::Call* call, std::vector<HeldJob> jobs) override {
    workers_.NameHolders(call, std::move(jobs));
  }

  void RankQueues(rpc::Call* call, const v1::ListQueuesRequest* request,
                  v1::ListQueuesResponse* response) override {
    view_lane_.Answer(call, [=, this]() -> Result {
      MonitorSnapshot snapshot;
      if (auto failure = Look(&snapshot)) return failure;
      return overviews_.Rank(auth::CallerOf(call), snapshot, *request, response);
    });
  }

 private:
  using Result = std::optional<Failure>;
  using Task = manage::v1::Task;

  // It names the creator's queues, which others may not see.
  static void HideOriginScope(Task* task) { task->mutable_spec()->clear_origin_scope(); }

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
            .ask = [this](std::span<const ShardId> shards, const Query& query) {
              return AskEachShard(node_, shards, query);
            }};
  }

  std::vector<ShardId> AllShards() const {
    std::vector<ShardId> shards(node_->options().shards);
    for (uint32_t shard = 0; shard < shards.size(); ++shard) shards[shard] = ShardId(shard);
    return shards;
  }

  void GetOverview(rpc::Call* call, const manage::v1::GetOverviewRequest* request,
                   manage::v1::Overview* response) {
    if (RefusesQueue(call, request->queue())) return;
    view_lane_.Answer(call, [=, this]() -> Result {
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
    scan_lane_.Answer(call, [=, this]() -> Result {
      MonitorSnapshot snapshot;
      if (auto failure = request->queue().empty() ? Look(&snapshot) : std::nullopt) return failure;
      return failures_.Group(auth::CallerOf(call), *snapshot.trends, *request, response);
    });
  }

  void CountJobs(rpc::Call* call, const manage::v1::CountJobsRequest* request,
                 manage::v1::CountJobsResponse* response) {
    if (auto failure = CheckMayInspect(call, request->queue()))
      return call->Finish(failure->ToGrpc());
    scan_lane_.Answer(call, [=, this] { return CountMatchingJobs(&engine_, *request, response); });
  }

  void GetDemand(rpc::Call* call, const manage::v1::GetDemandRequest* request,
                 manage::v1::GetDemandResponse* response) {
    if (auto failure = CheckMayInspect(call, request->queue()))
      return call->Finish(failure->ToGrpc());
    AnswerWorkerDemand(node_->router(), call, *request, response);
  }

  void StartTask(rpc::Call* call, const manage::v1::StartTaskRequest* request, Task* task) {
    task_lane_.Answer(call, [=, this]() -> Result {
      const auth::Caller& caller = auth::CallerOf(call);
      if (auto violation = CheckTaskSpec(request->spec())) return FailureOf(*violation);
      if (auto failure = CheckMayStart(caller, request->spec())) return failure;
      if (auto violation = ChooseTaskId(caller.name(), *request, task->mutable_id()))
        return FailureOf(*violation);
      // A repeat must succeed even if the first task has emptied the queue and it is gone.
      Result failure = tasks_.Get(task->id(), task);
      if (failure.has_value() && failure->answer == TaskNotFound().answer)
        failure = CreateTask(call, request->spec(), task);
      HideOriginScope(task);
      if (failure.has_value() || task->spec().queue() == request->spec().queue()) return failure;
      // The digest is not cryptographic, so the id may be that of a task the caller must not see.
      return FailureOf(FieldError{"request_id", "was used before; choose another"});
    });
  }

  Result CreateTask(rpc::Call* call, const manage::v1::TaskSpec& spec, Task* task) {
    const auth::Caller& caller = auth::CallerOf(call);
    *task->mutable_spec() = spec;
    task->mutable_spec()->set_origin_scope(
        spec.to_origin() ? caller.permissions().ScopeOf(auth::Permission::kEnqueue) : "");
    task->set_state(manage::v1::TASK_STATE_RUNNING);
    task->set_creator(caller.name().empty() ? call->connection().peer : caller.name());
    FillWallTime(MonotonicTime::Now(), task->mutable_create_time());
    if (auto failure = PlanTask(&engine_, membership_->Get()->level, task)) return failure;
    const size_t share =
        caller.MayAll(auth::Permission::kManage) ? SIZE_MAX : kRunningTasksPerTenantMax;
    if (auto failure = tasks_.Create(share, task)) return failure;
    runner_.Wake();
    return std::nullopt;
  }

  Result GetVisibleTask(rpc::Call* call, const std::string& id, Task* task) {
    if (id.size() != 16) return FailureOf(FieldError{"id", "must have 16 hexadecimal digits"});
    if (auto failure = tasks_.Get(id, task)) return failure;
    HideOriginScope(task);
    return MaySeeTask(auth::CallerOf(call), *task) ? Result() : TaskNotFound();
  }

  void GetTask(rpc::Call* call, const manage::v1::GetTaskRequest* request, Task* task) {
    task_lane_.Answer(call, [=, this] { return GetVisibleTask(call, request->id(), task); });
  }

  void ListTasks(rpc::Call* call, const manage::v1::ListTasksRequest* request,
                 manage::v1::ListTasksResponse* response) {
    (request->stale() ? view_lane_ : task_lane_).Answer(call, [=, this]() -> Result {
      std::vector<Task> tasks;
      const auto read = request->stale() ? TaskStore::Read::kStale : TaskStore::Read::kLatest;
      if (auto failure = tasks_.List(read, &tasks)) return failure;
      for (Task& task : tasks) {
        HideOriginScope(&task);
        if (MaySeeTask(auth::CallerOf(call), task)) *response->add_tasks() = std::move(task);
      }
      return std::nullopt;
    });
  }

  void CancelTask(rpc::Call* call, const manage::v1::CancelTaskRequest* request, Task* task) {
    task_lane_.Answer(call, [=, this]() -> Result {
      if (auto failure = GetVisibleTask(call, request->id(), task)) return failure;
      if (auto failure =
              auth::CallerOf(call).Check(auth::Permission::kManage, task->spec().queue()))
        return failure;
      const auto cancel = [](Task* stored) {
        if (!IsTaskRunning(*stored)) return;
        EndTask(manage::v1::TASK_STATE_CANCELLED, stored);
        if (SendsThroughOutbox(*stored))
          stored->set_warning(
              "Jobs that have already left the queue still arrive in their target.");
      };
      Result failure = tasks_.Update(request->id(), cancel, task);
      HideOriginScope(task);
      return failure;
    });
  }

  NodeEngine* const node_;
  MetricsCollector* const collector_;
  const Membership* const membership_;
  BlockingEngine engine_;
  Overviews overviews_{&engine_};     // on view_lane_
  FailureGroups failures_{&engine_};  // on scan_lane_
  TaskStore tasks_{&engine_};
  ClusterWorkers workers_;
  NodeQueues node_queues_;
  ClusterQueues cluster_queues_;
  ProblemFinder finder_{&engine_, [this] { return workers_.Stuck(); }};
  // In a placed cluster the overview searches everywhere, and a scrape only this node.
  ProblemFinder placed_finder_{ShardsToSearch([this] { return AllShards(); }),
                               [this] { return workers_.Stuck(); }};
  ProblemFinder own_finder_{ShardsToSearch([this] { return collector_->Latest().OwnShards(); }),
                            [this] { return workers_.StuckHere(); }};
  TaskRunner runner_;
  CallLane view_lane_{"overview"};
  CallLane scan_lane_{"scans"};
  CallLane task_lane_{"task-calls"};
  bool stopped_ = false;
};

Manager::Manager(const Options& options) : service_(std::make_unique<ManageService>(options)) {}
Manager::~Manager() { Stop(); }

std::vector<rpc::Service*> Manager::services() { return service_->services(); }
Inspector* Manager::inspector() { return service_.get(); }
void Manager::Start() { service_->Start(); }
void Manager::Stop() { service_->Stop(); }

}  // namespace holdfast

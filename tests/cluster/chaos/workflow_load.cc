#include "tests/cluster/chaos/workflow_load.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "base/testing/wait.h"
#include "client/client.h"
#include "client/duration.h"
#include "client/status.h"
#include "proto/holdfast/manage/v1/waits.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"
#include "tests/cluster/chaos/progress_probes.h"
#include "tests/cluster/chaos/travel_audit.h"
#include "tests/cluster/chaos/workflow_checkers.h"
#include "tests/cluster/chaos/workflow_plan.h"

namespace holdfast::testing {
namespace {

constexpr absl::Duration kFlowRootsApart = absl::Milliseconds(400);
constexpr absl::Duration kFlowRootKeep = absl::Hours(30 * 24);
constexpr int kFlowWorkers = 3;

FlowQueues SpreadFlowQueues(uint32_t shards) {
  const auto queue = [&](const char* kind, uint32_t shard) {
    return QueueInShard(absl::StrCat("flow.", kind), shard % shards, shards);
  };
  return {{queue("a", 0), queue("b", 1), queue("c", 2), queue("d", 3)},
          queue("approvals", 4),
          queue("ignored", 5)};
}

absl::StatusOr<uint64_t> StartFlowRoot(const FlowTask& root, const FlowQueues& queues,
                                       PatientClient* client) {
  v1::EnqueueRequest request;
  request.set_queue(queues.Of(root));
  request.set_request_id(MakeRequestId());
  v1::JobSpec& job = *request.add_jobs();
  job.set_body(root.Body());
  *job.mutable_keep_finished() = ToProto(kFlowRootKeep);
  ASSIGN_OR_RETURN(const auto response, client->Call(&v1::Holdfast::Stub::Enqueue, request));
  RETURN_IF_ERROR(FromRpcStatus(response.results(0).error()));
  return response.results(0).job_id();
}

// Also OK if the job has ended already.
absl::Status CancelFlowRoot(uint64_t id, PatientClient* client) {
  v1::DeleteJobsRequest request;
  request.add_job_ids(id);
  request.set_cancel_reserved(true);
  request.set_request_id(MakeRequestId());
  return client->Call(&v1::Holdfast::Stub::DeleteJobs, request).status();
}

absl::StatusOr<v1::QueueCounts> CountsOfFlowQueue(const std::string& name, PatientClient* client) {
  v1::GetQueueRequest request;
  request.set_name(name);
  ASSIGN_OR_RETURN(const auto queue, client->Call(&v1::Holdfast::Stub::GetQueue, request));
  return queue.counts();
}

absl::Status RequireNoFlowTransit(PatientClient* client) {
  ASSIGN_OR_RETURN(const auto list, client->CallPath<manage::v1::ListTransitResponse>(
                                        absl::StrCat(kManageMethods, "ListTransit"),
                                        manage::v1::ListTransitRequest()));
  for (const manage::v1::Transit& transit : list.transits()) {
    if (transit.kind().empty()) continue;
    return absl::InternalError("in the outbox: " + transit.ShortDebugString());
  }
  return absl::OkStatus();
}

// Returns OK as soon as `check` does, or else its last error.
absl::Status AwaitFlowCheck(absl::FunctionRef<absl::Status()> check,
                            absl::Duration within = kWaitPatience) {
  absl::Status status;
  std::ignore = WaitUntil([&] { return (status = check()).ok(); }, within);
  return status;
}

FlowTask FlowAcrossQueues(const FlowQueues& queues) {
  for (FlowTask root;; ++root.seed) {
    const FlowStep first = PlanOfFlow(root).steps.front();
    if (first.kind == FlowStep::Kind::kCall && EvaluateFlow(root).has_value() &&
        queues.Of(first.children.front().task) != queues.Of(root)) {
      return root;
    }
  }
}

}  // namespace

WorkflowLoad::WorkflowLoad(Options options)
    : options_(std::move(options)),
      queues_(SpreadFlowQueues(options_.shards)),
      random_(options_.seed),
      client_(options_.addresses, &never_) {}

std::vector<std::string> WorkflowLoad::AllQueues() const {
  std::vector<std::string> all = queues_.work;
  all.insert(all.end(), {queues_.approvals, queues_.ignored});
  return all;
}

absl::Status WorkflowLoad::Start() {
  std::vector<std::string> names = AllQueues();
  names.emplace_back(kFlowCleanupQueue);
  for (const std::string& name : names) {
    v1::UpdateQueueRequest request;
    request.mutable_queue()->set_name(name);
    // It has no limit on attempts, so only planned failures end a job.
    v1::RetryPolicy& policy = *request.mutable_queue()->mutable_retry_policy();
    *policy.mutable_backoff_min() = ToProto(absl::Milliseconds(50));
    policy.set_multiplier_percent(100);
    request.mutable_update_mask()->add_paths("*");
    RETURN_IF_ERROR(client_.Call(&v1::Holdfast::Stub::UpdateQueue, request).status());
  }
  producer_ = std::thread(&WorkflowLoad::Produce, this, random_.Next());
  for (int i = 0; i <= kFlowWorkers; ++i) {
    std::vector<std::string> addresses = options_.addresses;
    random_.Shuffle(&addresses);
    const auto library = i > 1 ? FlowWorker::Library::kNew : FlowWorker::Library::kOld;
    workers_.emplace_back([this, addresses, library, approves = i == 0, seed = random_.Next()] {
      PatientClient client(addresses, &stop_workers_);
      FlowWorker worker(queues_, seed, &client, &log_);
      while (!stop_workers_.WaitFor(absl::Milliseconds(approves ? 300 : 30))) {
        approves ? worker.Approve() : worker.RunSomeJobs(library);
      }
    });
  }
  return absl::OkStatus();
}

void WorkflowLoad::Produce(uint64_t seed) {
  Prng random(seed);
  PatientClient client(options_.addresses, &stop_producer_);
  while (!stop_producer_.WaitFor(kFlowRootsApart)) {
    const FlowTask root = {
        .seed = random.Next(), .is_doomed = random.Chance(1, 6), .has_waits = random.Chance(2, 3)};
    const absl::StatusOr<uint64_t> id = StartFlowRoot(root, queues_, &client);
    if (!id.ok()) continue;
    acknowledged_.insert(*id);
    if (!root.is_doomed) continue;
    stop_producer_.WaitFor(absl::Milliseconds(static_cast<int64_t>(random.Below(600))));
    CancelFlowRoot(*id, &client).IgnoreError();  // RequireAllEnded makes up for a lost cancel.
  }
}

absl::Status WorkflowLoad::RequireAllEnded() {
  // An unfinished root is always in its queue, but it may change its state between two listings.
  // So only the counts decide.
  absl::Status status;
  for (const std::string& queue : AllQueues()) {
    ASSIGN_OR_RETURN(const v1::QueueCounts counts, CountsOfFlowQueue(queue, &client_));
    if (counts.ready() + counts.delayed() + counts.reserved() == 0) continue;
    std::vector<v1::Job> waiting;
    RETURN_IF_ERROR(ListFlowJobs(queue, v1::JOB_STATE_DELAYED, &client_, &waiting));
    for (const v1::Job& job : waiting) {
      const FlowTask task = FlowTask::Parse(job.body()).value_or(FlowTask());
      if (task.is_doomed && task.depth == 0) RETURN_IF_ERROR(CancelFlowRoot(job.id(), &client_));
    }
    status = absl::DeadlineExceededError(
        absl::StrCat(status.message(), queue, " has ", counts.ShortDebugString(), " ",
                     waiting.empty() ? "" : waiting.front().ShortDebugString(), "; "));
  }
  return status;
}

absl::Status WorkflowLoad::ListRoots(std::vector<v1::Job>* roots) {
  // Only roots keep records, and only roots stay buried.
  roots->clear();
  for (const std::string& queue : AllQueues()) {
    for (const v1::JobState state : {v1::JOB_STATE_FINISHED, v1::JOB_STATE_BURIED}) {
      RETURN_IF_ERROR(ListFlowJobs(queue, state, &client_, roots));
    }
  }
  std::set<uint64_t> missing = acknowledged_;
  for (const v1::Job& root : *roots) missing.erase(root.id());
  if (missing.empty()) return absl::OkStatus();
  return absl::NotFoundError(absl::StrCat(
      missing.size(), " roots have no record and are not buried, such as ", *missing.begin()));
}

absl::Status WorkflowLoad::JudgeRoots() {
  // A cancelled parent gets its record shortly after it has left its queue.
  std::vector<v1::Job> roots;
  absl::Status listed = AwaitFlowCheck([&] { return ListRoots(&roots); }, absl::Seconds(30));
  for (const v1::Job& root : roots) {
    ASSIGN_OR_RETURN(const std::vector<v1::Step> rows, ReadFlowSteps(root, &client_));
    log_.Report(CheckFlowRoot(root));
    log_.Report(CheckFlowSteps(root, rows));
    log_.Count(kWorkflowsChecked);
    const bool is_done = root.end().outcome() == v1::JOB_OUTCOME_DONE;
    const bool is_buried = root.state() == v1::JOB_STATE_BURIED;
    const bool has_failed = is_buried || root.end().outcome() == v1::JOB_OUTCOME_FAILED;
    if (!is_done && std::ranges::count(rows, v1::STEP_KIND_ON_ABORT, &v1::Step::kind) > 0) {
      aborted_.insert(absl::StrCat(root.id()));
    }
    log_.Count(absl::StrCat(kWorkflowsChecked, is_done      ? ": done"
                                               : has_failed ? ": failed"
                                                            : ": cancelled"));
    if (is_buried) RETURN_IF_ERROR(CancelFlowRoot(root.id(), &client_));
  }
  if (roots.empty()) listed.Update(absl::NotFoundError("no workflow has ended"));
  return listed;
}

absl::Status WorkflowLoad::JudgeCleanups() {
  std::vector<v1::Job> cleanups;
  const auto compare = [&]() -> absl::Status {
    cleanups.clear();
    RETURN_IF_ERROR(ListFlowJobs(kFlowCleanupQueue, v1::JOB_STATE_READY, &client_, &cleanups));
    std::multiset<std::string> cleaned;
    for (const v1::Job& job : cleanups) cleaned.insert(job.body());
    if (cleaned == aborted_) return absl::OkStatus();
    return absl::InternalError(absl::StrCat("expected cleanups of ", absl::StrJoin(aborted_, " "),
                                            ", got ", absl::StrJoin(cleaned, " ")));
  };
  RETURN_IF_ERROR(AwaitFlowCheck(compare));
  for (const v1::Job& job : cleanups) {
    log_.Count("workflow cleanups");
    RETURN_IF_ERROR(CancelFlowRoot(job.id(), &client_));
  }
  return absl::OkStatus();
}

absl::Status WorkflowLoad::RequireNothingLeft(const std::vector<std::string>& addresses) {
  RETURN_IF_ERROR(RequireNoFlowTransit(&client_));
  for (const std::string& queue : AllQueues()) {
    ASSIGN_OR_RETURN(const v1::QueueCounts counts, CountsOfFlowQueue(queue, &client_));
    const uint64_t jobs = counts.ready() + counts.delayed() + counts.reserved() + counts.buried();
    if (jobs + counts.suspended() + counts.bytes() == 0) continue;
    return absl::InternalError(absl::StrCat(queue, " has ", counts.ShortDebugString()));
  }
  // Verifying a backup finds steps that belong to no job.
  return TravelAudit(options_.binary, options_.directory).BackUp(addresses).status();
}

void WorkflowLoad::StopThreads() {
  stop_producer_.Set();
  stop_workers_.Set();
  if (producer_.joinable()) producer_.join();
  for (std::thread& worker : std::exchange(workers_, {})) worker.join();
}

WorkflowLoad::Result WorkflowLoad::Finish(const std::vector<std::string>& addresses) {
  StopProducing();
  producer_.join();
  const auto require = [this](const char* rule, const absl::Status& status) {
    if (!status.ok()) log_.Report({{rule, status.ToString()}});
  };
  require(kFlowEndRule, AwaitFlowCheck([this] { return RequireAllEnded(); }));
  StopThreads();
  require(kFlowEndRule, JudgeRoots());
  require(kFlowCleanupRule, JudgeCleanups());
  require(kFlowLeftoverRule, AwaitFlowCheck([&] { return RequireNothingLeft(addresses); }));
  Result result = log_.Copy();
  result.checked.try_emplace(kWorkflowsChecked, 0);
  return result;
}

absl::Status RunOneWorkflow(const std::vector<std::string>& addresses, const FlowQueues& queues,
                            absl::Duration within) {
  const StopSignal never;
  PatientClient client(addresses, &never);
  v1::PeekRequest peek;
  ASSIGN_OR_RETURN(const uint64_t id, StartFlowRoot(FlowAcrossQueues(queues), queues, &client));
  peek.set_job_id(id);
  peek.set_with_finished(true);
  FlowLog log;
  FlowWorker worker(queues, id, &client, &log);
  const auto advance = [&]() -> absl::Status {
    worker.RunSomeJobs(FlowWorker::Library::kOld);
    worker.Approve();
    ASSIGN_OR_RETURN(const auto response, client.Call(&v1::Holdfast::Stub::Peek, peek));
    if (response.job().state() != v1::JOB_STATE_FINISHED) {
      return absl::DeadlineExceededError("it has not ended: " + response.ShortDebugString());
    }
    log.Report(CheckFlowRoot(response.job()));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(AwaitFlowCheck(advance, within));
  const std::vector<Violation> found = log.Copy().violations;
  return found.empty() ? absl::OkStatus() : absl::InternalError(found.front().what);
}

}  // namespace holdfast::testing

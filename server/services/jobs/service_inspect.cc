#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "server/api/child_search.h"
#include "server/api/message_filter.h"
#include "server/api/message_group.h"
#include "server/api/message_job.h"
#include "server/api/message_key.h"
#include "server/api/message_queue.h"
#include "server/api/message_step.h"
#include "server/api/message_view.h"
#include "server/api/validation.h"
#include "server/services/calls/inspector.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/group_survey.h"
#include "server/services/jobs/service.h"

namespace holdfast {
namespace {

// As with reserves: what fits into a client's default message limit.
constexpr uint64_t kPagePayloadBytesMax = 3 << 20;

JobParts PartsOf(v1::JobView view) {
  return view == v1::JOB_VIEW_BASIC ? JobParts::kRecord : JobParts::kRecordAndPayload;
}

JobParts ListedParts(v1::JobView view) {
  return view == v1::JOB_VIEW_FULL ? JobParts::kRecordAndPayload : JobParts::kRecord;
}

uint32_t FailuresShown(JobParts parts) { return parts == JobParts::kRecord ? 1 : kFailureSlots; }

Violation CheckView(v1::JobView view) {
  if (v1::JobView_IsValid(view)) return nullptr;
  return MakeViolation("view",
                       std::to_string(static_cast<int>(view)) + " is not a JobView (BASIC, FULL)");
}

// Fills one message for each job of the result, and finishes the call. `add` returns the next
// message.
template <class Request, class Add>
void AnswerWithJobs(rpc::Call* call, const Request& request, const JobResult& result,
                    JobParts parts, const CallEnvironment& environment, Add add) {
  const LogDuration shift = environment.wall_shift.Now();
  const JobDetail detail = {.parts = parts, .body_bytes_max = request.body_bytes_max()};
  bool with_log = false;
  if constexpr (std::is_same_v<Request, v1::PeekRequest>) with_log = request.with_log();
  std::vector<Inspector::HeldJob> held;
  for (const JobView& view : result.jobs) {
    v1::Job* const job = add();
    const absl::Status status = FillJobView(view, detail, result.now, shift, job);
    if (!status.ok()) return call->Finish(FailureOf(status).ToGrpc());
    if ((request.with_worker() || with_log) && view.job.state == JobState::kReserved) {
      held.push_back({view.job.holder, job, request.with_worker(), with_log});
    }
  }
  if (held.empty() || environment.inspector == nullptr) return call->Finish(grpc::Status::OK);
  environment.inspector->NameHolders(call, std::move(held));
}

void RefuseWithoutInspector(rpc::Call* call, const char* field) {
  Refuse(call, {.field = field, .description = "is supported only by holdfast serve"});
}

Violation ToQuery(const v1::PeekRequest& request, Query* out) {
  if (Violation violation = CheckView(request.view())) return violation;
  const uint32_t failures_max = FailuresShown(PartsOf(request.view()));
  if (request.target_case() == v1::PeekRequest::kJobId) {
    out->emplace<JobQuery>() = {.job = JobId(request.job_id()),
                                .stale = request.stale(),
                                .failures_max = failures_max,
                                .with_finished = request.with_finished(),
                                .with_note = true};
    return CheckJobId("job_id", request.job_id());
  }
  if (request.target_case() == v1::PeekRequest::kKey) {
    out->emplace<JobKeyQuery>() = {.queue = request.key().queue(),
                                   .dedup_key = DedupKeyOf(request.key()),
                                   .stale = request.stale(),
                                   .failures_max = failures_max,
                                   .with_finished = request.with_finished(),
                                   .with_note = true};
    return CheckJobKey(request.key());
  }
  if (request.target_case() == v1::PeekRequest::kNext) {
    auto& query = out->emplace<JobListQuery>();
    query.queue = request.next().queue();
    query.stale = request.stale();
    query.failures_max = failures_max;
    query.in_turn = true;
    query.with_notes = true;
    query.payload_bytes_max = request.view() == v1::JOB_VIEW_BASIC ? 0 : 1;
    if (auto violation = CheckQueueName("next.queue", query.queue)) return violation;
    return CheckState("next.state", request.next().state(), &query.state);
  }
  return MakeViolation("target", "is required");
}

Violation ToQuery(const v1::ListJobsRequest& request, JobListQuery* out) {
  if (Violation violation = CheckQueueName("queue", request.queue())) return violation;
  if (Violation violation = CheckListedState(request.state(), out)) return violation;
  if (Violation violation = CheckPageSize(request.page_size(), &out->limit)) return violation;
  if (Violation violation = CheckView(request.view())) return violation;
  out->queue = request.queue();
  out->stale = request.stale();
  out->payload_bytes_max = request.view() == v1::JOB_VIEW_FULL ? kPagePayloadBytesMax : 0;
  out->failures_max = FailuresShown(ListedParts(request.view()));
  out->with_notes = true;
  out->order = request.newest_first() ? SetOrder::kDescending : SetOrder::kAscending;
  return ParseJobPageToken(request.page_token(), JobListName(*out), out->state, &out->after);
}

}  // namespace

void HoldfastService::Peek(rpc::Call* call, const v1::PeekRequest* request,
                           v1::PeekResponse* response) {
  Query query;
  if (const Violation violation = ToQuery(*request, &query)) return Refuse(call, *violation);
  const auto answer = [this, call, request, response](JobResult result) {
    if (request->has_key() && result.code == OutcomeCode::kJobNotFound) {
      return call->Finish(UnknownKeyFailure(request->key()).ToGrpc());
    }
    if (const auto failure = QueryFailure(result)) return call->Finish(failure->ToGrpc());
    if (result.jobs.empty()) return call->Finish(FailureOf(OutcomeCode::kJobNotFound).ToGrpc());
    result.jobs.resize(1);
    AnswerWithJobs(call, *request, result, PartsOf(request->view()), environment_,
                   [response] { return response->mutable_job(); });
  };
  if (request->key().parent_id() == 0 || request->stale()) {
    return EngineOf(call)->Ask(std::move(query), answer);
  }
  const auto child = std::make_shared<SoughtChild>(SoughtChild{.key = request->key()});
  AwaitChild(environment_.engine, call->loop(), child.get(),
             [engine = EngineOf(call), child, query, answer]() mutable {
               std::get<JobKeyQuery>(query).dedup_key = DedupKeyOf(child->key);
               engine->Ask(std::move(query), answer);
             });
}

void HoldfastService::ListSteps(rpc::Call* call, const v1::ListStepsRequest* request,
                                v1::ListStepsResponse* response) {
  if (const Violation violation = CheckJobId("job_id", request->job_id())) {
    return Refuse(call, *violation);
  }
  const StepListQuery query = {
      .job = JobId(request->job_id()), .first = request->offset(), .stale = request->stale()};
  const size_t bytes_max =
      request->result_bytes_max() == 0 ? SIZE_MAX : request->result_bytes_max();
  EngineOf(call)->Ask(query, [call, response, bytes_max,
                              shift = environment_.wall_shift.Now()](const StepListResult& result) {
    if (const auto failure = QueryFailure(result)) return call->Finish(failure->ToGrpc());
    response->set_step_count(result.jobs.front().job.kin.steps);
    response->set_log_micros(result.now.micros());
    for (const std::string& row : result.step_rows) {
      const absl::Status status = FillStep(row, bytes_max, shift, response->add_steps());
      if (!status.ok()) return call->Finish(FailureOf(status).ToGrpc());
    }
    call->Finish(grpc::Status::OK);
  });
}

void HoldfastService::ListJobs(rpc::Call* call, const v1::ListJobsRequest* request,
                               v1::ListJobsResponse* response) {
  JobListQuery query;
  if (const Violation violation = ToQuery(*request, &query)) return Refuse(call, *violation);
  const auto answer = [this, call, request, response, state = query.state,
                       list = JobListName(query)](const JobListResult& result, size_t scanned) {
    if (const auto failure = QueryFailure(result)) return call->Finish(failure->ToGrpc());
    response->set_scanned_jobs(static_cast<uint32_t>(scanned));
    response->set_bound(BoundText(request->queue(), BoundOf(result)));
    if (result.more) {
      response->set_next_page_token(JobPageToken(list, state, result.last));
    }
    AnswerWithJobs(call, *request, result, ListedParts(request->view()), environment_,
                   [response] { return response->add_jobs(); });
  };
  if (request->filter().ByteSizeLong() == 0) {
    return EngineOf(call)->Ask(std::move(query), [answer](const JobListResult& result) {
      answer(result, result.jobs.size());
    });
  }
  if (environment_.inspector == nullptr) return RefuseWithoutInspector(call, "filter");
  environment_.inspector->FindJobs(call, request, std::move(query), answer);
}

void HoldfastService::ListGroups(rpc::Call* call, const v1::ListGroupsRequest* request,
                                 v1::ListGroupsResponse* response) {
  GroupListQuery query;
  if (const Violation violation = ToGroupQuery(*request, &query)) return Refuse(call, *violation);
  const LogDuration shift = environment_.wall_shift.Now();
  if (query.queue.empty()) {
    return SurveyGroups({EngineOf(call), call, request, response, shift}, std::move(query));
  }
  EngineOf(call)->Ask(std::move(query),
                      [call, request, shift, response](const GroupListResult& result) {
                        if (const auto failure = QueryFailure(result))
                          return call->Finish(failure->ToGrpc());
                        FillGroups(*request, result, shift, response);
                        call->Finish(grpc::Status::OK);
                      });
}

void HoldfastService::GetQueue(rpc::Call* call, const v1::GetQueueRequest* request,
                               v1::Queue* response) {
  if (const Violation violation = CheckQueueName("name", request->name())) {
    return Refuse(call, *violation);
  }
  const QueueQuery query = {.queue = request->name(), .stale = request->stale()};
  const LogDuration shift = environment_.wall_shift.Now();
  const uint32_t shards = environment_.engine->Info().shards;
  EngineOf(call)->Ask(query, [call, shift, shards, response](QueueResult result) {
    if (const auto failure = QueryFailure(result)) {
      call->Finish(failure->ToGrpc());
    } else if (result.queues.empty()) {
      call->Finish(FailureOf(OutcomeCode::kQueueNotFound).ToGrpc());
    } else {
      FillQueue(result.queues.front(), result.default_retry, result.now, shift, shards, response);
      call->Finish(grpc::Status::OK);
    }
  });
}

void HoldfastService::ListQueues(rpc::Call* call, const v1::ListQueuesRequest* request,
                                 v1::ListQueuesResponse* response) {
  if (request->order() != v1::QUEUE_ORDER_UNSPECIFIED || !request->search().empty()) {
    if (environment_.inspector != nullptr)
      return environment_.inspector->RankQueues(call, request, response);
    return RefuseWithoutInspector(call, request->search().empty() ? "order" : "search");
  }
  QueueListQuery query;
  query.prefix = request->prefix();
  query.stale = request->stale();
  query.partial = request->allow_partial();
  Violation violation = CheckAtMost("prefix", request->prefix().size(), kQueueNameBytesMax);
  if (violation == nullptr) violation = CheckPageSize(request->page_size(), &query.limit);
  if (violation == nullptr) {
    violation = ParseQueuePageToken(request->page_token(), query.prefix, &query.after);
  }
  if (violation != nullptr) return Refuse(call, *violation);
  const LogDuration shift = environment_.wall_shift.Now();
  const uint32_t shards = environment_.engine->Info().shards;
  EngineOf(call)->Ask(std::move(query), [=](QueueListResult result) {
    if (const auto failure = QueryFailure(result)) {
      call->Finish(failure->ToGrpc());
      return;
    }
    for (const ShardId shard : result.missing_shards) response->add_missing_shards(shard.value());
    for (size_t i = 0, bytes = 0; i < result.queues.size(); ++i) {
      if (bytes > kQueuePageBytesMax) {
        result.queues.resize(i);
        result.more = true;
        break;
      }
      v1::Queue* const queue = response->add_queues();
      FillQueue(result.queues[i], result.default_retry, result.now, shift, shards, queue);
      bytes += queue->ByteSizeLong();
    }
    if (result.more && !result.queues.empty()) {
      response->set_next_page_token(QueuePageToken(request->prefix(), result.queues.back().name));
    }
    call->Finish(grpc::Status::OK);
  });
}

}  // namespace holdfast

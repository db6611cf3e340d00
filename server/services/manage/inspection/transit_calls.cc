#include "server/services/manage/inspection/transit_calls.h"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/status_macros.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/job_views.h"
#include "queue/tables/outbox.h"
#include "server/api/message_filter.h"
#include "server/api/message_job.h"
#include "server/api/message_queue.h"
#include "server/api/outcome_table.h"
#include "server/api/validation.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/services/manage/inspection/wall_time.h"

namespace holdfast {
namespace {

constexpr char kTransitOfChildren[] = "children";
constexpr char kTransitOfResults[] = "results";
constexpr size_t kTransitBodyBytesShown = 1 << 10;
constexpr uint64_t kTransitPageBytesMax = 8 << 20;
// A transfer can wait twice for a standby that has just failed.
constexpr absl::Duration kDiscardPatience = absl::Seconds(12);
constexpr absl::Duration kDiscardRetryAfter = absl::Milliseconds(50);

template <class Request>
std::optional<Failure> CheckLaneAccess(const auth::Caller& caller, auth::Permission permission,
                                       const Request& request) {
  Violation violation = CheckQueueName("source_queue", request.source_queue());
  if (violation == nullptr) violation = CheckQueueName("target_queue", request.target_queue());
  if (violation != nullptr) return FailureOf(*violation);
  if (auto failure = caller.Check(permission, request.source_queue())) return failure;
  return caller.Check(permission, request.target_queue());
}

template <class Request>
JobListQuery OutboxEntryQueryOf(const Request& request) {
  return {.queue = LaneName({.target = request.target_queue(), .source = request.source_queue()}),
          .state = kHiddenState,
          .after = {},
          .limit = kItemsPerCommandMax};
}

// Checks the request, and names its lane.
std::optional<Failure> ChooseListedLane(const auth::Caller& caller,
                                        const manage::v1::ListTransitJobsRequest& request,
                                        JobListQuery* query) {
  if (request.kind().empty()) return CheckLaneAccess(caller, auth::Permission::kInspect, request);
  const bool of_children = request.kind() == kTransitOfChildren;
  if (!of_children && request.kind() != kTransitOfResults) {
    return FailureOf(*MakeViolation("kind", "must be children, results or empty"));
  }
  const std::string& queue = of_children ? request.target_queue() : request.source_queue();
  if (auto violation = CheckQueueName(of_children ? "target_queue" : "source_queue", queue)) {
    return FailureOf(*violation);
  }
  const std::string shard = ShardEnd(ShardId(request.parent_shard()));
  query->queue = of_children ? LaneName({.target = ChildrenTarget(queue), .source = shard})
                             : LaneName({.target = shard, .source = queue});
  return caller.Check(auth::Permission::kInspect, queue);
}

absl::Status FillTransitJob(const JobView& view, LogDuration shift, manage::v1::TransitJob* out) {
  constexpr const char* kKinds[] = {"", "follow_up", "move", "dead_letter", "result", ""};
  static_assert(std::size(kKinds) == static_cast<size_t>(Travel::kEnding) + 1);
  out->set_id(view.job.id.value());
  out->set_kind(kKinds[static_cast<size_t>(view.job.travel)]);
  FillTime(AsOutboxEntry(view.job).departure(), shift, out->mutable_leave_time());
  if (view.job.travel == Travel::kResult) return absl::OkStatus();
  std::string_view bytes = view.payload.bytes;
  if (view.job.travel == Travel::kFollowUp) {
    ASSIGN_OR_RETURN(const AddressedJob job, DecodeAddressedJob(bytes));
    if (job.role != JobRole::kPlain)
      out->set_kind(job.role == JobRole::kCancel ? "cancel" : "child");
    if (job.role == JobRole::kCancel) return absl::OkStatus();
    bytes = job.payload;
  }
  ASSIGN_OR_RETURN(const PayloadView payload, DecodePayload(bytes));
  out->set_body(std::string(payload.body.substr(0, kTransitBodyBytesShown)));
  out->set_body_bytes(static_cast<uint32_t>(payload.body.size()));
  out->set_group(std::string(payload.group));
  return absl::OkStatus();
}

// Repeats the command until no transfer can carry its outbox entries any more.
std::optional<Failure> DiscardOutboxEntries(BlockingEngine* engine, const DiscardCommand& command,
                                            MonotonicTime deadline,
                                            manage::v1::DeleteTransitJobsResponse* response) {
  ExecuteResult result = engine->Execute({.request = {}, .body = command});
  while (result.status.ok() && result.outcome.code == OutcomeCode::kOutboxPaused) {
    if (MonotonicTime::Now() >= deadline || !engine->Pause(kDiscardRetryAfter)) {
      return FailureOf(absl::UnavailableError(
          "The target's shard has not confirmed which jobs have arrived, so none was deleted. "
          "Check holdfast cluster status, and try again."));
    }
    result = engine->Execute({.request = {}, .body = command});
  }
  if (!result.status.ok()) return FailureOf(result.status, result.retry_after);
  // Without the lane, there are no items.
  for (size_t i = 0; i < command.jobs.size(); ++i) {
    if (i < result.outcome.items.size() && result.outcome.items[i].code == OutcomeCode::kOk) {
      response->set_deleted_jobs(response->deleted_jobs() + 1);
    } else {
      response->add_missing_job_ids(command.jobs[i].value());
    }
  }
  return std::nullopt;
}

std::optional<Failure> DiscardLane(BlockingEngine* engine, DiscardCommand command,
                                   JobListQuery query,
                                   manage::v1::DeleteTransitJobsResponse* response) {
  const MonotonicTime deadline = MonotonicTime::Now() + kDiscardPatience;
  const LaneListResult outbox =
      engine->Ask(LaneListQuery{.source = std::string(command.queue), .limit = 1});
  if (!outbox.status.ok()) return FailureOf(outbox.status);
  for (bool more = true; more;) {
    response->set_more(MonotonicTime::Now() >= deadline);
    if (response->more()) break;
    const JobListResult page = engine->Ask(query);
    if (!page.status.ok()) return FailureOf(page.status);
    command.jobs.clear();
    for (const JobView& view : page.jobs) {
      if (AsOutboxEntry(view.job).departure() <= outbox.last_departure)
        command.jobs.push_back(view.job.id);
    }
    if (command.jobs.empty()) break;
    if (auto failure = DiscardOutboxEntries(engine, command, deadline, response)) return failure;
    response->clear_missing_job_ids();
    more = page.more;
    query.after = page.last;
  }
  return std::nullopt;
}

}  // namespace

std::optional<Failure> ListTransitPairs(BlockingEngine* engine, const auth::Caller& caller,
                                        const manage::v1::ListTransitRequest& request,
                                        manage::v1::ListTransitResponse* response) {
  const LaneListResult result = engine->Ask(LaneListQuery());
  if (!result.status.ok()) return FailureOf(result.status);
  response->set_truncated(result.more);
  const auto shown = [&caller](std::string_view queue) {
    return std::string(caller.May(auth::Permission::kInspect, queue) ? queue : "");
  };
  const std::string& only = request.queue();
  for (const LaneView& lane : result.lanes) {
    const LaneEnds ends = {.target = lane.target, .source = lane.source};
    if (ends.kind() == LaneKind::kEnding) continue;  // nothing travels from there
    if (!only.empty() && ends.source_queue() != only && ends.target_queue() != only) continue;
    const std::string source = shown(ends.source_queue());
    const std::string target = shown(ends.target_queue());
    if (source.empty() && target.empty() && !caller.MayAll(auth::Permission::kInspect)) continue;
    manage::v1::Transit* const transit = response->add_transits();
    transit->set_source_queue(source);
    transit->set_target_queue(target);
    if (ends.kind() != LaneKind::kJobs) {
      const bool of_children = ends.kind() == LaneKind::kChildren;
      transit->set_kind(of_children ? kTransitOfChildren : kTransitOfResults);
      transit->set_parent_shard(
          ShardOfLaneEnd(of_children ? ends.source : ends.target, UINT32_MAX).value());
    }
    transit->set_jobs(lane.entries);
    transit->set_bytes(lane.bytes);
    FillWallTime(MonotonicTime::Now() - absl::Microseconds(lane.waited.micros()),
                 transit->mutable_since());
    transit->set_error_reason(std::string(AnswerFor(lane.state.refusal).reason));
  }
  return std::nullopt;
}

std::optional<Failure> ListJobsInTransit(BlockingEngine* engine, const auth::Caller& caller,
                                         const manage::v1::ListTransitJobsRequest& request,
                                         manage::v1::ListTransitJobsResponse* response) {
  JobListQuery query = OutboxEntryQueryOf(request);
  if (auto failure = ChooseListedLane(caller, request, &query)) return failure;
  query.payload_bytes_max = kTransitPageBytesMax;
  Violation violation = CheckPageSize(request.page_size(), &query.limit);
  if (violation == nullptr) {
    violation = ParseJobPageToken(request.page_token(), query.queue, query.state, &query.after);
  }
  if (violation != nullptr) return FailureOf(*violation);
  const JobListResult page = engine->Ask(query);
  if (!page.status.ok()) return FailureOf(page.status);
  for (const JobView& view : page.jobs) {
    const absl::Status status = FillTransitJob(view, engine->wall_shift(), response->add_jobs());
    if (!status.ok()) return FailureOf(status);
  }
  if (page.more) response->set_next_page_token(JobPageToken(query.queue, query.state, page.last));
  return std::nullopt;
}

std::optional<Failure> DeleteJobsInTransit(BlockingEngine* engine, const auth::Caller& caller,
                                           const manage::v1::DeleteTransitJobsRequest& request,
                                           manage::v1::DeleteTransitJobsResponse* response) {
  if (!request.kind().empty()) {
    return FailureOf(*MakeViolation(
        "kind",
        "must be empty: children and results in transit cannot be deleted, because their parents "
        "would wait forever. Remove the cause that `holdfast why` gives for the parent"));
  }
  if (auto failure = CheckLaneAccess(caller, auth::Permission::kManage, request)) return failure;
  if (request.all() != request.job_ids().empty()) {
    return FailureOf(*MakeViolation("job_ids", "either this or all is required, but not both"));
  }
  DiscardCommand command = {.queue = request.source_queue(), .target = request.target_queue()};
  if (auto violation = request.all() ? nullptr : CheckJobIds(request.job_ids(), &command.jobs)) {
    return FailureOf(*violation);
  }
  std::optional<Failure> failure =
      request.all() ? DiscardLane(engine, command, OutboxEntryQueryOf(request), response)
                    : DiscardOutboxEntries(engine, command, MonotonicTime::Now() + kDiscardPatience,
                                           response);
  // The hold would also end by itself.
  command.jobs.clear();
  if (!failure.has_value()) engine->Execute({.request = {}, .body = command});
  return failure;
}

}  // namespace holdfast

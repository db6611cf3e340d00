#include "server/services/manage/tasks/copying_move.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "server/api/validation.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

JobSpec MovedJobSpec(const Job& job, LogTime now) {
  JobSpec spec;
  spec.priority = job.priority;
  spec.lease = job.lease;
  if (job.state == JobState::kDelayed && job.due > now) spec.delay = job.due - now;
  if (job.expires != LogTime::Never() && job.expires > now) spec.ttl = job.expires - now;
  spec.dedup_window = kDay;
  return spec;
}

struct MoveTarget {
  std::string queue;
  LogTime now;
  bool limits_bytes = false;
};

// Copies the first of `jobs` in one command, and removes them from the span. Adds those that the
// target accepted to `copied`, even if it refused others.
//
// A target that limits bytes could refuse a job and accept a smaller one behind it. So with
// `limits_bytes`, the command ends before a job that is smaller than the previous one of its group.
std::optional<Failure> CopySomeToTarget(BlockingEngine* engine, const manage::v1::Task& task,
                                        const MoveTarget& target, std::span<const JobView*>* jobs,
                                        absl::InlinedVector<JobId, 1>* copied) {
  EnqueueEncoder command({}, target.queue, 0);
  std::map<std::string_view, size_t> previous_sizes;
  size_t count = 0;
  for (const JobView* const view : *jobs) {
    absl::StatusOr<PayloadView> payload = DecodePayload(view->payload.bytes);
    if (!payload.ok()) return FailureOf(payload.status());
    const std::string key = absl::StrCat("move-", task.id(), "-", view->job.id.value());
    JobSpec spec = MovedJobSpec(view->job, target.now);
    spec.dedup_key = payload->dedup_key = key;
    spec.group = payload->group;
    if (target.limits_bytes && !spec.group.empty()) {
      const size_t size = PayloadSize(*payload);
      if (std::exchange(previous_sizes[spec.group], size) > size) break;
    }
    command.Add(spec, *payload);
    ++count;
  }
  const std::span<const JobView*> sent = jobs->first(count);
  *jobs = jobs->subspan(count);
  const ExecuteResult result = engine->Enqueue(target.queue, std::move(command));
  if (auto failure = WholeFailure(result, count)) return failure;
  std::optional<Failure> refusal;
  for (size_t i = 0; i < count; ++i) {
    if (result.outcome.items[i].code == OutcomeCode::kOk) {
      copied->push_back(sent[i]->job.id);
    } else {
      refusal = FailureOf(result.outcome.items[i].code);
    }
  }
  return refusal;
}

}  // namespace

std::optional<Failure> CopyToTarget(BlockingEngine* engine, const manage::v1::Task& task,
                                    const JobListResult& page,
                                    absl::InlinedVector<JobId, 1>* copied) {
  MoveTarget target = {.queue = task.spec().target_queue(), .now = page.now};
  std::vector<const JobView*> jobs;
  jobs.reserve(page.jobs.size());
  for (const JobView& view : page.jobs) jobs.push_back(&view);
  if (std::any_of(jobs.begin(), jobs.end(),
                  [](const JobView* view) { return HasGroup(view->job); })) {
    // The order within a group is that of the ids, which the copies get in turn.
    std::sort(jobs.begin(), jobs.end(),
              [](const JobView* a, const JobView* b) { return a->job.id < b->job.id; });
    const QueueResult found = engine->Ask(QueueQuery{target.queue});
    if (!found.status.ok()) return FailureOf(found.status);
    target.limits_bytes = !found.queues.empty() && found.queues.front().options.max_bytes > 0;
  }
  for (std::span<const JobView*> left(jobs); !left.empty();) {
    if (auto failure = CopySomeToTarget(engine, task, target, &left, copied)) return failure;
  }
  return std::nullopt;
}

}  // namespace holdfast

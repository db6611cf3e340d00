#include "server/services/jobs/follow_up_targets.h"

#include <utility>

#include "base/executor.h"
#include "queue/model/command_warning.h"
#include "server/api/warning_read.h"

namespace holdfast {
namespace {

constexpr size_t kFollowUpTargetsMax = 10'000;
// The difference covers a read that times out.
constexpr int64_t kTargetFreshMicros = 500'000;
constexpr int64_t kTargetValidMicros = 2'000'000;

}  // namespace

std::optional<FollowUpTargets::Target> FollowUpTargets::Find(const rpc::Call* call,
                                                             std::string_view queue) {
  const int64_t now_micros = call->loop()->MonotonicMicros();
  Target target;
  {
    absl::MutexLock lock(&mutex_);
    const auto found = entries_.find(queue);
    if (found == entries_.end()) return std::nullopt;
    Entry& entry = found->second;
    const int64_t age_micros = now_micros - entry.read_micros;
    if (age_micros >= kTargetValidMicros) return std::nullopt;
    target = entry.target;
    if (age_micros < kTargetFreshMicros || std::exchange(entry.is_being_read, true)) return target;
  }
  Read(call, std::string(queue), [](Target) {});
  return target;
}

void FollowUpTargets::Read(const rpc::Call* call, const std::string& queue,
                           std::function<void(Target)> done) {
  AskForWarning(
      engine_, call, QueueQuery{.queue = queue, .stale = true},
      [self = shared_from_this(), loop = call->loop(), queue, done = std::move(done)](
          const QueryResult& found) { done(self->Keep(queue, found, loop->MonotonicMicros())); });
}

FollowUpTargets::Target FollowUpTargets::Keep(const std::string& queue, const QueryResult& found,
                                              int64_t now_micros) {
  Target target = {.is_known = found.status.ok()};
  if (!found.queues.empty()) {
    target.ttl = found.queues.front().options.ttl;
    target.is_ordered = IsOrdered(found.queues.front().options);
  }
  absl::MutexLock lock(&mutex_);
  if (entries_.size() >= kFollowUpTargetsMax && now_micros >= next_sweep_micros_) {
    next_sweep_micros_ = now_micros + kTargetFreshMicros;
    absl::erase_if(entries_, [now_micros](const auto& each) {
      return now_micros - each.second.read_micros >= kTargetValidMicros;
    });
  }
  if (entries_.size() >= kFollowUpTargetsMax && !entries_.contains(queue)) return target;
  Entry& entry = entries_[queue];
  entry = {.target = target.is_known ? target : entry.target, .read_micros = now_micros};
  return entry.target;
}

void FollowUpTargets::Forget(std::string_view queue) {
  absl::MutexLock lock(&mutex_);
  entries_.erase(queue);
}

}  // namespace holdfast

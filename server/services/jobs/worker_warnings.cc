#include "server/services/jobs/worker_warnings.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/executor.h"
#include "base/warnings/warning_table.h"
#include "server/api/warning_read.h"
#include "server/auth/caller.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {
namespace {

// A shard without a leader must not hold up the worker's other queues.
constexpr absl::Duration kWorkerCheckTimeout = absl::Seconds(3);

void WarnOfWorkerLimit(uint32_t limit, const QueryResult& found, CallWarnings* warnings) {
  if (limit == 0 || found.queues.empty()) return;
  const QueueRecord& queue = found.queues.front();
  const RetryPolicy& own = queue.options.retry;
  // Under an empty policy, the libraries apply their own.
  if (own.max_attempts != 0 || own.backoff_min != LogDuration()) {
    if (own.max_attempts == limit) return;
    const std::string allowed =
        own.max_attempts == 0 ? "unlimited" : absl::StrCat(own.max_attempts);
    return warnings->Add(kWarnWorkerRetriesIgnored, queue.name,
                         absl::StrCat("The worker's max_attempts is ", limit,
                                      ", but the queue's is ", allowed, "."));
  }
  const uint32_t cluster_limit = PolicyOr(own, found.default_retry).max_attempts;
  if (!queue.options.dead_letter_queue.empty() && (cluster_limit == 0 || limit <= cluster_limit)) {
    warnings->Add(kWarnWorkerSkipsDeadLetters, queue.name);
  }
}

void WarnOfWorkerOnTopic(const QueryResult& found, CallWarnings* warnings) {
  if (found.queues.empty() || found.queues.front().push == nullptr) return;
  const QueueRecord& queue = found.queues.front();
  if (DecodePushSettings(queue.push->settings).value_or(PushSettings()).subscribers.empty()) return;
  warnings->Add(kWarnWorkerOnTopic, queue.name);
}

// Bound to the call's loop.
struct WorkerCheck {
  CallWarnings warnings;
  std::function<void(const CallWarnings&)> done;
  size_t steps_left = 1;

  void EndStep() {
    if (--steps_left == 0) std::exchange(done, nullptr)(warnings);
  }
};

}  // namespace

bool MayRejectWorker(const rpc::Call* call) {
  const CallWarnings warnings(call);
  return warnings.Rejects(kWarnWorkerOnTopic) || warnings.Rejects(kWarnWorkerRetriesIgnored) ||
         warnings.Rejects(kWarnWorkerSkipsDeadLetters);
}

void FindWorkerWarnings(Engine* engine, const rpc::Call* call, const v1::Subscribe& subscription,
                        std::function<void(const CallWarnings&)> done) {
  const auto check =
      std::make_shared<WorkerCheck>(WorkerCheck{CallWarnings(call), std::move(done)});
  const bool stale = !MayRejectWorker(call);
  Executor* const loop = call->loop();
  for (const std::string& queue : subscription.queues()) {
    const auto given = subscription.max_attempts().find(queue);
    const bool compares = given != subscription.max_attempts().end() &&
                          auth::CallerOf(call).May(auth::Permission::kInspect, queue);
    const uint32_t limit = compares ? given->second : 0;
    ++check->steps_left;
    const auto judge = [check, loop, limit](QueryResult found) {
      loop->Post([check, limit, found = std::move(found)] {
        WarnOfWorkerOnTopic(found, &check->warnings);
        WarnOfWorkerLimit(limit, found, &check->warnings);
        check->EndStep();
      });
    };
    AskForWarning(engine, call, QueueQuery{.queue = queue, .stale = stale}, judge,
                  kWorkerCheckTimeout);
  }
  loop->Post([check] { check->EndStep(); });
}

}  // namespace holdfast

#include "server/frontend/sqs/queue_lookup.h"

#include <cstdint>
#include <memory>
#include <utility>

#include "server/engine/engine.h"
#include "server/frontend/sqs/actions.h"
#include "server/frontend/sqs/names.h"

namespace holdfast::sqs {
namespace {

constexpr uint32_t kScanPageQueues = 500;

struct RunningScan {
  CallPtr call;
  QueueScan scan;
  std::function<void(std::vector<std::string>)> then;
  std::vector<std::string> found = {};

  // False if the scan needs another page.
  bool TakePage(const QueueListResult& page) {
    for (const QueueRecord& queue : page.queues) {
      scan.after = queue.name;
      const std::string& target = scan.dead_letter_queue;
      if (!target.empty() && queue.options.dead_letter_queue != target) continue;
      if (scan.sees_all || IsSqsQueue(queue)) found.push_back(queue.name);
      if (found.size() == scan.limit) return true;
    }
    return !page.more || page.queues.empty();
  }
};

void ScanNextPage(const std::shared_ptr<RunningScan>& running) {
  Call& call = *running->call;
  if (const auto why = call.interruption()) return call.Fail(*why);
  QueueListQuery query = {
      .after = running->scan.after, .prefix = running->scan.prefix, .limit = kScanPageQueues};
  auto done = [running](QueueListResult page) {
    if (!page.status.ok()) return running->call->Fail(page.status);
    if (!running->TakePage(page)) return ScanNextPage(running);
    running->then(std::move(running->found));
  };
  if (!running->scan.sees_all) return call.ListQueues(std::move(query), std::move(done));
  call.environment().options.engine->Ask(std::move(query), std::move(done));
}

}  // namespace

Error NoSuchQueue() { return ErrorOf(FailureOf(OutcomeCode::kQueueNotFound)); }

void LookUpQueue(const CallPtr& call, const std::string& name,
                 std::function<void(const QueueRecord*, const QueueContext&)> then) {
  if (!IsQueueName(name)) return then(nullptr, QueueContext());
  call->engine()->Ask(
      QueueQuery{.queue = name}, [call, then = std::move(then)](QueueResult result) {
        if (!result.status.ok()) return call->Fail(result.status);
        then(result.queues.empty() ? nullptr : &result.queues.front(),
             QueueContext{.arn_prefix = call->ArnOf(""),
                          .default_retry = result.default_retry,
                          .wall_shift = ActionStateOf(call).wall_shift.Now(),
                          .shows_unenforced = call->environment().options.stores_unenforced});
      });
}

void WithQueue(const CallPtr& call,
               std::function<void(const QueueRecord&, const QueueContext&)> then) {
  auto check = [call, then = std::move(then)](const QueueRecord* queue,
                                              const QueueContext& context) {
    if (queue != nullptr && IsSqsQueue(*queue)) return then(*queue, context);
    ActionStateOf(call).settings.Forget(call->queue());
    Error error = NoSuchQueue();
    if (queue != nullptr) error.message += " A FIFO queue needs the Holdfast option group_runs.";
    call->Fail(error);
  };
  LookUpQueue(call, call->queue(), std::move(check));
}

void LoadSettings(const CallPtr& call, std::function<void(const QueueSettings&)> then) {
  WithQueue(call, [call, then = std::move(then)](const QueueRecord& queue, const QueueContext&) {
    const QueueSettings settings = SettingsOf(queue);
    ActionStateOf(call).settings.Put(queue.name, settings);
    then(settings);
  });
}

void ScanQueues(const CallPtr& call, QueueScan scan,
                std::function<void(std::vector<std::string>)> then) {
  ScanNextPage(std::make_shared<RunningScan>(RunningScan{call, std::move(scan), std::move(then)}));
}

}  // namespace holdfast::sqs
